/* Reads of single rows and short lists. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/command/command_decode.h"
#include "meta/command/partition.h"
#include "meta/db/meta_sql.h"
#include "meta/db/stored_lock.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/ledger_id.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/meta_bundle.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/objects/meta_lock.h"
#include "meta/tables/users/meta_user.h"

/* Steps to the row, or ends the query with the error @missing. */
static bool one_row(struct query *q, int missing)
{
    return query_expect(q, missing, "%s", err_text(missing));
}

/* *@versioned: it keeps versions, or did. */
static int read_bucket(struct meta_db *db, const char *bucket, uint64_t *id,
                       bool *versioned, struct err *err)
{
    struct meta_db_bucket *last = &db->bucket;

    if (last->name[0] == '\0' || strcmp(last->name, bucket) != 0) {
        struct query q = lookup_bucket(db, err, bucket, strlen(bucket));
        last->name[0] = '\0';
        if (one_row(&q, ERR_NO_BUCKET)) {
            snprintf(last->name, sizeof last->name, "%s", bucket);
            last->id = column_u64(q.row, 0);
            last->flags = column_u64(q.row, 1);
        }
        if (query_close(&q) != 0) {
            return q.status;
        }
    }
    *id = last->id;
    *versioned = (last->flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0;
    return 0;
}

int meta_read_bucket(struct meta_db *db, const char *bucket, uint64_t *id,
                     struct err *err)
{
    bool versioned;

    return read_bucket(db, bucket, id, &versioned, err);
}

/* ---- buckets ---- */

static void bucket_row(sqlite3_stmt *s, void *row)
{
    struct meta_bucket *out = row;

    READ_ROW(s, TO(out->name), TO(out->owner), TO(out->created_ms));
}

static void bucket_drop(void *row)
{
    meta_bucket_free(row);
}

int meta_config_append(struct meta_db *db, uint64_t bucket, unsigned kind,
                       struct buf *out, struct err *err)
{
    struct query q = lookup_config(db, err, bucket, kind);

    if (query_next(&q)) {
        column_append(q.row, 0, out);
    }
    return query_close(&q);
}

static int bucket_configs(struct meta_db *db, uint64_t id,
                          struct meta_bucket *out, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT kind, value FROM bucket_config WHERE bucket = ?1"
            " AND kind >= ?2 AND kind <= ?3",
            U64(id), U64(META_CONFIG_VERSIONING), U64(META_CONFIG_END - 1)));

    while (query_next(&q)) {
        struct meta_config *c = &out->config[column_u64(q.row, 0)];
        c->value = (uint8_t *)meta_column_text(q.row, 1);
        c->len = (size_t)sqlite3_column_bytes(q.row, 1);
    }
    return query_close(&q);
}

static int get_bucket(struct meta *m, bool local, const char *bucket,
                      struct meta_bucket *out, struct err *err)
{
    struct query q = meta_query_as(
        m, local, err,
        SQL("SELECT name, owner, created, id, due FROM bucket WHERE name = ?1",
            STRING(bucket)));

    *out = (struct meta_bucket){0};
    if (one_row(&q, ERR_NO_BUCKET)) {
        bucket_row(q.row, out);
        out->due = column_u64(q.row, 4);
        q.status = bucket_configs(q.db, column_u64(q.row, 3), out, err);
    }
    if (query_close(&q) != 0) {
        meta_bucket_free(out);
    }
    return q.status;
}

int meta_bucket_get(struct meta *m, const char *bucket, struct meta_bucket *out,
                    struct err *err)
{
    return get_bucket(m, !READ_LOCAL, bucket, out, err);
}

int meta_bucket_local(struct meta *m, const char *bucket,
                      struct meta_bucket *out, struct err *err)
{
    return get_bucket(m, READ_LOCAL, bucket, out, err);
}

void meta_bucket_free(struct meta_bucket *b)
{
    free(b->owner);
    for (int i = 0; i < META_CONFIG_END; i++) {
        free(b->config[i].value);
    }
    memset(b, 0, sizeof *b);
}

int meta_buckets(struct meta *m, const char *after, size_t max,
                 struct meta_bucket **out, size_t *count, struct err *err)
{
    struct query q =
        meta_query(m, err,
                   SQL("SELECT name, owner, created FROM bucket WHERE name > ?1"
                       " ORDER BY name LIMIT ?2",
                       STRING(after != NULL ? after : ""), U64(max)));

