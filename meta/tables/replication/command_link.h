/* command_link.h: commands for replicating buckets to other stores.
 *
 * A *remote* is another store, given by an address and an access key. A bucket
 * is *linked* if it has a META_CONFIG_REPLICATION value, and then replicates to
 * a bucket of a remote. Each change to a linked bucket's versions adds a row to
 * a replication *queue*, in the same transaction. Until the remote has
 * confirmed the change, the change is *owed* and its row stays in the queue
 * (docs/internals/DISK.md). A *walk* scans the bucket for versions that existed
 * before the bucket was linked.
 *
 * When three sites replicate to each other, a bucket has two queues, so that
 * each of the two other sites confirms a change separately.
 *
 * If the remote is also a Godwit, it applies each change with a command that
 * carries a struct command_replica. Such commands behave as follows:
 *
 * - OBJECT_PUT and UPLOAD_COMPLETE insert the version among the versions of its
 *   key in order of time, so the new version does not always become the current
 *   one. They fail with ERR_EXISTS if the version already exists or was
 *   removed, and with ERR_BUCKET_STATE unless versioning is enabled.
 * - OBJECT_DELETE inserts a delete marker in the same way, or removes the
 *   version. After a removal, the answer's @body is 1 if the version was known.
 * - OBJECT_TAGS and OBJECT_HOLD take effect only if their timestamp is later
 *   than that of the last change. OBJECT_RETAIN makes the retention stricter,
 *   or passes on a bypass of governance mode
 * (meta/tables/replication/apply_retention.c). All three succeed even if the
 * version is missing.
 *
 * If the struct command_replica has an S3 version id, the version gets that id,
 * unless another version of the key already has that id.
 *
 * Three special rules apply to versions from stores other than Godwit
 * (REPLICA_SITE_FOREIGN):
 *
 * - Such a version is inserted after any versions with the same time.
 * - It is accepted even if versioning is suspended.
 * - If its id is "null", it is accepted even by an unversioned bucket, and
 *   replaces an older null version.
 *
 * As a result of all these rules, sites that exchange the same changes end up
 * with the same versions in the same order, even if the changes are reordered
 * or repeated.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_LINK_H
#define GODWIT_META_COMMAND_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/tls/ca_bundle.h"
#include "meta/command/command.h"
#include "meta/tables/keys/command_secret.h"

#define META_REMOTE_MARKS_MAX 256
#define META_REMOTES_MAX 100
#define META_REMOTE_NAME_MAX 63
#define META_REMOTE_URL_MAX 1024
#define META_REMOTE_REGION_MAX 63
#define META_REMOTE_SECRET_MAX 256 /* bytes after sealing */
#define META_REMOTE_USERS_MAX 4096
#define META_OWED_TROUBLE_MAX 255
/* The removal of a replica is remembered for at least this long. */
#define META_REMEMBER_MS ((uint64_t)7 * 86400000)

/* Flags that say which parts of a version must still be replicated. */
enum meta_owed_what {
    /* The version is new, so its bytes and all its metadata must be
     * replicated. */
    META_OWED_NEW = 1,
    /* The version's current tags must be replicated. */
    META_OWED_TAGS = 2,
    /* The version's retention and legal hold must be replicated. */
    META_OWED_LOCK = 4,
    /* The version was written before replication was set up, so the remote
     * store may already have it. */
    META_OWED_WALK = 8,
    META_OWED_ERASED = 16,  /* an erasure request removed the version */
    META_OWED_REPLICA = 32, /* the removed version came from another site */
    /* This flag is used when the removal of a version is queued. It says that
     * the bit META_VERSION_SHARED was set in the removed version's 64-bit id
     * (version_name.h). The server that replicates the removal needs this flag
     * and META_OWED_BROUGHT to reconstruct the S3 version id. */
    META_OWED_SHARED = 64,
    /* The removed version's id was chosen by another site. */
    META_OWED_BROUGHT = 128,
    /* The version has other bytes than the remote may have got. A removal uses
     * this bit as META_OWED_REPLICA. */
    META_OWED_RESEALED = 32,
    /* The version was a delete marker or a noncurrent version when the scan of
     * existing objects queued it. This flag is used only together with
     * META_OWED_WALK. */
    META_OWED_OLDER = 64,
    /* Only for a removal: the remote may need a bypass of governance mode. */
    META_OWED_BYPASSED = 2,
    /* Only for a removal: the remote has not yet heard that the version's legal
     * hold was lifted. */
    META_OWED_LIFTED = 4,
    /* Only for a removal: an erasure has removed a delete marker. It waits for
     * the erasures of the versions that it hides, which the remote may refuse.
     */
    META_OWED_MARKER = 1,
};
/* The removal of a version gets its own row in the replication queue, with this
 * bit set in the row's version number. The removal therefore sorts after the
 * key's other changes. If the remote store refuses the removal, those other
 * changes are not delayed. */
