/* meta.h: the interface of the catalogue: propose commands and read rows.
 *
 * To write, a caller proposes a command (meta/command/command.h). All waiting
 * commands are batched into one Raft log entry. Once that entry is durable, it
 * is applied to SQLite in one transaction, which also stores the entry's index.
 * Only then are the commands acknowledged. A read sees every write that was
 * acknowledged before it began (read-after-write and list-after-write
 * consistency: promise P2 in docs/internals/ARCHITECTURE.md).
 *
 * The table of current versions holds neither noncurrent versions nor the
 * contents of small objects; those are in separate tables. A listing or a GET
 * therefore reads only short rows, even for a key with a thousand versions. The
 * cost is that an overwrite must move a row to the table of noncurrent
 * versions.
 *
 * A *body* is the content of an object version. Copies of an object can share
 * one body.
 *
 * Threads: any thread may call meta_propose and the read functions. A
 * proposal's done() runs on the catalogue's apply thread and must not block. A
 * read takes a connection from a small SQLite pool and may wait for the disk.
 */
#ifndef GODWIT_META_META_H
#define GODWIT_META_META_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/command/command.h"
#include "meta/command/partition.h"
#include "policy/version_lock.h"

struct meta;
struct net;

/* How far a partition's history had come: an era (meta/db/meta_era.h), and a
 * log index that was applied in it. Zeros mean that nothing is known. */
struct meta_witness {
    uint64_t era, index;
};

struct meta_options {
    const char *dir; /* DIR/meta; created if missing */
    /* If the disk has fewer free bytes than this, proposals that add data fail
     * with ERR_FULL. Unless @reserve_bytes is 0, the catalogue also keeps a
     * reserve file (meta_reserve.h), so that deletes succeed on a full disk. */
    uint64_t reserve_bytes;
    uint64_t log_segment_bytes; /* 0: 16 MiB */
    /* The number of log entries between two snapshots. 0 means 8192. */
    uint32_t snapshot_entries;
    /* The most log entries, and bytes of them, that are kept after a snapshot,
     * so that lagging members can catch up. 0 means 4096, and 64 MiB. */
    uint32_t trailing_entries, trailing_bytes;
    /* For a member that lacks older entries, the log's files may grow to
     * @kept_bytes, and an erasure waits for @patience_ms. 0 means that they
     * follow the size of the database (meta_trim.h). */
    uint64_t kept_bytes, patience_ms;
    /* The cluster's network, or NULL if this server is the only voter. The
     * network must be open but not yet started. The caller must keep it valid,
     * and must stop it before calling meta_close. The fields @server, @address
     * and @join below are used only in a cluster. */
    struct net *net;
    uint32_t server;     /* this server's id, from 1 */
    const char *address; /* this server's address on the cluster port */
    /* If set, the server does not create a catalogue, but waits until it is
     * added to an existing cluster. */
    bool join;
    /* The number of partitions of the catalogue; 0 means 1. Each partition is a
     * Raft group (meta/command/partition.h). The catalogue must have been
     * created with the same number, or lookups will not find their rows. */
    unsigned partitions;
    /* For each partition, the highest index that this server's drives saw
     * applied. If the local catalogue is of that era or an older one and ends
     * before that index, the server does not vote until it has caught up. This
     * does not apply if its log names it as the only voter. */
    struct meta_witness witnessed[META_PARTITIONS_MAX];
    /* Opens the database of a stopped server, clustered or not, for reading
     * only. The log is not opened, nothing may be proposed, and @net must be
     * NULL. */
    bool look_only;
    /* If set, erasures also wait for meta_export_clean (meta_export.h). */
    bool exports;
};

/* Opens or creates the catalogue. On a standalone server, the call returns once
 * the server has applied its log and become the leader. If the disk is too full
 * for that (meta_room.h), the catalogue opens but serves only reads. In a
 * cluster, the call returns at once, and the catalogue is ready when
 * meta_barrier succeeds.
 *
 * Fails with ERR_VERSION, ERR_IO or ERR_CORRUPT. For ERR_CORRUPT, the message
 * gives the file and offset. */
int meta_open(const struct meta_options *options, struct meta **out,
              struct err *err);
