/* meta.h: the interface of the catalogue: propose commands and read rows.
 *
 * To write, a caller proposes a command (meta/command/command.h). All waiting
 * commands are batched into one Raft log entry. Once that is durable, it is
 * applied to SQLite in one transaction with the applied index, and only then
 * are the commands acknowledged. A read sees every write that was acknowledged
 * before it began (read-after-write and list-after-write consistency: promise
 * P2 in docs/ARCHITECTURE.md).
 *
 * The bytes of small objects and older versions have tables of their own. So a
 * listing or a GET reads only short rows, even for a key with a thousand
 * versions; the price is that an overwrite moves the old row.
 *
 * Threads: any may call meta_propose and the reads. done() runs on the
 * catalogue's apply thread and must not block. A read takes a connection from a
 * small SQLite pool and may wait for the disk.
 */
#ifndef GODWIT_META_META_H
#define GODWIT_META_META_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/command/command.h"

struct meta;
struct net;

struct meta_options {
    const char *dir; /* DIR/meta; created if missing */
    /* With less free space than this, proposals that add data get ERR_FULL.
     * With 0, no space is reserved for the other proposals either. */
    uint64_t reserve_bytes;
    uint64_t log_segment_bytes; /* 0: 16 MiB */
    uint32_t snapshot_entries;  /* log entries between snapshots; 0: 8192 */
    /* Log entries kept for lagging members; 0: 4096. */
    uint32_t trailing_entries;
    /* These are for a cluster. If @net is NULL, this is the only voter. */
    /* The network must be open but not yet started. The caller keeps it valid,
     * and stops it before meta_close. */
    struct net *net;
    uint32_t server;     /* this server's id, from 1 */
    const char *address; /* this server's address on the cluster port */
    bool join;           /* wait to be added instead of creating a catalogue */
    /* The number of Raft groups (meta/command/partition.h); 0 means 1. It must
     * be the number that the catalogue was created with, or no row is found. */
    unsigned partitions;
    /* Opens the database of a stopped server, clustered or not, for reading
     * only. The log is not opened, nothing may be proposed, and @net must be
     * NULL. */
    bool look_only;
};

/* Opens or creates the catalogue. On a single server it returns once it has
 * applied its log and is the leader; if the disk is too full for that
 * (meta_room.h), it serves only reads. In a cluster it returns at once, and
 * meta_barrier tells when it can serve. It can fail with ERR_VERSION, ERR_IO or
 * ERR_CORRUPT, whose message gives the file and offset. */
int meta_open(const struct meta_options *options, struct meta **out,
              struct err *err);
/* Prepares for meta_close. Running and later reads fail with ERR_CLOSED. Writes
 * are still accepted unless they would have to wait for a leader. */
void meta_leave(struct meta *m);
void meta_close(struct meta *m);

/* Sets the format that all servers of the cluster support (meta/format.h). No
 * command of a higher format is proposed. Until this is called, a cluster uses
 * the first format, and a single server the highest that this program knows. */
void meta_use_format(struct meta *m, uint32_t format);
uint32_t meta_format(const struct meta *m);

/* ---- partitions ----
 * The functions below route each call to the right partition, or to all. What
 * they report about leader, voters and progress refers to the first
 * partition. */

unsigned meta_partitions(const struct meta *m);
/* Returns the number of the partition that holds the key. */
unsigned meta_partition_of(const struct meta *m, const char *bucket,
                           const char *key);
/* Returns partition @i (from 0), to manage its members and its leadership. */
struct meta *meta_partition(struct meta *m, unsigned i);
/* Returns true if both keys are in one partition, so a copy can share bytes. */
bool meta_together(const struct meta *m, const char *bucket, const char *key,
                   const char *other_bucket, const char *other_key);
/* Writes the partition of the key into the id of a new upload. */
void meta_mark_upload(const struct meta *m, const char *bucket, const char *key,
                      uint8_t id[META_UPLOAD_ID]);
/* Call this periodically on the leader. It finishes any creation, change or
 * deletion of a bucket that a crashed gateway left incomplete. It does nothing
 * if there is only one partition. */
int meta_settle_buckets(struct meta *m, struct err *err);
/* Call this periodically on the leader too. It copies the audit entries for
 * object changes in other partitions into the audit log, each exactly once. */
int meta_gather_audit(struct meta *m, struct err *err);

/* ---- writes ---- */