    return QUERY_ROWS(q, bucket_row, bucket_drop, out, count);
}

int meta_buckets_told(struct meta *m, const char *after, size_t max,
                      struct meta_bucket **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT name, owner, created FROM bucket WHERE name > ?1"
            " AND id IN (SELECT bucket FROM bucket_config"
            " WHERE kind IN (13, 14, 16, 19)) ORDER BY name LIMIT ?2",
            STRING(after != NULL ? after : ""), U64(max)));

    return QUERY_ROWS(q, bucket_row, bucket_drop, out, count);
}

/* ---- objects ---- */

static int object_content(struct meta_db *db, bool with_content,
                          struct meta_object *o, struct err *err)
{
    struct query q = lookup_body(db, err, o->body);

    if (!one_row(&q, ERR_CORRUPT)) {
        return err_wrap(err, query_close(&q), "body %llu",
                        (unsigned long long)o->body);
    }
    o->parts = (uint32_t)sqlite3_column_int(q.row, 1);
    if (with_content) {
        size_t len;
        switch (sqlite3_column_int(q.row, 0)) {
            case COMMAND_INLINE:
                o->inline_bytes = meta_column_bytes(q.row, 2, &len);
                break;
            case COMMAND_MANIFEST:
                o->manifest = meta_column_bytes(q.row, 2, &o->manifest_len);
                break;
            default:
                break;
        }
    }
    return query_close(&q);
}

static uint64_t name_of_row(sqlite3_stmt *s)
{
    return version_name_in_row(column_u64(s, VERSION_COLUMN_FLAGS),
                               column_u64(s, VERSION_COLUMN_SEQ),
                               column_u64(s, VERSION_COLUMN_NAME));
}

static void object_row(sqlite3_stmt *s, bool versioned, struct meta_object *o)
{
    uint64_t flags = column_u64(s, VERSION_COLUMN_FLAGS);

    o->size_bytes = column_u64(s, VERSION_COLUMN_SIZE);
    column_text(s, VERSION_COLUMN_ETAG, o->etag, META_ETAG_MAX);
    o->modified_ms = column_u64(s, VERSION_COLUMN_MODIFIED);
    o->body = column_u64(s, VERSION_COLUMN_BODY);
    o->attrs = meta_column_bytes(s, VERSION_COLUMN_ATTRS, &o->attrs_len);
    o->is_marker = (flags & VERSION_IS_MARKER) != 0;
    o->is_replica = (flags & VERSION_IS_REPLICA) != 0;
    o->hold_said = (flags & VERSION_HOLD_SAID) != 0;
    o->own_lock =
        stored_lock_of_row(flags, (unsigned)column_u64(s, VERSION_COLUMN_LOCK),
                           column_u64(s, VERSION_COLUMN_RETAIN));
    o->tags = meta_column_bytes(s, VERSION_COLUMN_TAGS, &o->tags_len);
    o->is_moved = (flags & VERSION_IS_MOVED) != 0;
    o->is_unsent = (flags & VERSION_IS_UNSENT) != 0;
    o->is_lacking = (flags & VERSION_IS_LACKING) != 0;
    o->is_weakened = (flags & VERSION_IS_WEAKENED) != 0;
    o->number =
        version_name_in_row(flags, column_u64(s, VERSION_COLUMN_SEQ), 0);
    o->version = versioned ? name_of_row(s) : META_VERSION_CURRENT;
    if (version_name_is_hashed(o->version)) {
        column_text(s, VERSION_COLUMN_ID, o->id, META_VERSION_ID_MAX);
    }
}

/* Is the row of the statement the one that @which names? */
static bool row_is(sqlite3_stmt *s, uint64_t which)
{
    return which == META_VERSION_CURRENT || which == name_of_row(s) ||
           which == (column_u64(s, VERSION_COLUMN_SEQ) | META_VERSION_NUMBER);
}

/* Looks for the version among one kind of rows. Returns like find_version. */
static bool try_row(struct meta_db *db, enum version_lookup lookup,
                    uint64_t bucket, const char *key, uint64_t which,
                    struct query *q, struct err *err)
{
    *q = lookup_version(db, err, lookup, bucket, key, strlen(key),
                        which & ~META_VERSION_NUMBER);
    if (query_next(q) && row_is(q->row, which)) {
        return true;
    }
    query_close(q);
    return false;
}

/* Returns true and leaves @q open at the version's row. Otherwise @q is closed,
 * and its status tells a failure from a missing version. */
