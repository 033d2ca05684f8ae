#include "meta/tables/replication/meta_link.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/s3/key_scope.h"
#include "meta/meta_core.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/replication/meta_owed_erasure.h"

/* ---- remotes ---- */

static void remote_row(sqlite3_stmt *s, void *row)
{
    struct meta_remote *r = row;

    READ_ROW(s, TO(r->name), TO(r->url), TO(r->region), TO(r->access_key),
             TO_SIZED(r->secret, r->secret_len), TO(r->users),
             TO(r->created_ms), TO(r->ca));
}

static void remote_drop(void *row)
{
    struct meta_remote *r = row;

    free(r->name);
    free(r->url);
    free(r->region);
    free(r->access_key);
    free(r->secret);
    free(r->users);
    free(r->ca);
}

/* Reads the remote @name, or all if that is NULL. */
static int read_remotes(struct meta *m, const char *name,
                        struct meta_remote **out, size_t *count,
                        struct err *err)
{
    struct query q = meta_query(
        meta_first(m), err,
        SQL("SELECT name, url, region, access_key, secret, users, created,"
            " ca FROM remote LEFT JOIN remote_ca ON remote = name"
            " WHERE ?1 IS NULL OR name = ?1 ORDER BY name",
            NULL_UNLESS(name != NULL, STRING(name))));

    return QUERY_ROWS(q, remote_row, remote_drop, out, count);
}

int meta_remotes(struct meta *m, struct meta_remote **out, size_t *count,
                 struct err *err)
{
    return read_remotes(m, NULL, out, count, err);
}

void meta_remotes_free(struct meta_remote *list, size_t count)
{
    ROWS_FREE(list, count, remote_drop);
}

int meta_remote_get(struct meta *m, const char *name, struct meta_remote *out,
                    struct err *err)
{
    struct meta_remote *list = NULL;
    size_t count = 0;
    int rc = read_remotes(m, name, &list, &count, err);

    if (count > 0) {
        *out = list[0];
        list[0] = (struct meta_remote){.name = NULL};
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "there is no remote %s; create it with godwit remote add",
                     name);
    }
    meta_remotes_free(list, count);
    return rc;
}

void meta_remote_free(struct meta_remote *r)
{
    remote_drop(r);
    *r = (struct meta_remote){.name = NULL};
}

int meta_remote_marks(struct meta *m, const char *remote, const char *bucket,
                      uint64_t *out, size_t count, struct err *err)
{
    struct query q = meta_query(
        meta_first(m), err,
        SQL("SELECT marks FROM remote_marks WHERE remote = ?1 AND bucket = ?2",
            STRING(remote), STRING(bucket)));
    struct command_bytes b =
        query_next(&q) ? column_bytes(q.row, 0) : bytes_of("");

    for (size_t i = 0; i < count; i++) {
        out[i] = i < b.len / 8 ? load_u64(b.p + 8 * i) : 0;
    }
    return query_close(&q);
}

/* ---- links ---- */

static void link_row(sqlite3_stmt *s, void *row)
{
    struct meta_link *l = row;

    READ_ROW(s, TO(l->id), TO(l->bucket), TO(l->linked), TO(l->scans_locks));
}

static void link_drop(void *row)
{
    struct meta_link *l = row;

    for (unsigned i = 0; i < META_QUEUES; i++) {
        free(l->queues[i].reached);
        free(l->queues[i].trouble);
    }
}

void meta_links_free(struct meta_link *list, size_t count)
{
    ROWS_FREE(list, count, link_drop);
}

/* No index has the times of all changes, and reading every row would take too
 * long. So this takes the first change that can be sent, the first that is
 * parked, and the first that waits behind another of its key. */
static int read_oldest(struct meta_db *db, uint64_t id, uint64_t *oldest_ms,
                       struct err *err)
{
    static const uint64_t from[] = {0, META_OWED_PARKED, INT64_MAX};
    int rc = 0;

    *oldest_ms = 0;
    for (size_t i = 0; i < sizeof from / sizeof from[0] && rc == 0; i++) {
        uint64_t since_ms = 0;
        rc = sql_number(db, err, &since_ms,
                        SQL("SELECT since FROM owed WHERE bucket = ?1"
                            " AND next >= ?2 ORDER BY next, number LIMIT 1",
                            U64(id), U64(from[i])));
        if (i == 0 || (since_ms != 0 && since_ms < *oldest_ms)) {
            *oldest_ms = since_ms;
        }
    }
    return rc;
}