struct meta_proposal {
    const void *command; /* one command; must be valid until done() runs */
    size_t command_len;
    void (*done)(struct meta_proposal *p);
    /* The answer, which is valid from the call of done() on: */
    /* 0, an error that command.h lists for the command, ERR_FULL, ERR_BUSY, or
     * ERR_UNKNOWN, which means that the command may or may not have been
     * applied. */
    int status;
    struct err err;
    uint64_t body; /* body id from OBJECT_PUT, OBJECT_COPY, UPLOAD_COMPLETE */
    /* The version that was created: META_VERSION_* or a number. If
     * META_VERSION_MARKER is set, a delete marker was created or removed. It is
     * 0 in a bucket that was never versioned. */
    uint64_t version;
    /* Receives a code for each key of OBJECTS_DELETE. The caller supplies
     * META_DELETE_MAX bytes, or NULL. */
    uint8_t *codes;
    /* The caller supplies this array as it does @codes. For each key with
     * META_CODE_MADE_MARKER, meta_propose_wait stores the version of the new
     * delete marker. */
    uint64_t *markers;
    void *owner;        /* for the caller's use */
    uint64_t queued_us; /* this and @next are private to the catalogue */
    struct meta_proposal *next;
};

void meta_propose(struct meta *m, struct meta_proposal *p);

/* Proposes a command, waits for the answer and returns its status. @p may be
 * NULL; its done() is not called. */
int meta_propose_wait(struct meta *m, const struct buf *command,
                      struct meta_proposal *p, struct err *err);

/* Waits until local reads see every write that any server has acknowledged.
 * Every read below does this first. Returns ERR_UNAVAILABLE if no majority
 * confirms a leader in time. */
int meta_barrier(struct meta *m, struct err *err);

/* Gets the current log position of partition @m (for a whole catalogue, that of
 * its first). Versions acknowledged earlier have a lower order (struct
 * meta_list_entry) than this position, and later versions do not. */
int meta_position(struct meta *m, uint64_t *out, struct err *err);

/* ---- members: the servers that replicate the catalogue ---- */

enum meta_role { META_SPARE, META_STANDBY, META_VOTER };

/* The members are all active servers, and possibly some that were just
 * removed. */
#define META_MEMBERS_MAX 512

struct meta_member {
    uint32_t server;
    enum meta_role role;
};
/* Fills @out with this member's view of the members, and returns the count. */
size_t meta_members(struct meta *m, struct meta_member out[META_MEMBERS_MAX]);
/* Adds @server (as a spare), changes its role, or removes it if @remove is set.
 * Only one change can run at a time. Returns ERR_UNAVAILABLE if this server is
 * not the leader or another change is in progress. */
int meta_member_change(struct meta *m, uint32_t server, const char *address,
                       enum meta_role role, bool remove, struct err *err);

/* Transfers leadership to the voter @server before this server stops. Returns
 * true if @server now leads, or if this server was not the leader. It takes up
 * to one election timeout (500 ms), during which proposals wait. */
bool meta_give_lead(struct meta *m, uint32_t server);
/* Returns true if other members are waiting for answers to proposals that they
 * forwarded here, or if one arrived so recently that more may be on their
 * way. */
bool meta_owes_answers(struct meta *m);

/* ---- reads ----
 * Free each result with the matching *_free, which also accepts a zeroed or
 * already freed struct. A missing bucket, key or upload gives ERR_NO_BUCKET,
 * ERR_NO_KEY or ERR_NO_UPLOAD. */

struct meta_config {
    uint8_t *value; /* NULL if never set; otherwise followed by a NUL */
    size_t len;
};
struct meta_bucket {
    char name[META_BUCKET_MAX + 1];
    char *owner;
    uint64_t created_ms;
    /* Listings of buckets do not fill in these fields: */
    uint64_t due; /* identifies the expiry rules in use (command_due_rules) */
    struct meta_config config[META_CONFIG_END]; /* by enum meta_config_kind */
};
int meta_bucket_get(struct meta *m, const char *bucket, struct meta_bucket *out,
                    struct err *err);
void meta_bucket_free(struct meta_bucket *b);
/* Lists up to @max buckets in name order, after @after unless that is NULL.
 * Free each of the *@count elements, then the array. */
int meta_buckets(struct meta *m, const char *after, size_t max,
                 struct meta_bucket **out, size_t *count, struct err *err);

/* Like meta_buckets, but lists only buckets with a setting for their erasure
 * code, compression or zones (ERASURE, COMPRESSION, RECODED, STORE_POLICY). */
int meta_buckets_told(struct meta *m, const char *after, size_t max,
                      struct meta_bucket **out, size_t *count, struct err *err);