#define META_OWED_REMOVAL ((uint64_t)1 << 62)
/* When the replication queue records the removal of a version, the queue's row
 * also holds that version's modification time. The time shares one integer with
 * the META_OWED_* flags, and is shifted left by this many bits. */
#define META_OWED_TIME_SHIFT 8
/* This bit above that time says that the bucket's policy has expired it. */
constexpr uint64_t META_OWED_EXPIRED = (uint64_t)1 << 60;

/* A change that only a disabled rule covers is *parked*: its time of the next
 * attempt is this number plus a digest of the rules. It stays owed, and is
 * looked at again when the rules or the version change. */
#define META_OWED_PARKED ((uint64_t)1 << 62)
#define META_OWED_PARKED_BY(digest) (META_OWED_PARKED + 1 + ((digest) >> 3))

enum meta_queue_kind { META_QUEUE_FIRST, META_QUEUE_SECOND, META_QUEUES };
/* Gives the id of one of a bucket's replication queues, as stored in the tables
 * "link" and "owed". A bucket can have two queues: when three sites replicate
 * to each other, it has one queue for each of the other two sites. */
#define META_QUEUE_ID(bucket, queue) ((bucket) | (uint64_t)(queue) << 62)
/* This bit selects a bucket's second replication queue instead of the first.
 * Set the bit in the version number that you pass to OWED_TOLD, or in
 * the @id that you pass to OWED_WALK. */
#define META_OWED_SECOND ((uint64_t)1 << 63)

enum command_replica_how {
    REPLICA_MARKER = 1, /* insert a delete marker */
    REPLICA_REMOVE,     /* remove the version */
    REPLICA_ERASE,      /* remove the version for an erasure request */
};
/* If two sites change the same version's tags or legal hold, the change with
 * the higher stamp wins. A stamp holds the time of the change in its high bits,
 * and a hash of the new value in its low bits. The hash breaks ties. This
 * constant is the number of low bits. */
#define REPLICA_STAMP_SHIFT 16
#define REPLICA_TIME_MAX (INT64_MAX >> 17)
#define REPLICA_STAMP_MAX (INT64_MAX >> 1)
/* A retention's stamp is that of the last time that it was weakened, or this.
 */
#define REPLICA_NEVER_WEAKENED 1
/* The date that stands for no retention. A site of release 0.2.0 takes it for
 * one that has ended. */
#define REPLICA_NOT_RETAINED 1

/* Returns the hash of an object key. The table "replica" stores this hash
 * instead of the key, because the table must not keep the names of erased
 * objects. */
uint64_t command_replica_key(const void *key, size_t len);

struct command_remote {
    struct command_bytes name, url, region, access_key;
    /* The secret key, which the caller has already encrypted. The catalogue
     * stores it unchanged. */
    struct command_bytes secret;
    /* A comma-separated list of the users whose buckets may replicate to this
     * remote store. */
    struct command_bytes users;
};
FIELD_LIST(remote, FIELD_TEXT(name, 1, META_REMOTE_NAME_MAX, .role = AS_NAME),
           FIELD_TEXT(url, 1, META_REMOTE_URL_MAX, .role = AS_URL),
           FIELD_TEXT(region, 1, META_REMOTE_REGION_MAX),
           FIELD_TEXT(access_key, 1, META_ACCESS_KEY_MAX,
                      .role = AS_ACCESS_KEY),
           FIELD_BLOB(secret, 0, META_REMOTE_SECRET_MAX),
           FIELD_TEXT(users, 0, META_REMOTE_USERS_MAX))

/* Creates or replaces a remote store. Fails with ERR_LIMIT if there are too
 * many remote stores. */
struct command_remote_put {
    struct command_remote remote;
    uint64_t time_ms;
};
FIELD_LIST(remote_put, FIELD_STRUCT(remote, remote), FIELD_TIME(time_ms))