/* Prepares for meta_close. Reads that are in progress or that start later fail
 * with ERR_CLOSED. Writes are still accepted unless they would have to wait for
 * a leader. */
void meta_leave(struct meta *m);
void meta_close(struct meta *m);

/* Returns the cluster's data format, which is the highest format that all
 * servers support (meta/format.h). The catalogue refuses commands that need a
 * higher format. The value never decreases, and is never behind the registry
 * that this server can read. Without a registry, a server in a cluster uses the
 * oldest format. A standalone server uses the newest that it supports. */
uint32_t meta_format(const struct meta *m);
/* Sets the format. Outside the catalogue, only tests call this. */
void meta_use_format(struct meta *m, uint32_t format);

/* ---- partitions ----
 * The functions below route each call to the right partition, or to all. What
 * they report about leader, voters and progress refers to the first
 * partition. */

unsigned meta_partitions(const struct meta *m);
/* Returns the number of the partition that holds the key. */
unsigned meta_partition_of(const struct meta *m, const char *bucket,
                           const char *key);
/* Returns the handle of partition @i (from 0). Use it to manage that
 * partition's members and leadership. */
struct meta *meta_partition(struct meta *m, unsigned i);
/* Returns true if both keys are in the same partition. Only then can a copy
 * from one key to the other share the stored bytes. */
bool meta_together(const struct meta *m, const char *bucket, const char *key,
                   const char *other_bucket, const char *other_key);
/* Embeds a partition number in @id, the id of a new multipart upload, so that
 * the upload can later be found by its id alone. The embedded number identifies
 * the partition that holds @key. */
void meta_mark_upload(const struct meta *m, const char *bucket, const char *key,
                      uint8_t id[META_UPLOAD_ID]);
/* Finishes interrupted bucket operations. If a gateway crashes while it
 * creates, changes or deletes a bucket, the operation may have reached only
 * some partitions. Call this function periodically on the leader. It does
 * nothing if there is only one partition. */
int meta_settle_buckets(struct meta *m, struct err *err);
/* Collects audit entries into the audit log. The log is in the first partition,
 * but the other partitions record their own entries when their objects change.
 * This function copies each of those entries exactly once. Call it periodically
 * on the leader. */
int meta_gather_audit(struct meta *m, struct err *err);

/* ---- writes ---- */

struct meta_proposal {
    const void *command; /* one command; must be valid until done() runs */
    size_t command_len;
    void (*done)(struct meta_proposal *p);
    /* The following fields hold the result. They are valid once done() is
     * called. */
    /* The status is 0 on success. Otherwise it is ERR_FULL, ERR_BUSY,
     * ERR_UNKNOWN or one of the errors that command.h lists for the command.
     * After ERR_UNKNOWN, the command may or may not have been applied. */
    int status;
    struct err err;
    /* The id of the content that OBJECT_PUT, OBJECT_COPY or UPLOAD_COMPLETE
     * stored (see struct meta_object). */
    uint64_t body;
    /* The version that the command created. The value is either a version id in
     * its 64-bit form (version_name.h) or a META_VERSION_* value. The bit
     * META_VERSION_MARKER is set if a delete marker was created or removed. The
     * value is 0 if the bucket was never versioned. */
    uint64_t version;
    /* For OBJECTS_DELETE, this array receives a result code for each key. The
     * caller supplies META_DELETE_MAX bytes, or NULL. */
    uint8_t *codes;
    /* For OBJECTS_DELETE, the caller may supply an array of META_DELETE_MAX
     * elements here, or NULL. If deleting key i created a delete marker
     * (META_CODE_MADE_MARKER), meta_propose_wait stores that marker's version
     * in element i. */
    uint64_t *markers;
    /* If the caller sets this, meta_propose_wait also waits until this server's
     * copy has the change, and returns ERR_UNAVAILABLE if it cannot tell. The
     * change stays committed, so it must be one that a client can repeat. */
    bool needs_local_copy;
    void *owner; /* for the caller's use */
    /* @queued_us and @next are private to the catalogue. */
    uint64_t queued_us;
    struct meta_proposal *next;
};

void meta_propose(struct meta *m, struct meta_proposal *p);