static bool find_version(struct meta_db *db, uint64_t bucket, const char *key,
                         uint64_t which, bool versioned, struct query *q,
                         struct err *err)
{
    static const enum version_lookup others[] = {LOOKUP_NEWEST, LOOKUP_NULL,
                                                 LOOKUP_NUMBER};
    bool found = try_row(db, LOOKUP_CURRENT, bucket, key, which, q, err);

    if (!found && q->status == 0 && versioned) {
        found = try_row(db, others[which < 2 ? which : 2], bucket, key, which,
                        q, err);
    }
    if (!found && q->status == 0 && versioned && which > META_VERSION_NULL) {
        found = try_row(db, LOOKUP_NAME, bucket, key, which, q, err);
    }
    return found;
}

/* Only a lock keeps an erased version, so other buckets pay nothing. */
int meta_read_erased(struct meta_db *db, const char *key, uint64_t version,
                     uint64_t modified_ms, bool *out, struct err *err)
{
    struct ledger_id id, first, last;
    struct query q;

    CHECK(db->bucket.name[0] != '\0');
    *out = false;
    if ((db->bucket.flags & BUCKET_LOCKED) == 0) {
        return 0;
    }
    id = ledger_id_of_returned(ledger_id_of_version(
        bytes_of(db->bucket.name), bytes_of(key), version, modified_ms));
    first = ledger_id_with_tail(id, 0);
    last = ledger_id_with_tail(id, 0xff);
    q = sql_open(
        db, err,
        SQL("SELECT 1 FROM ledger WHERE id BETWEEN ?1 AND ?2"
            " AND (id = ?3 OR NOT EXISTS"
            " (SELECT 1 FROM erasure WHERE erasure.id = ledger.request"
            " AND state = ?4))",
            BLOB_OF(first.bytes, sizeof first.bytes),
            BLOB_OF(last.bytes, sizeof last.bytes),
            BLOB_OF(id.bytes, sizeof id.bytes), U64(META_ERASE_CANCELLED)));
    *out = query_next(&q);
    return query_close(&q);
}

static int get_version(struct meta *m, bool local, const char *bucket,
                       const char *key, uint64_t which, bool with_content,
                       struct meta_object *out, struct err *err)
{
    int missing = which == META_VERSION_CURRENT ? ERR_NO_KEY : ERR_NO_VERSION;
    struct meta_object o = {0};
    bool versioned = false;
    struct meta_db *db;
    struct query q;
    uint64_t id;
    int rc;

    m = meta_at_key(m, bucket, key);
    rc = meta_read_begin_as(m, local, &db, err);
    if (rc != 0) {
        return rc;
    }
    rc = read_bucket(db, bucket, &id, &versioned, err);
    if (rc == 0 && find_version(db, id, key, which, versioned, &q, err)) {
        uint64_t flags = column_u64(q.row, VERSION_COLUMN_FLAGS);
        object_row(q.row, versioned, &o);
        query_close(&q);
        rc = meta_lock_read(db, key, flags, &o, err);
        if (rc == 0) {
            rc = meta_read_erased(db, key, o.version, o.modified_ms,
                                  &o.is_erased, err);
        }
        if (rc == 0 && !o.is_marker) {
            rc = object_content(db, with_content, &o, err);
        }
    } else if (rc == 0) {
        rc = q.status != 0 ? q.status
                           : err_set(err, missing, "%s", err_text(missing));
    }
    meta_read_end(m, db);
    if (rc != 0) {
        meta_object_free(&o);
        return rc;
    }
    *out = o;
    return 0;
}

/* Leaves nothing of an erased version but its name and its lock. Returns @rc,
 * the result of reading @o. */
static int hide_erased(int rc, struct meta_object *o)
{
    if (rc == 0 && o->is_erased) {
        free(o->attrs);
        free(o->tags);
        free(o->inline_bytes);
        free(o->manifest);
        o->attrs = o->tags = o->inline_bytes = o->manifest = nullptr;
        o->size_bytes = o->attrs_len = o->tags_len = o->manifest_len = 0;
        o->parts = 0;
        memset(o->etag, 0, sizeof o->etag);
    }
    return rc;
}

int meta_version_get_whole(struct meta *m, const char *bucket, const char *key,
                           uint64_t which, bool with_content,
                           struct meta_object *out, struct err *err)
{
    return get_version(m, !READ_LOCAL, bucket, key, which, with_content, out,
                       err);
}