/* How old the oldest is, and what failed. */
static int read_ages(struct meta_db *db, uint64_t id, struct meta_queue *l,
                     struct err *err)
{
    struct query q;
    int rc = read_oldest(db, id, &l->oldest_ms, err);

    if (rc != 0) {
        return rc;
    }
    q = sql_open(
        db, err,
        SQL("SELECT count(*), min(since), max(trouble) FROM owed"
            " INDEXED BY owed_failed WHERE bucket = ?1 AND trouble <> ''",
            U64(id)));
    if (query_next(&q)) {
        uint64_t since = column_u64(q.row, 1);
        l->failed = column_u64(q.row, 0);
        l->trouble = meta_column_text(q.row, 2);
        if (l->failed > 0 && since < l->oldest_ms) {
            l->oldest_ms = since;
        }
    }
    return query_close(&q);
}

static int read_queue(struct meta_db *db, uint64_t id, struct meta_queue *l,
                      struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT walk, walked, owed, bytes, reached FROM link"
                     " WHERE bucket = ?1",
                     U64(id)));
    int rc = QUERY_ROW(q, NULL, TO(l->walk), TO(l->walked), TO(l->owed),
                       TO(l->bytes), TO(l->reached));

    return rc == 0 && l->owed > 0 ? read_ages(db, id, l, err) : rc;
}

int meta_links(struct meta *one, struct meta_link **out, size_t *count,
               struct err *err)
{
    struct meta_db *db;
    struct query q;
    int rc = meta_read_begin(one, &db, err);

    *out = NULL;
    *count = 0;
    if (rc != 0) {
        return rc;
    }
    q = sql_open(
        db, err,
        SQL("SELECT l.bucket, b.name, b.flags & ?1 <> 0,"
            " b.flags & ?2 = ?2 AND (s.done IS 0"
            " OR ifnull(s.policy, x'') <> ifnull(c.value, x''))"
            " FROM link l CROSS JOIN bucket b ON b.id = l.bucket"
            " LEFT JOIN rule_scan s ON s.bucket = b.id"
            " LEFT JOIN bucket_config c ON c.bucket = b.id AND c.kind = ?3"
            " ORDER BY b.name",
            U64(BUCKET_LINKED), U64(BUCKET_LINKED | BUCKET_LOCKED),
            U64(META_CONFIG_STORE_POLICY)));
    rc = QUERY_ROWS(q, link_row, link_drop, out, count);
    for (size_t i = 0; rc == 0 && i < *count; i++) {
        struct meta_link *l = &(*out)[i];
        for (unsigned n = 0; rc == 0 && n < META_QUEUES; n++) {
            rc = read_queue(db, META_QUEUE_ID(l->id, n), &l->queues[n], err);
        }
    }
    meta_read_end(one, db);
    if (rc != 0) {
        meta_links_free(*out, *count);
        *out = NULL;
        *count = 0;
    }
    return rc;
}

/* ---- what is owed ---- */

static void owed_row(sqlite3_stmt *s, void *row)
{
    struct meta_owed *o = row;
    uint64_t what;

    READ_ROW(s, TO(o->key), TO(o->version), TO(o->number), TO(what),
             TO(o->size_bytes), TO(o->since_ms), TO(o->fails));
    o->what = (uint8_t)what;
    o->modified_ms = what >> META_OWED_TIME_SHIFT & REPLICA_TIME_MAX;
    o->is_expired = (what & META_OWED_EXPIRED) != 0;
}

static void owed_drop(void *row)
{
    free(((struct meta_owed *)row)->key);
}

int meta_owed(struct meta *one, uint64_t id, uint64_t now_ms, size_t max,
              struct meta_owed **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT key, version, number, what, size, since, fails, next"
            " FROM owed o WHERE bucket = ?1 AND next <= ?2"
            /* 16 and 1 are META_OWED_ERASED and META_OWED_MARKER. */
            " AND NOT (what & 17 = 17 AND EXISTS (SELECT 1 FROM owed"
            " WHERE bucket = ?1 AND key = o.key AND what & 17 = 16))"
            " ORDER BY next, number LIMIT ?3",
            U64(id), U64(now_ms), U64(max)));

    return QUERY_ROWS(q, owed_row, owed_drop, out, count);
}

