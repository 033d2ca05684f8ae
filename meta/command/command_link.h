/* command_link.h: commands for replicating buckets to other stores.
 *
 * A *remote* is another store, given by an address and an access key. A bucket
 * with META_CONFIG_REPLICATION set is *linked* to a bucket of a remote. Every
 * change of its versions is then *owed*: the change's transaction adds a row,
 * which stays until the remote has confirmed the change (docs/DISK.md). A
 * *walk* scans the bucket for versions that are older than the link.
 *
 * In a group of three sites a bucket has a second *queue* of such rows, so that
 * each of the two other sites confirms a change by itself.
 *
 * If the remote is a Godwit, its commands carry a struct command_replica:
 *
 * - OBJECT_PUT and UPLOAD_COMPLETE insert the version where its time belongs
 *   among those of its key, so it need not become the current one. They get
 *   ERR_EXISTS if it is there or was removed, and ERR_BUCKET_STATE unless
 *   versioning is enabled.
 * - OBJECT_DELETE inserts a delete marker in the same way, or removes the
 *   version. The answer's body of a removal is 1 if the version was known.
 * - OBJECT_TAGS and OBJECT_HOLD change nothing unless their stamp is higher
 *   than that of the last change, and OBJECT_RETAIN nothing unless it is
 *   stricter. They succeed even if the version is not there.
 *
 * If the struct has an id, the version gets that id, unless another version of
 * the key has it. A version from REPLICA_SITE_FOREIGN is inserted after the
 * versions with the same time, and may also go into a suspended bucket. If its
 * id is "null", it may go into any bucket, and replaces an older null version.
 *
 * So sites that exchange the same changes, in any order and any number of
 * times, end with the same versions in the same order.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_LINK_H
#define GODWIT_META_COMMAND_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct buf;

/* The first format that accepts commands with a struct command_replica. */
#define META_FORMAT_REPLICAS 7
#define META_REMOTES_MAX 100
#define META_REMOTE_NAME_MAX 63
#define META_REMOTE_URL_MAX 1024
#define META_REMOTE_REGION_MAX 63
#define META_REMOTE_SECRET_MAX 256 /* bytes after sealing */
#define META_REMOTE_USERS_MAX 4096
#define META_OWED_TROUBLE_MAX 255

/* Flags that say which parts of a version must still be replicated. */
enum meta_owed_what {
    META_OWED_NEW = 1,  /* a new version: its bytes and all metadata */
    META_OWED_TAGS = 2, /* its current tags */
    META_OWED_LOCK = 4, /* its retention and its legal hold */
    /* The version predates the link, so the remote may already have it. */
    META_OWED_WALK = 8,
    META_OWED_ERASED = 16,  /* the version was erased, not just deleted */
    META_OWED_REPLICA = 32, /* the removed version came from another site */
    /* The next two flags describe the name (version_name.h) that a removed
     * version had. */
    META_OWED_SHARED = 64,   /* the name had the bit META_VERSION_SHARED */
    META_OWED_BROUGHT = 128, /* the name was given by another site */
    /* Used only with META_OWED_WALK. The version was a delete marker, or was
     * not the current version. */
    META_OWED_OLDER = 64,
};
/* A removal is queued in its own row, with this bit set in the version. It thus
 * sorts after the key's versions, and delays none of them if the remote refuses
 * it. */
#define META_OWED_REMOVAL ((uint64_t)1 << 62)
/* In the row of a removal, the bits above the flags hold the version's time. */
#define META_OWED_TIME_SHIFT 8

enum meta_queue_kind { META_QUEUE_FIRST, META_QUEUE_SECOND, META_QUEUES };
/* In a group of three sites, a bucket has a queue for each of the two others.
 * This gives the id of a queue in the tables "link" and "owed". */
#define META_QUEUE_ID(bucket, queue) ((bucket) | (uint64_t)(queue) << 62)
/* A command selects the second queue by setting this bit in its version or its
 * walk id. That needs format 8. */
#define META_OWED_SECOND ((uint64_t)1 << 63)

enum command_replica_how {
    REPLICA_MARKER = 1, /* insert a delete marker */
    REPLICA_REMOVE,     /* remove the version */
    REPLICA_ERASE,      /* remove the version, because it was erased */
};
/* A stamp has a time in its high bits. Its low bits are a hash of the value,
 * which breaks ties. */
#define REPLICA_STAMP_SHIFT 16
#define REPLICA_TIME_MAX (INT64_MAX >> 17)
#define REPLICA_STAMP_MAX (INT64_MAX >> 1)

/* Returns the hash under which the table "replica" stores a key. That table
 * must not keep the names of erased objects. */
uint64_t command_replica_key(const void *key, size_t len);

struct command_remote {
    const char *name, *url, *region, *access_key;
    const void *secret; /* already sealed; apply stores it unchanged */
    size_t secret_len;
    const char *users; /* comma-separated users whose buckets may link to it */
};
/* Creates or changes a remote. Fails with ERR_LIMIT if there are too many. */
void command_remote_put(struct buf *out, const struct command_remote *r,
                        uint64_t time_ms);
/* Removes a remote. Fails with ERR_NOT_FOUND, or with ERR_PRECONDITION if a
 * bucket is linked to it. */
void command_remote_remove(struct buf *out, const char *name);

/* The result of trying to replicate one queued change. @number is the number
 * that its row had when it was read; a later change stays queued. @again_ms is
 * 0 if the remote confirmed the change. Otherwise it is the time of the next
 * attempt, and @trouble says why this one failed; it is "" if the change was
 * only postponed. The command can fail with ERR_NO_BUCKET. */
struct command_owed {
    const char *key;
    uint64_t version; /* the row's version; may have META_OWED_SECOND */
    uint64_t number;
    uint64_t again_ms;
    uint32_t fails; /* consecutive failures */
    const char *trouble;
};
void command_owed_told(struct buf *out, const char *bucket,
                       const struct command_owed *o);

/* Marks up to META_DELETE_MAX versions from before the link as owed, if they
 * are still current. It also records that walk @id has reached the key
 * @reached, or the last key if @end is set. All keys must be in one partition.
 * With @history, which needs format 8, noncurrent versions are marked too.
 * Fails with ERR_NO_BUCKET, or ERR_PRECONDITION if the bucket is not linked.
 *
 * A walk with META_OWED_SECOND opens the second queue, which gets all changes
 * from then on. If @id has no other bit, it closes that queue. */
struct command_walked {
    const char *key;
    uint64_t version;
};
void command_owed_walk(struct buf *out, const char *bucket, uint64_t id,
                       const char *reached, bool end, bool history,
                       const struct command_walked *items, size_t count,
                       uint64_t time_ms);

/* From now on, the bucket's new versions get names that are unique across sites
 * (version_name_shared). This lasts as long as the bucket exists. Each
 * partition needs the command. Fails with ERR_NO_BUCKET. */
void command_bucket_share(struct buf *out, const char *bucket, uint64_t site);

/* Begins a value of META_CONFIG_REPLICATION, which consists of the u64 time
 * when the bucket was linked, the u8 length and name of the remote, and then
 * the document. */
void command_link_begin(struct buf *out, const char *remote);
/* Returns true if @value turns on ordered replication (BUCKET_ORDERED in
 * meta/db/meta_db.h). Only values written in formats 5 and 6 do not. */
bool command_link_is_ordered(const void *value, size_t len);
/* Returns the offset of the document in @value, or 0 if it is malformed. */
size_t command_link_remote(const void *value, size_t len,
                           struct command_bytes *remote);
uint64_t command_link_since(const void *value);
void command_link_set_since(void *value, uint64_t since_ms);

#endif