int meta_listed_get_whole(struct meta *m, const char *bucket,
                          const struct meta_list_entry *e, bool with_content,
                          struct meta_object *out, struct err *err)
{
    return get_version(m, READ_LOCAL, bucket, e->name, e->version, with_content,
                       out, err);
}

int meta_version_get(struct meta *m, const char *bucket, const char *key,
                     uint64_t which, bool with_content, struct meta_object *out,
                     struct err *err)
{
    return hide_erased(
        meta_version_get_whole(m, bucket, key, which, with_content, out, err),
        out);
}

int meta_listed_get(struct meta *m, const char *bucket,
                    const struct meta_list_entry *e, bool with_content,
                    struct meta_object *out, struct err *err)
{
    return hide_erased(
        meta_listed_get_whole(m, bucket, e, with_content, out, err), out);
}

int meta_object_get(struct meta *m, const char *bucket, const char *key,
                    bool with_content, struct meta_object *out, struct err *err)
{
    struct meta_object o;
    int rc = meta_version_get(m, bucket, key, META_VERSION_CURRENT,
                              with_content, &o, err);

    if (rc == 0 && o.is_marker) {
        meta_object_free(&o);
        return err_set(err, ERR_NO_KEY, "%s", err_text(ERR_NO_KEY));
    }
    if (rc == 0 && o.is_erased && with_content) {
        meta_object_free(&o);
        return err_set(err, ERR_NOT_FOUND, "the object was erased");
    }
    if (rc == 0) {
        *out = o;
    }
    return rc;
}

void meta_object_free(struct meta_object *o)
{
    free(o->attrs);
    free(o->inline_bytes);
    free(o->manifest);
    free(o->tags);
    memset(o, 0, sizeof *o);
}

/* ---- parts ---- */

#define PART_HEAD "SELECT number, offset, size, modified, etag, checksum"
#define PARTS_AFTER \
    " FROM part WHERE body = ?1 AND number > ?2 ORDER BY number LIMIT ?3"

/* Reads PART_HEAD, and the kind and the content if they follow. */
static void part_row(sqlite3_stmt *s, void *row)
{
    struct meta_part *p = row;
    size_t len;

    READ_ROW(s, TO(p->number), TO(p->offset), TO(p->size_bytes),
             TO(p->modified_ms), TO(p->etag), TO_UNLESS_NULL(p->check));
    if (sqlite3_column_count(s) == 6) {
        return;
    }
    switch (sqlite3_column_int(s, 6)) {
        case COMMAND_INLINE:
            p->inline_bytes = meta_column_bytes(s, 7, &len);
            break;
        case COMMAND_MANIFEST:
            p->manifest = meta_column_bytes(s, 7, &p->manifest_len);
            break;
        default:
            break;
    }
}

static void part_drop(void *row)
{
    meta_part_free(row);
}

#define PART_NUMBERED(body, number)                                            \
    SQL(PART_HEAD ", kind, content FROM part WHERE body = ?1 AND number = ?2", \
        U64(body), U64(number))

static int part_read(struct query q, struct meta_part *out)
{
    if (one_row(&q, ERR_NOT_FOUND)) {
        memset(out, 0, sizeof *out);
        part_row(q.row, out);
    }
    return query_close(&q);
}

/* Numbers and offsets rise together, so the part is found by halving: no index
 * over offsets is kept. */
static int part_find(struct meta_db *db, uint64_t body, uint64_t offset,
                     uint32_t *number, struct err *err)
{
    struct query q = sql_open(
        db, err, SQL("SELECT parts FROM body WHERE id = ?1", U64(body)));
    uint32_t low = 1;
    uint32_t high =
        one_row(&q, ERR_NOT_FOUND) ? (uint32_t)column_u64(q.row, 0) : 0;

    if (query_close(&q) != 0) {
        return q.status;
    }
    /* The answer, if any, is in low..high: the first that ends after it. */
    while (low <= high) {
        uint32_t mid = low + (high - low) / 2;
        uint64_t end;
        q = sql_open(db, err,
                     SQL("SELECT offset + size FROM part"
                         " WHERE body = ?1 AND number = ?2",
                         U64(body), U64(mid)));
        end = one_row(&q, ERR_CORRUPT) ? column_u64(q.row, 0) : 0;
        if (query_close(&q) != 0) {
            return err_wrap(err, q.status, "body %llu: part %u",
                            (unsigned long long)body, mid);
        }
        if (end > offset) {
            high = mid - 1;
            *number = mid;
        } else {
            low = mid + 1;
        }
    }
    if (*number == 0) {
        return err_set(err, ERR_RANGE, "offset %llu is past the last part",
                       (unsigned long long)offset);
    }
    return 0;
}