/* Like REMOTE_PUT, for a remote with a CA (crypto/tls/ca_bundle.h). */
struct command_remote_put_ca {
    struct command_remote remote;
    uint64_t time_ms;
    struct command_bytes ca;
};
FIELD_LIST(remote_put_ca, FIELD_STRUCT(remote, remote), FIELD_TIME(time_ms),
           FIELD_BLOB(ca, 0, CA_BUNDLE_MAX, .role = AS_VALUE))
/* Appends the first of the two if @ca is NULL or "", and else the second. */
void command_remote_put(struct buf *out, const struct command_remote *r,
                        const char *ca, uint64_t time_ms);

/* Records the marks (store/keys/remote.h) of a remote's @bucket, or of its
 * store if that is "". It is audited only if it has an actor. */
struct command_remote_identity {
    struct command_bytes name, bucket, marks;
};
FIELD_LIST(remote_identity,
           FIELD_TEXT(name, 1, META_REMOTE_NAME_MAX, .role = AS_NAME),
           FIELD_TEXT(bucket, 0, META_KEY_MAX),
           FIELD_BLOB(marks, 1, META_REMOTE_MARKS_MAX))

/* With the option "basis", the three commands above fail with ERR_PRECONDITION
 * unless it is the digest of what is stored. These functions compute it. */
#define META_BASIS 32
/* For REMOTE_PUT and REMOTE_PUT_CA. @r is zeroed if there is no such remote. */
void command_remote_basis(const struct command_remote *r,
                          struct command_bytes ca, uint8_t out[META_BASIS]);
/* For a REMOTE_IDENTITY with @len bytes of marks: the remote's address, the
 * marks of its @store, and the @row that is replaced. Releases differ in how
 * many marks they know, so both are cut or filled with zeros to @len. */
void command_marks_basis(struct command_bytes url, struct command_bytes store,
                         struct command_bytes row, size_t len,
                         uint8_t out[META_BASIS]);

/* Removes a remote store. Fails with ERR_NOT_FOUND, or with ERR_PRECONDITION if
 * a bucket's replication, a migration or a storage class still uses the remote
 * store. */
struct command_remote_remove {
    struct command_bytes name;
};
FIELD_LIST(remote_remove,
           FIELD_TEXT(name, 1, META_REMOTE_NAME_MAX, .role = AS_NAME))

/* This struct holds the result of one attempt to replicate a queued change.
 * OWED_TOLD records the result, and can fail with ERR_NO_BUCKET.
 *
 * @number is the change number that the sender read from the queue's row. If
 * the row has a different number by now, the version has changed again, and so
 * the row stays in the queue.
 *
 * @again_ms is 0 if the remote store confirmed the change. Otherwise @again_ms
 * is the time of the next attempt, and @trouble says why this attempt failed.
 * @trouble is "" if the change was only postponed. */
struct command_owed {
    struct command_bytes key;
    /* The version number, as read from the replication queue. Set the bit
     * META_OWED_SECOND in it if the change came from the bucket's second
     * queue. */
    uint64_t version;
    uint64_t number;
    uint64_t again_ms;
    uint32_t fails; /* consecutive failures */
    struct command_bytes trouble;
};
FIELD_LIST(owed, FIELD_KEY(key), FIELD_U64(version, FIELD_ANY),
           FIELD_U64(number, FIELD_ANY), FIELD_U64(again_ms, 0, INT64_MAX - 1),
           FIELD_U32(fails, 0, UINT32_MAX),
           FIELD_TEXT(trouble, 0, META_OWED_TROUBLE_MAX))

/* OWED_SKIPPED takes a change out of the queue that was not sent, and marks its
 * version as *unsent*. Such a version is queued as a whole at its next change,
 * or by the next walk. Does nothing if the row has a different number by now.
 */
struct command_owed_told {
    struct command_bytes bucket;
    struct command_owed owed;
};
FIELD_LIST(owed_told, FIELD_BUCKET(bucket), FIELD_STRUCT(owed, owed))