/* Proposes a command, waits for the answer and returns its status. @p receives
 * the full result, and may be NULL. @p->done is not called. After a change of
 * access, it gives this server's copy time to catch up. */
int meta_propose_wait(struct meta *m, const struct buf *command,
                      struct meta_proposal *p, struct err *err);

/* Waits until local reads see every write that any server has acknowledged.
 * Every read below does this first. Returns ERR_UNAVAILABLE if no majority
 * confirms a leader in time. */
int meta_barrier(struct meta *m, struct err *err);
/* The asynchronous form of meta_barrier. @done is called once, on an
 * unspecified thread and possibly before this function returns. @done must not
 * block. On success, its argument @failure is NULL. Otherwise @failure is a
 * static error message, and the caller should treat the error as
 * ERR_UNAVAILABLE. */
void meta_barrier_then(struct meta *m,
                       void (*done)(void *arg, const char *failure), void *arg);
/* Turns read barriers (meta_barrier) off or on for the calling thread. While
 * @skip is true, the thread's reads use the local copy directly, and never wait
 * for another server. Skipping is safe only while the thread serves a request
 * that has already passed a barrier. That is, meta_barrier_then must have been
 * called after the request arrived, and must have succeeded. */
void meta_skip_barriers(bool skip);

/* Gets the current log position of partition @m, or of the first partition if
 * @m is the whole catalogue. The position shows which versions were written
 * before this call. A version that was acknowledged before the call has an
 * @order (struct meta_list_entry) below the position. A version that is written
 * afterwards has an @order at or above it. */
int meta_position(struct meta *m, uint64_t *out, struct err *err);

/* ---- members: the servers that replicate the catalogue ---- */

enum meta_role { META_SPARE, META_STANDBY, META_VOTER };

/* The maximum number of Raft members. Every active server is a member. A server
 * that was just removed from the cluster may also still be a member. */
#define META_MEMBERS_MAX 512

struct meta_member {
    uint32_t server;
    enum meta_role role;
};
/* Fills @out with the Raft members as this server knows them, and returns their
 * count. */
size_t meta_members(struct meta *m, struct meta_member out[META_MEMBERS_MAX]);
/* Changes the Raft membership: adds @server as a spare, changes its role or, if
 * @remove is set, removes it. Only one change can run at a time. Returns
 * ERR_UNAVAILABLE if this server is not the leader or another change is in
 * progress. */
int meta_member_change(struct meta *m, uint32_t server, const char *address,
                       enum meta_role role, bool remove, struct err *err);

/* Transfers leadership to the voter @server before this server stops. Returns
 * true if @server now leads, or if this server was not the leader. The transfer
 * takes up to one election timeout (500 ms), during which proposals wait. */
bool meta_give_lead(struct meta *m, uint32_t server);
/* Returns true if other servers are still waiting for the results of proposals
 * that they forwarded to this server. It also returns true shortly after such a
 * proposal arrived, because more may follow. */
bool meta_owes_answers(struct meta *m);

/* ---- reads ----
 * Free each result with the matching *_free, which also accepts a zeroed or
 * already freed struct. A missing bucket, key or upload gives ERR_NO_BUCKET,
 * ERR_NO_KEY or ERR_NO_UPLOAD. */

struct meta_config {
    /* The configuration's value, or NULL if it was never set. A NUL byte
     * follows the value. */
    uint8_t *value;
    size_t len;
};
struct meta_bucket {
    char name[META_BUCKET_MAX + 1];
    char *owner;
    uint64_t created_ms;
    /* The functions that list buckets do not fill in the remaining fields. */
    /* Identifies the expiry rules for which the bucket's expiry index
     * (meta_due.h) was built. While the index is being built, the value is
     * META_DUE_FILLING. DUE_RULES sets this field. */
    uint64_t due;
    struct meta_config config[META_CONFIG_END]; /* by enum meta_config_kind */
};
int meta_bucket_get(struct meta *m, const char *bucket, struct meta_bucket *out,
                    struct err *err);
void meta_bucket_free(struct meta_bucket *b);
/* Lists up to @max buckets in name order. The list starts after the name
 * @after, or at the first bucket if @after is NULL. Free each of the *@count
 * elements, then the array. */
int meta_buckets(struct meta *m, const char *after, size_t max,
                 struct meta_bucket **out, size_t *count, struct err *err);