int meta_part_at(struct meta *m, uint64_t body, uint64_t offset,
                 struct meta_part *out, struct err *err)
{
    struct meta_db *db;
    uint32_t number = 0;
    int rc;

    m = meta_at_id(m, body);
    rc = meta_readers_take(meta_readers_of(m), &db, err);
    if (rc != 0) {
        return rc;
    }
    rc = part_find(db, body, offset, &number, err);
    if (rc == 0) {
        rc = part_read(sql_open(db, err, PART_NUMBERED(body, number)), out);
    }
    meta_read_end(m, db);
    return rc;
}

int meta_body_names(struct meta *m, uint64_t body, uint64_t *count,
                    struct err *err)
{
    return query_number(
        meta_query(meta_at_id(m, body), err,
                   SQL("SELECT refs FROM body WHERE id = ?1", U64(body))),
        count);
}

int meta_part_get(struct meta *m, uint64_t body, uint32_t number,
                  struct meta_part *out, struct err *err)
{
    return part_read(
        meta_query(meta_at_id(m, body), err, PART_NUMBERED(body, number)), out);
}

void meta_part_free(struct meta_part *p)
{
    free(p->check);
    free(p->inline_bytes);
    free(p->manifest);
    memset(p, 0, sizeof *p);
}

/* ---- uploads ---- */

#define UPLOADS                                      \
    "SELECT u.id, b.name, u.key, u.created, u.attrs" \
    " FROM upload u JOIN bucket b ON b.id = u.bucket"

static void upload_row(sqlite3_stmt *s, void *row)
{
    struct meta_upload *u = row;

    READ_ROW(s, TO(u->id), TO(u->bucket), TO(u->key), TO(u->created_ms),
             TO_SIZED(u->attrs, u->attrs_len));
}

static void upload_drop(void *row)
{
    meta_upload_free(row);
}

int meta_upload_get(struct meta *m, const char *bucket, const char *key,
                    const uint8_t id[META_UPLOAD_ID], struct meta_upload *out,
                    struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_upload u = {0};
    struct meta_db *db;
    uint64_t bucket_id;
    int rc = meta_read_begin_in(one, false, bucket, &db, &bucket_id, err);

    if (rc == 0) {
        struct query q = sql_open(
            db, err,
            SQL(UPLOADS " WHERE u.id = ?1", BLOB_OF(id, META_UPLOAD_ID)));
        if (one_row(&q, ERR_NO_UPLOAD)) {
            upload_row(q.row, &u);
        }
        rc = query_close(&q);
        meta_read_end(one, db);
    }
    if (rc == 0 && (strcmp(u.bucket, bucket) != 0 || strcmp(u.key, key) != 0)) {
        rc = err_set(err, ERR_NO_UPLOAD, "%s", err_text(ERR_NO_UPLOAD));
    }
    if (rc != 0) {
        meta_upload_free(&u);
        return rc;
    }
    *out = u;
    return 0;
}

void meta_upload_free(struct meta_upload *u)
{
    free(u->key);
    free(u->attrs);
    memset(u, 0, sizeof *u);
}

static int upload_body(struct meta_db *db, const uint8_t *id, uint64_t *body,
                       struct err *err)
{
    struct query q = sql_open(db, err,
                              SQL("SELECT body FROM upload WHERE id = ?1",
                                  BLOB_OF(id, META_UPLOAD_ID)));

    *body = one_row(&q, ERR_NO_UPLOAD) ? column_u64(q.row, 0) : 0;
    return query_close(&q);
}

int meta_upload_parts(struct meta *m, const uint8_t id[META_UPLOAD_ID],
                      uint32_t after, size_t max, bool with_content,
                      struct meta_part **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    uint64_t body;
    int rc;

    m = meta_at_upload(m, id);
    rc = meta_read_begin(m, &db, err);
    if (rc != 0) {
        return rc;
    }
    rc = upload_body(db, id, &body, err);
    if (rc == 0) {
        struct query q = sql_open(
            db, err,
            with_content
                ? SQL(PART_HEAD ", kind, content" PARTS_AFTER, U64(body),
                      U64(after), U64(max))
                : SQL(PART_HEAD PARTS_AFTER, U64(body), U64(after), U64(max)));
        rc = QUERY_ROWS(q, part_row, part_drop, out, count);
    }
    meta_read_end(m, db);
    return rc;
}