int meta_owed_parked(struct meta *one, uint64_t id, uint64_t parked, size_t max,
                     struct meta_owed **out, size_t *count, struct err *err)
{
    /* Two ranges, so that the rows between them are not read. */
    struct query q = meta_query(
        one, err,
        SQL("SELECT key, version, number, what, size, since, fails FROM owed"
            " INDEXED BY owed_by_next"
            " WHERE bucket = ?1 AND next >= 1 << 62 AND next < ?2 UNION ALL"
            " SELECT key, version, number, what, size, since, fails FROM owed"
            " INDEXED BY owed_by_next WHERE bucket = ?1 AND next > ?2"
            " AND next < 9223372036854775807 LIMIT ?3",
            U64(id), U64(parked), U64(max)));

    return QUERY_ROWS(q, owed_row, owed_drop, out, count);
}

static void failed_row(sqlite3_stmt *s, void *row)
{
    struct meta_failed *f = row;

    owed_row(s, &f->row);
    column_text(s, 7, f->trouble, sizeof f->trouble - 1);
}

static void failed_drop(void *row)
{
    owed_drop(&((struct meta_failed *)row)->row);
}

int meta_owed_failed(struct meta *one, uint64_t id, size_t max,
                     struct meta_failed **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT key, version, number, what, size, since, fails,"
            " trouble FROM owed INDEXED BY owed_failed"
            " WHERE bucket = ?1 AND trouble <> '' AND next < 1 << 62 LIMIT ?2",
            U64(id), U64(max)));

    return QUERY_ROWS(q, failed_row, failed_drop, out, count);
}

static enum meta_owed_state state_on(struct meta_db *db, const char *bucket,
                                     const char *key, uint64_t version,
                                     uint64_t *walked)
{
    enum meta_owed_state state = META_OWED_NOTHING;
    uint64_t id;
    int rc = meta_read_bucket(db, bucket, &id, NULL);

    if (rc != 0) {
        return rc == ERR_NO_BUCKET ? state : META_OWED_PENDING;
    }
    for (unsigned i = 0;
         i < META_QUEUES && rc == 0 && state != META_OWED_FAILED; i++) {
        struct query q = sql_open(
            db, NULL,
            SQL("SELECT trouble FROM owed"
                " WHERE bucket = ?1 AND key = ?2 AND version = ?3",
                U64(META_QUEUE_ID(id, i)), STRING_BLOB(key), U64(version)));
        if (query_next(&q)) {
            state = sqlite3_column_bytes(q.row, 0) > 0 ? META_OWED_FAILED
                                                       : META_OWED_PENDING;
        }
        rc = query_close(&q);
    }
    if (rc == 0) {
        rc = sql_number(
            db, NULL, walked,
            SQL("SELECT walk FROM link WHERE bucket = ?1 AND walked", U64(id)));
    }
    return rc == 0 ? state : META_OWED_PENDING;
}

enum meta_owed_state meta_owed_of(struct meta *m, const char *bucket,
                                  const char *key, uint64_t version,
                                  uint64_t *walked)
{
    enum meta_owed_state state = META_OWED_PENDING;
    struct meta_db *db;

    *walked = 0;
    m = meta_at_key(m, bucket, key);
    if (meta_readers_take(meta_readers_of(m), &db, NULL) == 0) {
        state = state_on(db, bucket, key, version, walked);
        meta_read_end(m, db);
    }
    return state;
}

/* Lowers *@since_ms to the time of the partition's oldest owed erasure. */
static int partition_owes_erasure(struct meta *one, const char *bucket,
                                  uint64_t *since_ms, struct err *err)
{
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_read_bucket(db, bucket, &id, err);
    for (unsigned i = 0; i < META_QUEUES && rc == 0; i++) {
        uint64_t after_ms = 0; /* 0 stands for no row */
        rc = sql_number(db, err, &after_ms,
                        SQL("SELECT since + 1 FROM owed WHERE bucket = ?1"
                            " AND what & 16 ORDER BY since LIMIT 1",
                            U64(META_QUEUE_ID(id, i))));
        if (after_ms != 0 && after_ms <= *since_ms) {
            *since_ms = after_ms - 1;
        }
    }
    meta_read_end(one, db);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

int meta_owed_erasure_since(struct meta *m, const char *bucket,
                            uint64_t *since_ms, struct err *err)
{
    uint64_t oldest_ms = META_OWES_NO_ERASURE;

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        int rc = partition_owes_erasure(meta_partition(m, i), bucket,
                                        &oldest_ms, err);
        if (rc != 0) {
            return rc;
        }
    }
    *since_ms = oldest_ms;
    return 0;
}