struct meta_object {
    uint64_t body; /* identifies the bytes; changes with each put */
    uint64_t size_bytes;
    uint64_t modified_ms;
    char etag[META_ETAG_MAX + 1];
    uint8_t *attrs;
    size_t attrs_len;
    uint32_t parts;        /* number of parts; 0 unless multipart */
    uint8_t *inline_bytes; /* NULL unless stored in the row and requested */
    uint8_t *manifest;     /* NULL when inline, empty or multipart */
    size_t manifest_len;
    /* The version's name (version_name.h); 0 in a bucket that was never
     * versioned. */
    uint64_t version;
    uint64_t number; /* the version's number, or META_VERSION_NULL */
    /* The S3 version id if the version's name is a hash of it; otherwise "". */
    char id[META_VERSION_ID_MAX + 1];
    bool is_moved;   /* a replica that was migrated from an old store */
    bool is_marker;  /* a delete marker has only a version and a time */
    bool is_replica; /* replicated from elsewhere (command_link.h) */
    bool hold;
    bool hold_said; /* @hold was set explicitly, to on or off */
    enum meta_lock_mode lock;
    uint64_t retain_ms;
    uint8_t *tags; /* as passed to OBJECT_TAGS; NULL if none */
    size_t tags_len;
};
/* Gets the current version of an object. With @with_content it also reads the
 * inline bytes and the manifest. */
int meta_object_get(struct meta *m, const char *bucket, const char *key,
                    bool with_content, struct meta_object *out,
                    struct err *err);
/* Like meta_object_get, but for the version @which (META_VERSION_* or a
 * name). It also returns delete markers, even for META_VERSION_CURRENT if a
 * marker hides the key. Returns ERR_NO_VERSION if the version does not
 * exist. */
int meta_version_get(struct meta *m, const char *bucket, const char *key,
                     uint64_t which, bool with_content, struct meta_object *out,
                     struct err *err);
void meta_object_free(struct meta_object *o);

struct meta_part {
    uint32_t number;
    /* Position in the object; 0 until the upload is completed. */
    uint64_t offset;
    uint64_t size_bytes;
    uint64_t modified_ms;
    char etag[META_ETAG_MAX + 1];
    char *check; /* or NULL */
    uint8_t *inline_bytes;
    uint8_t *manifest;
    size_t manifest_len;
};
/* Gets the part of a multipart object that holds byte @offset, with its
 * content. Returns ERR_NOT_FOUND if the body was deleted since it was read. */
int meta_part_at(struct meta *m, uint64_t body, uint64_t offset,
                 struct meta_part *out, struct err *err);
/* Gets the @number-th part of a multipart object, counting from 1. */
int meta_part_get(struct meta *m, uint64_t body, uint32_t number,
                  struct meta_part *out, struct err *err);
void meta_part_free(struct meta_part *p);

struct meta_upload {
    uint8_t id[META_UPLOAD_ID];
    char *key;
    char bucket[META_BUCKET_MAX + 1];
    uint64_t created_ms;
    uint8_t *attrs;
    size_t attrs_len;
};
/* Gets an unfinished upload. Returns ERR_NO_UPLOAD if it does not exist or has
 * another bucket or key. */
int meta_upload_get(struct meta *m, const char *bucket, const char *key,
                    const uint8_t id[META_UPLOAD_ID], struct meta_upload *out,
                    struct err *err);
void meta_upload_free(struct meta_upload *u);
/* Lists up to @max parts of an open upload after part number @after, with their
 * content if @with_content is set. Free each element, then the array. */
int meta_upload_parts(struct meta *m, const uint8_t id[META_UPLOAD_ID],
                      uint32_t after, size_t max, bool with_content,
                      struct meta_part **out, size_t *count, struct err *err);

struct meta_list_query {
    const char *bucket;
    const char *prefix;    /* "" for none */
    bool exact;            /* versions only: the prefix is the whole key */
    const char *delimiter; /* "" for none; may be longer than one byte */
    /* List the keys and common prefixes after this one; "" lists from the
     * start. If it is a common prefix that ends in the delimiter, all keys
     * under it are skipped. */
    const char *after;
    /* A listing of uploads resumes after this upload of the key @after. NULL
     * starts at the next key. */
    const uint8_t *after_upload;
    /* A listing of versions resumes after this version of the key @after. 0
     * starts at the next key. */
    uint64_t after_version;
    size_t max;     /* 1..1000 entries, keys and prefixes together */
    bool with_tags; /* objects only */
};

struct meta_list_entry {
    char *name; /* key, or common prefix with its delimiter */
    bool is_prefix;
    uint64_t size_bytes;
    uint64_t modified_ms;
    char etag[META_ETAG_MAX + 1];
    uint8_t *attrs; /* for the checksum algorithm in listings */
    size_t attrs_len;
    uint8_t *tags; /* set only with @with_tags; as passed to OBJECT_TAGS */
    size_t tags_len;
    uint8_t upload[META_UPLOAD_ID]; /* only in a listing of uploads */
    /* Only in a listing of versions: */
    uint64_t version; /* its name (version_name.h) */
    char *id; /* the S3 version id if @version is its hash; otherwise NULL */
    /* Orders the versions of a partition by their creation. The exception is a
     * replica that arrived after a newer version of its key. */
    uint64_t order;
    bool is_marker, is_latest, is_replica;
};

