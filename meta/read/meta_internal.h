/* meta_internal.h: what the files of meta.h share.
 *
 * Threads: struct meta is written by meta.c; the reading files use the pool of
 * readers alone.
 */
#ifndef GODWIT_META_META_INTERNAL_H
#define GODWIT_META_META_INTERNAL_H

#include "meta/db/lookup.h"
#include "meta/meta.h"

/* Of a lane (base/threads/lane.h): more in parallel only waits for the same
 * cores and disk. */
#define META_READERS_MAX 8

struct meta_readers;

/* The partition that has what is no object, a key, or an id (partition.h);
 * which is @m where there is one. */
struct meta *meta_first(struct meta *m);
unsigned meta_partition_number(const struct meta *m); /* of one */
struct meta *meta_at_key(struct meta *m, const char *bucket, const char *key);
struct meta *meta_at_id(struct meta *m, uint64_t id);
struct meta *meta_at_upload(struct meta *m, const uint8_t id[META_UPLOAD_ID]);

struct meta_readers *meta_readers_new(const char *db_path); /* copies */
void meta_readers_free(struct meta_readers *r); /* all must be back */
struct meta_readers *meta_readers_of(struct meta *m);

/* Of the first partition: a connection in a read transaction: one snapshot of
 * the database, which sees all that was acknowledged before. Waits when all are
 * out. Give it back with meta_read_end on every path; NULL is nothing. */
int meta_read_begin(struct meta *m, struct meta_db **out, struct err *err);
void meta_read_end(struct meta *m, struct meta_db *db);

/* With @local, it reads what this server has applied, without asking whether
 * that is all that was acknowledged. */
#define READ_LOCAL true
int meta_read_begin_as(struct meta *m, bool local, struct meta_db **out,
                       struct err *err);

/* Begins a read of @bucket, and gets its id. After a failure, which may be
 * ERR_NO_BUCKET, there is no connection to give back. */
int meta_read_begin_in(struct meta *m, bool local, const char *bucket,
                       struct meta_db **out, uint64_t *id, struct err *err);

/* A read of one query. query_close gives the connection back, and also reports
 * a failure to get one. */
struct query meta_query(struct meta *m, struct err *err, struct sql sql);
struct query meta_query_as(struct meta *m, bool local, struct err *err,
                           struct sql sql);

/* Adds up the number that @sql returns in each partition. */
int meta_sum(struct meta *m, bool local, struct err *err, uint64_t *out,
             struct sql sql);

/* From now on a connection that is given back keeps its snapshot, and the next
 * read uses it again, unless meta_readers_changing was called since it began:
 * beginning and ending a read costs four system calls and two locks. */
void meta_readers_keep(struct meta_readers *r);
/* Call it with true before each COMMIT, and with false afterwards. */
void meta_readers_changing(struct meta_readers *r, bool changing);
/* Let go of snapshots that idle connections keep; before a checkpoint, which
 * they would hold back. NULL is nothing. */
void meta_readers_release(struct meta_readers *r);

#define META_STALLED_TEXT "this server's copy of the catalogue is damaged"
/* While @refused is set, no connection is given out (meta_repair.h). */
void meta_readers_refuse(struct meta_readers *r, bool refused);

/* Was meta_leave called? */
bool meta_readers_ended(struct meta_readers *r);

/* Close all connections, waiting for those that are out, and let none be made
 * until resume: the file is to be replaced. False, and all is as before, when
 * some are not back in time. */
bool meta_readers_pause(struct meta_readers *r, uint64_t timeout_ms);
void meta_readers_resume(struct meta_readers *r);

/* As above on a pool without a struct meta, for tests. */
int meta_readers_take(struct meta_readers *r, struct meta_db **out,
                      struct err *err);
void meta_readers_give(struct meta_readers *r, struct meta_db *db);