/* OWED_WALK queues versions that existed before replication was set up.
 * The caller finds them with a scan of the bucket (a "walk"), and describes
 * each version with this struct. The command takes up to META_DELETE_MAX
 * versions, all in one partition. It skips noncurrent versions, which
 * OWED_HISTORY queues too. OWED_UNSENT is like that, but queues only unsent
 * versions.
 *
 * The command also records the walk's progress. @id identifies the walk, and
 * @reached is the key that it has reached. Set @end if the walk has reached the
 * end of the bucket. The command fails with ERR_NO_BUCKET, or with
 * ERR_PRECONDITION if the bucket is not replicated.
 *
 * The command can also open or close the bucket's second replication queue. To
 * open that queue, set the bit META_OWED_SECOND in the walk's @id. The queue
 * then receives all later changes. To close the queue, pass META_OWED_SECOND
 * alone as @id. */
struct command_walked {
    struct command_bytes key;
    uint64_t version;
};
FIELD_LIST(walked, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_U64(version, FIELD_SIGNED))
struct command_owed_walk {
    struct command_bytes bucket, reached;
    uint64_t id, time_ms;
    bool end;
    struct command_list items; /* of struct command_walked */
};
FIELD_LIST(owed_walk, FIELD_BUCKET(bucket), FIELD_U64(id, FIELD_ANY),
           FIELD_TEXT(reached, 0, META_KEY_MAX), FIELD_BOOL(end),
           FIELD_TIME(time_ms), FIELD_ITEMS(items, walked, 0, META_DELETE_MAX))

/* Queues the lock of the version with this @number, if what the bucket's policy
 * adds to it has changed (apply_rule_lock.h). Fails with ERR_NO_BUCKET. */
struct command_owed_lock {
    struct command_bytes bucket, key;
    uint64_t number, time_ms;
};
FIELD_LIST(owed_lock, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_U64(number, 1, INT64_MAX), FIELD_TIME(time_ms))

/* The same for the bucket's next versions in one partition. This scan begins
 * again whenever the policy has changed. */
struct command_owed_locks {
    struct command_bytes bucket;
    uint64_t time_ms;
};
FIELD_LIST(owed_locks, FIELD_BUCKET(bucket), FIELD_TIME(time_ms))

/* After this command, each new version in the bucket gets an id that is unique
 * across sites (version_name_shared). The command cannot be undone while the
 * bucket exists. Propose the command to every partition. Fails with
 * ERR_NO_BUCKET. */
struct command_bucket_share {
    struct command_bytes bucket;
    uint64_t site;
};
FIELD_LIST(bucket_share, FIELD_BUCKET(bucket), FIELD_U64(site, 1, INT64_MAX))

/* Writes the start of a META_CONFIG_REPLICATION value; the caller then appends
 * the configuration document. The start consists of the time when replication
 * was set up (u64), the length of the remote's name (u8), and that name. */
void command_link_begin(struct buf *out, const char *remote);
/* Returns true if the replication configuration @value keeps a key's versions
 * in the same order on all sites (BUCKET_ORDERED in meta/db/meta_db.h). The
 * result is false only for old configurations that were written in data format
 * 5 or 6. */
bool command_link_is_ordered(const void *value, size_t len);
/* Gets the remote's name from the META_CONFIG_REPLICATION @value. Returns the
 * offset of the configuration document in @value, or 0 if @value is
 * malformed. */
size_t command_link_remote(const void *value, size_t len,
                           struct command_bytes *remote);
uint64_t command_link_since(const void *value);
void command_link_set_since(void *value, uint64_t since_ms);
/* Returns 0 if @value has the first rules of its link. Later rules have a
 * number that differs from that of the rules before. */
unsigned command_link_edition(const void *value);
/* Marks @value as the successor of the rules @before. */
void command_link_succeed(void *value, const void *before);
/* These read and record that a scan of existing objects for this destination
 * has ended under earlier rules. Call command_link_succeed first. */
bool command_link_is_scanned(const void *value);
void command_link_set_scanned(void *value);

/* A server below this format would take the flags for a part of the time. */
constexpr uint32_t LINK_FLAGS_FORMAT = 15;
/* The replicas of what the bucket's policy expires are deleted, or are kept.
 * With neither flag they are kept too, but nobody has chosen that. */
constexpr unsigned LINK_DELETES_EXPIRED = 1;
constexpr unsigned LINK_KEEPS_EXPIRED = 2;
constexpr unsigned LINK_EXPIRY = LINK_DELETES_EXPIRED | LINK_KEEPS_EXPIRED;
/* The destination was replaced, and no check has filled the new one yet. */
constexpr unsigned LINK_REPLACED = 4;
unsigned command_link_flags(const void *value);
void command_link_set_flags(void *value, unsigned flags);

#endif