/* Like meta_buckets, but lists only buckets that have at least one of the
 * settings META_CONFIG_ERASURE, META_CONFIG_COMPRESSION, META_CONFIG_RECODED
 * and META_CONFIG_STORE_POLICY. These settings affect how a bucket's objects
 * are stored. */
int meta_buckets_told(struct meta *m, const char *after, size_t max,
                      struct meta_bucket **out, size_t *count, struct err *err);

struct meta_object {
    uint64_t body; /* id of the content; each PUT gets a new one */
    uint64_t size_bytes;
    uint64_t modified_ms;
    char etag[META_ETAG_MAX + 1];
    uint8_t *attrs;
    size_t attrs_len;
    uint32_t parts; /* number of parts; 0 unless multipart */
    /* The content of a small object that is stored in the catalogue itself. It
     * is NULL for other objects, or if the content was not requested. */
    uint8_t *inline_bytes;
    /* Says where the object's shards are. It is NULL if the object is empty,
     * multipart, or stored in the catalogue itself. */
    uint8_t *manifest;
    size_t manifest_len;
    /* The S3 version id, converted to a 64-bit integer as version_name.h
     * describes. It is 0 if the bucket was never versioned. */
    uint64_t version;
    /* The number that orders the versions of this key, or META_VERSION_NULL. */
    uint64_t number;
    /* The version id as text, if the id came from another store, and otherwise
     * "". For an id from another store, @version is a hash of this text. */
    char id[META_VERSION_ID_MAX + 1];
    /* True if the version was migrated from an old store. @is_replica is then
     * true too. */
    bool is_moved;
    /* True if the bucket's link has skipped the version, or a change of it. */
    bool is_unsent;
    /* True if a check has found no replica of it, and has not sent one. */
    bool is_lacking;
    /* True if a bypass of governance mode has weakened its retention while the
     * bucket was linked. */
    bool is_weakened;
    /* True if a restore has brought the version back after its erasure, and a
     * lock has kept it. It then has no size, ETag, attributes, tags or content,
     * unless it was read whole. */
    bool is_erased;
    /* True for a delete marker, which has only a version and a time. */
    bool is_marker;
    bool is_replica; /* replicated from elsewhere (command_link.h) */
    /* What Object Lock alone locks, and what it and the bucket's policy do. */
    struct version_lock own_lock, whole_lock;
    /* True if no link has queued what the policy now adds (apply_rule_lock.h).
     */
    bool has_unqueued_lock;
    /* The next four fields are @whole_lock as S3 shows it. */
    bool hold;
    /* True if the legal hold (@hold) was explicitly turned on or off. */
    bool hold_said;
    enum meta_lock_mode lock;
    uint64_t retain_ms;
    /* The object's tags, encoded as for the command OBJECT_TAGS, or NULL if it
     * has none. */
    uint8_t *tags;
    size_t tags_len;
};
/* Gets the current version of an object. With @with_content it also reads the
 * inline bytes and the manifest, or returns ERR_NOT_FOUND if it was erased. */
int meta_object_get(struct meta *m, const char *bucket, const char *key,
                    bool with_content, struct meta_object *out,
                    struct err *err);
/* Like meta_object_get, but gets the version @which, which is a version id in
 * its 64-bit form or a META_VERSION_* value. The result can be a delete marker,
 * even for META_VERSION_CURRENT. Returns ERR_NO_VERSION if the version does not
 * exist. */
int meta_version_get(struct meta *m, const char *bucket, const char *key,
                     uint64_t which, bool with_content, struct meta_object *out,
                     struct err *err);
/* Gives even an erased version whole, for the work that erases it, or that
 * looks after its bytes until then. Do not show or send the result. */
int meta_version_get_whole(struct meta *m, const char *bucket, const char *key,
                           uint64_t which, bool with_content,
                           struct meta_object *out, struct err *err);
void meta_object_free(struct meta_object *o);