struct meta_list {
    struct meta_list_entry *entries;
    size_t count;
    bool truncated; /* more entries follow */
};
/* Lists keys in byte order. The cost depends only on the page size, because it
 * seeks past a common prefix instead of reading the keys under it. */
int meta_list_objects(struct meta *m, const struct meta_list_query *q,
                      struct meta_list *out, struct err *err);
/* Lists the uploads in progress, ordered by key and then by creation time. */
int meta_list_uploads(struct meta *m, const struct meta_list_query *q,
                      struct meta_list *out, struct err *err);
/* Lists all versions and delete markers, ordered by key and then newest first.
 * Entries and common prefixes work as in meta_list_objects. */
int meta_list_versions(struct meta *m, const struct meta_list_query *q,
                       struct meta_list *out, struct err *err);
void meta_list_free(struct meta_list *l);

/* Lists up to @max uploads of all buckets that were created before @before_ms,
 * oldest first. */
int meta_uploads_older(struct meta *m, uint64_t before_ms, size_t max,
                       struct meta_upload **out, size_t *count,
                       struct err *err);

struct meta_garbage {
    uint64_t id; /* for GARBAGE_DONE */
    uint8_t *manifest;
    size_t manifest_len;
};
/* Lists up to @max runs that became unreferenced before @before_ms. */
int meta_garbage_list(struct meta *m, uint64_t before_ms, size_t max,
                      struct meta_garbage **out, size_t *count,
                      struct err *err);
void meta_garbage_free(struct meta_garbage *g);

/* Returns true if any object, part or garbage row refers to the run. @hi and
 * @lo are its chunk id with the low 24 bits clear. It also returns true on an
 * error, so that the caller deletes nothing. */
bool meta_run_known(struct meta *m, uint64_t hi, uint64_t lo);
/* Like meta_run_known, but ignores garbage rows. So it returns true if the
 * bytes are still needed. */
bool meta_run_named(struct meta *m, uint64_t hi, uint64_t lo);

/* Calls @fn for every manifest in the catalogue, in no defined order, until @fn
 * returns false. @fn may get NULL for the bucket and key, and 0 for the part
 * number. Used by godwit verify. */
int meta_each_manifest(struct meta *m,
                       bool (*fn)(void *arg, const char *bucket,
                                  const char *key, uint32_t part,
                                  const void *manifest, size_t len),
                       void *arg, struct err *err);

/* Gets the current layout and its epoch, or returns ERR_NOT_FOUND. */
int meta_layout(struct meta *m, uint32_t *epoch, struct buf *out,
                struct err *err);

/* Runs SQLite's integrity check and checks the references between rows: each
 * body's reference count is right, every part has a body, and every run is
 * known. Calls @report for each defect, and returns the number of defects. */
uint64_t meta_verify(struct meta *m,
                     void (*report)(void *arg, const char *what), void *arg);

/* How much space the catalogue's disk has; meta_room.h gives the effects. */
enum meta_room { META_ROOM, META_ROOM_LOW, META_ROOM_NONE };

struct meta_stats {
    enum meta_room room; /* the worst of all partitions */
    struct err room_why; /* empty for META_ROOM */
    uint64_t applied_index;
    uint64_t term;
    bool leader;
    uint32_t leader_server; /* 0: not known */
    /* The time since a leader was last heard; the longest of all partitions. */
    uint64_t leaderless_ms;
    uint64_t buckets, objects, uploads, garbage; /* rows */
    uint64_t commands;                           /* applied since start */
    uint64_t entries;                            /* log entries since start */
    uint64_t log_bytes, database_bytes;
    uint64_t database_free_bytes; /* space left by deleted rows; may lag */
    bool shrinking;    /* free pages are being released: meta_shrink.h */
    uint64_t clock_ms; /* the cluster time; 0 if not yet set */
    /* The highest cluster time so far. It exceeds clock_ms if clocks were set
     * back or a machine lost its time. */
    uint64_t latest_ms;
    uint64_t waiting; /* proposals not yet in a log entry */
};
void meta_stats(struct meta *m, struct meta_stats *out);
/* Releases the database's free pages to the file system, now or as soon as the
 * disk has enough space to do so. This also happens automatically when many
 * pages are free. If there is a leader, the call first waits until earlier
 * deletions have been applied here. */
void meta_shrink(struct meta *m);
/* Returns the cluster time without waiting. */
uint64_t meta_clock_ms(struct meta *m);
/* Returns the highest cluster time so far, also without waiting. */
uint64_t meta_latest_ms(struct meta *m);

#endif