int meta_owes_erasure(struct meta *m, const char *bucket, bool *owes,
                      struct err *err)
{
    uint64_t since_ms = META_OWES_NO_ERASURE;
    int rc = meta_owed_erasure_since(m, bucket, &since_ms, err);

    *owes = since_ms != META_OWES_NO_ERASURE;
    return rc;
}

#define OWED_OF_KEY                                                     \
    " FROM bucket b CROSS JOIN owed o WHERE b.name = ?1 AND o.key = ?2" \
    " AND o.bucket IN (b.id, b.id + (1 << 62))"

int meta_owes_erasure_of(struct meta *m, const char *bucket, const char *key,
                         bool *owes, struct err *err)
{
    return query_has(
        meta_query(meta_at_key(m, bucket, key), err,
                   SQL("SELECT 1" OWED_OF_KEY " AND what & ?3", STRING(bucket),
                       STRING_BLOB(key), U64(META_OWED_ERASED))),
        owes);
}

/* An erased marker waits for @row itself (meta_owed). */
int meta_owes_beside(struct meta *m, const char *bucket,
                     const struct meta_owed *row, bool *owes, struct err *err)
{
    return query_has(
        meta_query(
            meta_at_key(m, bucket, row->key), err,
            SQL("SELECT 1" OWED_OF_KEY " AND version = ?3 AND number = ?4"
                " AND EXISTS (SELECT 1 FROM owed WHERE bucket = o.bucket"
                " AND key = ?2 AND version <> ?3 AND trouble = ''"
                " AND +next < ?5 AND what & ?6 <> ?6)",
                STRING(bucket), STRING_BLOB(row->key), U64(row->version),
                U64(row->number), U64(META_OWED_PARKED),
                U64(META_OWED_ERASED | META_OWED_MARKER))),
        owes);
}

static int partition_owes_versions(struct meta *one, const char *bucket,
                                   uint64_t time_ms, uint64_t walk, bool *owes,
                                   struct err *err)
{
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc == 0) {
        /* 1 and 8 are META_OWED_NEW and META_OWED_WALK. */
        rc = sql_has(
            db, err, owes,
            SQL("SELECT 1 FROM link WHERE bucket IN (?1, ?1 + (1 << 62))"
                " AND ?3 <> 0 AND (bucket = ?1 OR walk <> 0)"
                " AND (walk <> ?3 OR NOT walked) UNION ALL"
                " SELECT 1 FROM owed WHERE bucket IN (?1, ?1 + (1 << 62))"
                " AND version < 1 << 62"
                " AND what & 1 AND (since <= ?2 OR what & 8)",
                U64(id), U64(time_ms), U64(walk)));
        meta_read_end(one, db);
    }
    return rc;
}

int meta_owes_versions(struct meta *m, const char *bucket, uint64_t time_ms,
                       uint64_t walk, bool *owes, struct err *err)
{
    int rc = 0;

    *owes = false;
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0 && !*owes; i++) {
        rc = partition_owes_versions(meta_partition(m, i), bucket, time_ms,
                                     walk, owes, err);
    }
    return rc;
}

static bool may_select(sqlite3_stmt *row, const char *key)
{
    char *text = meta_column_text(row, 4);
    const struct key_scope keys = {text,
                                   column_u64(row, 3) == META_ERASE_PATTERN};
    bool may = key_scope_has(keys, key);

    free(text);
    return may;
}

/* It reads from the newest back, so a replica that did not wait costs a row. */
int meta_erasures_since(struct meta *m, const char *bucket, const char *key,
                        uint64_t time_ms, uint64_t **out, size_t *count,
                        struct err *err)
{
    struct query q =
        meta_query(meta_first(m), err,
                   SQL("SELECT id, created, bucket = ?1, selector, key"
                       " FROM erasure ORDER BY id DESC",
                       STRING(bucket)));