/* Name, created and policy: a struct meta_user. */
void meta_user_row(sqlite3_stmt *s, void *row);
void meta_user_drop(void *row);
/* Fills a struct meta_master_key from a row of its table. */
void meta_master_key_row(sqlite3_stmt *s, void *row);
/* Adds the rows of @q, id and manifest, of the partition @one to the array.
 * After a failure the array is NULL and empty. */
int meta_garbage_append(struct query q, const struct meta *one,
                        struct meta_garbage **list, size_t *count);

/* ERR_NO_BUCKET. */
int meta_read_bucket(struct meta_db *db, const char *bucket, uint64_t *id,
                     struct err *err);
/* Sets *@out to whether a version is returned (ledger_id.h). It belongs to the
 * bucket that meta_read_bucket has read last. */
int meta_read_erased(struct meta_db *db, const char *key, uint64_t version,
                     uint64_t modified_ms, bool *out, struct err *err);
/* Leaves only the name in @e if its @version is returned. */
int meta_list_hide_erased(struct meta_db *db, uint64_t version,
                          struct meta_list_entry *e, struct err *err);

/* Appends a setting or a record of the bucket, if it has one. */
int meta_config_append(struct meta_db *db, uint64_t bucket, unsigned kind,
                       struct buf *out, struct err *err);

/* The current versions from the bytes @from on: key, size, modified, etag,
 * attrs, seq, flags, tags, name, id. */
struct query meta_versions_from(struct meta_db *db, struct err *err,
                                uint64_t bucket, const void *from, size_t len);

/* The lists of meta_list.c on one connection. */
int meta_list_objects_on(struct meta_db *db, const struct meta_list_query *q,
                         struct meta_list *out, struct err *err);
int meta_list_uploads_on(struct meta_db *db, const struct meta_list_query *q,
                         struct meta_list *out, struct err *err);

int meta_list_versions_on(struct meta_db *db, const struct meta_list_query *q,
                          struct meta_list *out, struct err *err);

/* ---- meta_merge.c ---- */

typedef int (*meta_list_on)(struct meta_db *db, const struct meta_list_query *q,
                            struct meta_list *out, struct err *err);
/* The list of all partitions: each is read as far as the page goes there. */
int meta_list_all(struct meta *m, const struct meta_list_query *q,
                  meta_list_on list, struct meta_list *out, struct err *err);

/* Bytes of the common prefix that @name belongs to; 0 when to none. */
size_t meta_common_prefix(const struct meta_list_query *q, const uint8_t *name,
                          size_t len);

/* Where a listing goes on. It has room for any key, and for the byte that makes
 * "the next key". */
struct list_position {
    uint8_t key[META_KEY_MAX + 1];
    size_t len;
    bool end; /* nothing can come */
};
void list_position_set(struct list_position *at, const void *p, size_t len);
/* Goes to the least key above the position, which is that with a zero byte. */
void list_position_step(struct list_position *at);
/* Goes behind all keys that begin with the @len bytes at @p. */
void list_position_skip(struct list_position *at, const void *p, size_t len);
/* Closes @rows, whose @key does not match @pattern, and goes to the least key
 * after it that may. The query may have bound the position. */
void list_position_seek(struct list_position *at, const char *pattern,
                        const void *key, size_t len, struct query *rows);
/* Returns true if @pattern is set, and does not match @key. */
bool list_pattern_misses(const char *pattern, const void *key, size_t len);
/* Goes to the prefix, or behind @q->after if that is further. An entry is after
 * it when its name is: a common prefix that it begins with is not. Returns true
 * if @q->after could be a key of the listing. */
bool list_position_start(struct list_position *at,
                         const struct meta_list_query *q);

/* The defects of one database, as meta_verify. */
uint64_t meta_verify_on(struct meta_db *db,
                        void (*report)(void *arg, const char *what), void *arg);

/* Does the audit log chain from where it begins to where its state says that it
 * ends? ERR_CORRUPT. The signatures are not looked at. */
int meta_audit_check_on(struct meta_db *db, struct err *err);

#endif