int meta_uploads_older(struct meta *m, uint64_t before_ms, size_t max,
                       struct meta_upload **out, size_t *count, struct err *err)
{
    int rc = 0;

    *out = NULL;
    *count = 0;
    for (unsigned i = 0; i < meta_partitions(m) && *count < max && rc == 0;
         i++) {
        struct query q =
            meta_query(meta_partition(m, i), err,
                       SQL(UPLOADS " WHERE u.created < ?1"
                                   " ORDER BY u.created, u.id LIMIT ?2",
                           U64(before_ms), U64(max - *count)));

        rc = QUERY_MORE_ROWS(q, upload_row, upload_drop, out, count);
    }
    return rc;
}

/* ---- garbage, runs, layout ---- */

int meta_garbage_append(struct query q, const struct meta *one,
                        struct meta_garbage **list, size_t *count)
{
    while (query_next(&q)) {
        struct meta_garbage g = {
            .id = partition_mark(column_u64(q.row, 0),
                                 meta_partition_number(one))};
        g.manifest = meta_column_bytes(q.row, 1, &g.manifest_len);
        *list = mem_realloc(*list, (*count + 1) * sizeof g);
        (*list)[(*count)++] = g;
    }
    if (query_close(&q) != 0) {
        while (*count > 0) {
            meta_garbage_free(&(*list)[--*count]);
        }
        free(*list);
        *list = NULL;
    }
    return q.status;
}

static int list_garbage(struct meta *m, bool kept, uint64_t before_ms,
                        size_t max, struct meta_garbage **out, size_t *count,
                        struct err *err)
{
    int rc = 0;

    *out = NULL;
    *count = 0;
    for (unsigned i = 0; i < meta_partitions(m) && *count < max && rc == 0;
         i++) {
        const struct sql_value before = U64(before_ms),
                               left = U64(max - *count);
        struct meta *one = meta_partition(m, i);
        struct query q = meta_query(
            one, err,
            kept ? SQL("SELECT id, manifest FROM garbage"
                       " WHERE since >= " META_SQL_KEPT
                       " AND since < " META_SQL_KEPT
                       " + ?1 ORDER BY since, id LIMIT ?2",
                       before, left)
                 : SQL("SELECT id, manifest FROM garbage WHERE since < ?1"
                       " ORDER BY since, id LIMIT ?2",
                       before, left));
        rc = meta_garbage_append(q, one, out, count);
    }
    return rc;
}

int meta_garbage_list(struct meta *m, uint64_t before_ms, size_t max,
                      struct meta_garbage **out, size_t *count, struct err *err)
{
    return list_garbage(m, false, before_ms, max, out, count, err);
}

int meta_kept_list(struct meta *m, uint64_t before_ms, size_t max,
                   struct meta_garbage **out, size_t *count, struct err *err)
{
    return list_garbage(m, true, before_ms, max, out, count, err);
}

int meta_garbage_oldest(struct meta *m, uint64_t *since_ms, struct err *err)
{
    int rc = 0;

    *since_ms = 0;
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        uint64_t oldest_ms = 0;

        rc = query_number(
            meta_query(
                meta_partition(m, i), err,
                SQL("SELECT since FROM garbage WHERE since > 0"
                    " AND since < " META_SQL_KEPT " ORDER BY since LIMIT 1")),
            &oldest_ms);
        if (oldest_ms != 0 && (*since_ms == 0 || oldest_ms < *since_ms)) {
            *since_ms = oldest_ms;
        }
    }
    return rc;
}

void meta_garbage_free(struct meta_garbage *g)
{
    free(g->manifest);
    memset(g, 0, sizeof *g);
}

int meta_layout(struct meta *m, uint32_t *epoch, struct buf *out,
                struct err *err)
{
    struct meta_db *db;
    struct query q;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    q = lookup_layout(db, err);
    if (one_row(&q, ERR_NOT_FOUND)) {
        *epoch = (uint32_t)column_u64(q.row, 0);
        column_append(q.row, 1, out);
    }
    rc = query_close(&q);
    meta_read_end(m, db);
    return rc;
}