struct meta_part {
    uint32_t number;
    /* The part's byte offset in the object; 0 until the upload is completed. */
    uint64_t offset;
    uint64_t size_bytes;
    uint64_t modified_ms;
    char etag[META_ETAG_MAX + 1];
    char *check; /* or NULL */
    uint8_t *inline_bytes;
    uint8_t *manifest;
    size_t manifest_len;
};
/* Finds the part that contains byte @offset of a multipart object, and gets
 * that part with its inline bytes or manifest. @body is the id of the object's
 * content. Returns ERR_NOT_FOUND if that content has been deleted since the
 * object was read.
 *
 * The function reads the local copy of the catalogue without a read barrier. So
 * @body must come from a struct meta_object that this server has read, which
 * guarantees that the local copy also has the object's parts. */
int meta_part_at(struct meta *m, uint64_t body, uint64_t offset,
                 struct meta_part *out, struct err *err);
/* Gets the @number-th part of a multipart object, counting from 1. */
int meta_part_get(struct meta *m, uint64_t body, uint32_t number,
                  struct meta_part *out, struct err *err);
void meta_part_free(struct meta_part *p);
/* Counts the versions that share @body. The count is 0 if it was deleted. */
int meta_body_names(struct meta *m, uint64_t body, uint64_t *count,
                    struct err *err);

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
/* Lists up to @max parts of an open upload, starting after the part number
 * @after. If @with_content is set, the parts' contents are included. Free each
 * element, then the array. */
int meta_upload_parts(struct meta *m, const uint8_t id[META_UPLOAD_ID],
                      uint32_t after, size_t max, bool with_content,
                      struct meta_part **out, size_t *count, struct err *err);

struct meta_list_query {
    const char *bucket;
    const char *prefix; /* "" for none */
    /* If set, a listing of versions includes only the key that equals
     * @prefix. */
    bool exact;
    const char *delimiter; /* "" for none; may be longer than one byte */
    /* The key or common prefix after which the listing starts, or "" to start
     * at the beginning. If @after is a common prefix that ends in the
     * delimiter, all keys under that prefix are skipped. */
    const char *after;
    /* For a listing of uploads, the id of the last upload that was already
     * listed. That upload's key must be in @after. The listing continues with
     * the key's remaining uploads or, if @after_upload is NULL, with the next
     * key. */
    const uint8_t *after_upload;
    /* For a listing of versions, the id of the last version that was already
     * listed. That version's key must be in @after. The listing continues with
     * the key's remaining versions or, if @after_version is 0, with the next
     * key. */
    uint64_t after_version;
    /* The page size, from 1 to 1000. Both keys and common prefixes count. */
    size_t max;
    bool with_tags; /* not for uploads */
    /* Lists versions as meta_version_get_whole gives them, but sets no
     * @is_erased. */
    bool whole;
    /* If set, only the keys that match it (base/s3/key_scope.h) are listed, and
     * the others are not read. */
    const char *pattern;
};

struct meta_list_entry {
    char *name; /* key, or common prefix with its delimiter */
    bool is_prefix;
    uint64_t size_bytes;
    uint64_t modified_ms;
    char etag[META_ETAG_MAX + 1];
    /* The object's attributes, from which a listing takes the checksum
     * algorithm. */
    uint8_t *attrs;
    size_t attrs_len;
    /* The object's tags, encoded as for OBJECT_TAGS. They are filled in only if
     * the query sets @with_tags. */
    uint8_t *tags;
    size_t tags_len;
    uint8_t upload[META_UPLOAD_ID]; /* only in a listing of uploads */
    /* The remaining fields are set only in a listing of versions. @version is
     * the S3 version id in its 64-bit form (version_name.h). */
    uint64_t version;
    /* The version id as text, if the id came from another store, and otherwise
     * NULL. For an id from another store, @version is a hash of this text. */
    char *id;
    /* A number that shows when the version was created: within a partition, a
     * version that was created later has a higher number. This rule does not
     * hold for a replicated version that arrived after a newer version of the
     * same key. */
    uint64_t order;
    bool is_marker, is_latest, is_replica;
    bool is_erased; /* as in struct meta_object */
};

struct meta_list {
    struct meta_list_entry *entries;
    size_t count;
    bool truncated; /* more entries follow */
};
/* Lists keys in byte order. The cost depends only on the page size, because the
 * function seeks past a common prefix instead of reading the keys under it. */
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
/* Lists up to @max unreferenced runs, for garbage collection. A run is the set
 * of chunks that one upload wrote. A run is listed only if its last reference
 * was removed before @before_ms. */