    *out = NULL;
    *count = 0;
    while (query_next(&q) && column_u64(q.row, 1) >= time_ms) {
        if (column_u64(q.row, 2) != 0 && may_select(q.row, key)) {
            *out = mem_realloc(*out, (*count + 1) * sizeof **out);
            (*out)[(*count)++] = column_u64(q.row, 0);
        }
    }
    return query_close(&q);
}

/* ---- replicas ---- */

int meta_retention_stamp(struct meta *m, const char *bucket, const char *key,
                         uint64_t version, uint64_t *out, struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc == 0) {
        struct query q =
            sql_open(db, err,
                     SQL("SELECT weakened FROM retention_stamp"
                         " WHERE bucket = ?1 AND key = ?2 AND version = ?3",
                         U64(id), U64(command_replica_key(key, strlen(key))),
                         U64(version)));
        *out = query_next(&q) ? column_u64(q.row, 0) : REPLICA_NEVER_WEAKENED;
        rc = query_close(&q);
        meta_read_end(one, db);
    }
    return rc;
}

int meta_replica_bypassed_here(struct meta *m, const char *bucket,
                               const char *key, const struct command_replica *r,
                               uint64_t *stamp, struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc == 0) {
        struct query q = sql_open(
            db, err,
            SQL("SELECT weakened FROM retention_stamp"
                " WHERE bucket = ?1 AND key = ?2 AND changed >= weakened"
                " AND version = (SELECT version FROM replica"
                " WHERE bucket = ?1 AND key = ?2 AND modified = ?3"
                " AND site = ?4 AND origin = ?5)",
                U64(id), U64(command_replica_key(key, strlen(key))),
                U64(r->modified_ms), U64(r->site), U64(r->origin)));
        *stamp = query_next(&q) ? column_u64(q.row, 0) : REPLICA_NEVER_WEAKENED;
        rc = query_close(&q);
        meta_read_end(one, db);
    }
    return rc;
}

/* Reads the row of the replica @r or, if @version is not NULL, that of the
 * version with this number and the time of @r. */
static int read_replica(struct meta *m, const char *bucket, const char *key,
                        const struct command_replica *r,
                        const uint64_t *version, struct meta_replica *out,
                        struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    uint64_t id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &id, err);

    if (rc == 0) {
        uint64_t hash = command_replica_key(key, strlen(key));
        struct query q =
            version != NULL
                ? lookup_replica_of(db, err, id, hash, r->modified_ms, *version)
                : lookup_replica(db, err, id, hash, r->modified_ms, r->site,
                                 r->origin);
        if (query_next(&q)) {
            *out = (struct meta_replica){
                column_u64(q.row, 0), column_u64(q.row, 1),
                column_u64(q.row, 3), column_u64(q.row, 4),
                column_u64(q.row, 2) == 0};
        }
        rc = query_close(&q);
        meta_read_end(one, db);
    }
    return rc;
}

int meta_replica_of(struct meta *m, const char *bucket, const char *key,
                    uint64_t version, uint64_t modified_ms,
                    struct meta_replica *out, struct err *err)
{
    const struct command_replica r = {.modified_ms = modified_ms};

    *out = (struct meta_replica){.origin = version};
    return read_replica(m, bucket, key, &r, &version, out, err);
}

int meta_replica_known(struct meta *m, const char *bucket, const char *key,
                       const struct command_replica *r, bool *known,
                       struct err *err)
{
    struct meta_replica row = {.site = 0};
    int rc = read_replica(m, bucket, key, r, NULL, &row, err);

    *known = !row.expected && (row.site != 0 || r->site == r->here);
    return rc;
}

int meta_share_names(struct meta *m, const char *bucket, uint64_t site,
                     struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = PROPOSE(meta_partition(m, i), err, BUCKET_SHARE,
                     .bucket = bytes_of(bucket), .site = site);
    }
    return rc;
}

void meta_on_owed(struct meta *m, void (*fn)(void *arg), void *arg)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *one = meta_partition(m, i);
        meta_watch_set(one, &one->on_owed, fn, arg);
    }
}