int meta_garbage_list(struct meta *m, uint64_t before_ms, size_t max,
                      struct meta_garbage **out, size_t *count,
                      struct err *err);
/* Gets the earliest time at which one of those runs lost its last reference, or
 * 0 if there are none. */
int meta_garbage_oldest(struct meta *m, uint64_t *since_ms, struct err *err);
void meta_garbage_free(struct meta_garbage *g);

/* Calls @fn for every manifest in the catalogue, in no defined order, until @fn
 * returns false. @part is 0 unless the manifest belongs to a part of a
 * multipart object or upload. `godwit verify` uses this function. */
int meta_each_manifest(struct meta *m,
                       bool (*fn)(void *arg, const char *bucket,
                                  const char *key, uint32_t part,
                                  const void *manifest, size_t len),
                       void *arg, struct err *err);

/* Gets the current layout and its epoch, or returns ERR_NOT_FOUND. */
int meta_layout(struct meta *m, uint32_t *epoch, struct buf *out,
                struct err *err);

/* Runs SQLite's integrity check and checks the references between rows. For
 * example, the reference counts of object contents and of their chunks must be
 * right, and every part must belong to an object or upload. Calls @report for
 * each defect, and returns the number of defects. */
uint64_t meta_verify(struct meta *m,
                     void (*report)(void *arg, const char *what), void *arg);

/* Says whether the catalogue's disk has enough, little or no free space.
 * meta_room.h describes which writes are refused in each state. */
enum meta_room { META_ROOM, META_ROOM_LOW, META_ROOM_NONE };

#define META_COPYING_MAX 160

struct meta_stats {
    /* Says how full the catalogue's disk is. If the partitions report different
     * states, this is the worst of them. */
    enum meta_room room;
    struct err room_why; /* empty for META_ROOM */
    uint64_t applied_index;
    uint64_t term;
    bool leader;
    uint32_t leader_server; /* 0: not known */
    /* The time since this server last heard from a leader. With several
     * partitions, it is the longest such time. */
    uint64_t leaderless_ms;
    /* For how long this server has been without a vote because its copy was
     * empty or rolled back, or 0. With several partitions, it is the longest
     * such time. */
    uint64_t forgot_ms;
    /* How far this server has come with a copy of another's database, or
     * with a long part of its log, as a sentence; "" if it needs neither. */
    char copying[META_COPYING_MAX];
    /* A server that lacks log entries with erased data, or 0; and for how much
     * longer this server keeps them for it. */
    uint32_t awaited;
    uint64_t awaited_ms;
    uint64_t buckets, objects, uploads, garbage; /* rows */
    uint64_t commands;                           /* applied since start */
    uint64_t entries;                            /* log entries since start */
    uint64_t write_age_ms; /* since the last of them was stored; 0: none was */
    uint64_t log_bytes, database_bytes;
    /* Space in the database file that deleted rows have left unused. The value
     * may be out of date. */
    uint64_t database_free_bytes;
    /* True while free pages are being returned to the file system
     * (meta_shrink.h). */
    bool shrinking;
    bool checksums; /* every page of the database has one */
    /* The cluster time, or 0 if it is not yet set. It is the latest time that a
     * majority of the catalogue's servers have reached on their own clocks. */
    uint64_t clock_ms;
    /* The highest cluster time so far. It exceeds @clock_ms if the cluster time
     * has moved back, because the servers' clocks were set back or were reset
     * at boot. */
    uint64_t latest_ms;
    uint64_t waiting; /* proposals not yet in a log entry */
};
void meta_stats(struct meta *m, struct meta_stats *out);
/* Releases the database's free pages to the file system, now or as soon as the
 * disk has enough space to do so. The catalogue also releases them
 * automatically when many pages are free. If the catalogue has a leader, the
 * call first waits until this server has applied all earlier deletions. */
void meta_shrink(struct meta *m);
/* Returns the cluster time without waiting. */
uint64_t meta_clock_ms(struct meta *m);
/* Returns the highest cluster time so far. It does not wait. */
uint64_t meta_latest_ms(struct meta *m);

#endif
