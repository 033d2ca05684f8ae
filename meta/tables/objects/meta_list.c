/* Listings: a walk over keys in byte order that seeks past what it may skip.
 *
 * With a delimiter, all keys that share prefix + name + delimiter are one
 * entry; after it the walk seeks to the first key that can come after all of
 * them. So a page costs its entries, not the keys below them.
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/s3/key_scope.h"
#include "meta/read/meta_internal.h"

/* Opens the rows of a bucket from the bytes @from on. */
typedef struct query seek_fn(struct meta_db *db, struct err *err,
                             uint64_t bucket, const void *from, size_t len);

struct walk {
    struct meta_db *db;
    const struct meta_list_query *q;
    uint64_t bucket;
    size_t prefix_len;
    seek_fn *seek;
    struct query rows; /* if it is closed: seek to position first */
    struct list_position position;
    bool after_is_key; /* as list_position_start says */
    /* Columns of the current row. */
    const uint8_t *key;
    size_t key_len;
};

void list_position_set(struct list_position *at, const void *p, size_t len)
{
    at->len = len < sizeof at->key ? len : sizeof at->key;
    memcpy(at->key, p, at->len);
}

void list_position_step(struct list_position *at)
{
    if (at->len < sizeof at->key) {
        at->key[at->len++] = 0;
    }
}

void list_position_skip(struct list_position *at, const void *p, size_t len)
{
    list_position_set(at, p, len);
    while (at->len > 0 && at->key[at->len - 1] == 0xff) {
        at->len--;
    }
    at->end = at->len == 0;
    if (!at->end) {
        at->key[at->len - 1]++;
    }
}

void list_position_seek(struct list_position *at, const char *pattern,
                        const void *key, size_t len, struct query *rows)
{
    [[gnu::cleanup(buf_free)]] struct buf next = {};

    static_assert(KEY_SCOPE_MAX == META_KEY_MAX);
    at->end = !key_pattern_seek(pattern, key, len, &next);
    query_close(rows);
    if (!at->end) {
        list_position_set(at, next.data, next.len);
    }
}

bool list_pattern_misses(const char *pattern, const void *key, size_t len)
{
    return pattern != nullptr &&
           !key_scope_match(key_pattern(pattern), key, len, nullptr);
}

size_t meta_common_prefix(const struct meta_list_query *q, const uint8_t *name,
                          size_t len)
{
    size_t prefix_len = strlen(q->prefix);
    size_t delimiter_len = strlen(q->delimiter);
    const uint8_t *hit;

    if (delimiter_len == 0 || len < prefix_len) {
        return 0;
    }
    hit = memmem(name + prefix_len, len - prefix_len, q->delimiter,
                 delimiter_len);
    return hit != NULL ? (size_t)(hit - name) + delimiter_len : 0;
}

bool list_position_start(struct list_position *at,
                         const struct meta_list_query *q)
{
    size_t prefix_len = strlen(q->prefix), len = strlen(q->after), common;

    at->end = prefix_len > META_KEY_MAX;
    if (at->end || len == 0 || strcmp(q->after, q->prefix) < 0) {
        list_position_set(at, q->prefix, prefix_len);
        return false;
    }
    if (len < prefix_len || memcmp(q->after, q->prefix, prefix_len) != 0) {
        at->end = true; /* behind all that has the prefix */
        return false;
    }
    common = meta_common_prefix(q, (const uint8_t *)q->after, len);
    if (common > 0) {
        list_position_skip(at, q->after, common);
        return false;
    }
    list_position_set(at, q->after, len);
    list_position_step(at);
    return len <= META_KEY_MAX;
}

static int walk_open(struct walk *w, struct meta_db *db,
                     const struct meta_list_query *q, seek_fn *seek,
                     struct err *err)
{
    *w = (struct walk){
        .db = db, .q = q, .seek = seek, .prefix_len = strlen(q->prefix)};
    w->after_is_key = list_position_start(&w->position, q);
    return meta_read_bucket(db, q->bucket, &w->bucket, err);
}

/* Goes to the next row. Returns false if there is none with the prefix. */
static bool walk_next(struct walk *w, struct err *err)
{
    if (w->position.end) {
        return false;
    }
    if (w->rows.row == NULL) {
        w->rows =
            w->seek(w->db, err, w->bucket, w->position.key, w->position.len);
    }
    if (!query_next(&w->rows)) {
        return false;
    }
    w->key = sqlite3_column_blob(w->rows.row, 0);
    w->key_len = (size_t)sqlite3_column_bytes(w->rows.row, 0);
    return w->key_len >= w->prefix_len &&
           memcmp(w->key, w->q->prefix, w->prefix_len) == 0;
}

int meta_list_hide_erased(struct meta_db *db, uint64_t version,
                          struct meta_list_entry *e, struct err *err)
{
    int rc = meta_read_erased(db, e->name, version, e->modified_ms,
                              &e->is_erased, err);

    if (e->is_erased) {
        free(e->attrs);
        free(e->tags);
        e->attrs = e->tags = NULL;
        e->size_bytes = e->attrs_len = e->tags_len = 0;
        memset(e->etag, 0, sizeof e->etag);
    }
    return rc;
}

static int object_entry(struct walk *w, struct meta_list_entry *e,
                        struct err *err)
{
    sqlite3_stmt *s = w->rows.row;

    e->size_bytes = column_u64(s, 1);
    e->modified_ms = column_u64(s, 2);
    column_text(s, 3, e->etag, META_ETAG_MAX);
    e->attrs = meta_column_bytes(s, 4, &e->attrs_len);
    if (w->q->with_tags) {
        e->tags = meta_column_bytes(s, 7, &e->tags_len);
    }
    return meta_list_hide_erased(
        w->db,
        version_name_in_row(column_u64(s, 6), column_u64(s, 5),
                            column_u64(s, 8)),
        e, err);
}

static int upload_entry(struct walk *w, struct meta_list_entry *e, struct err *)
{
    sqlite3_stmt *s = w->rows.row;

    e->modified_ms = column_u64(s, 1);
    column_fixed(s, 2, e->upload, META_UPLOAD_ID);
    e->attrs = meta_column_bytes(s, 3, &e->attrs_len);
    return 0;
}

/* Fill @out up to q->max entries and find out whether there is one more. */
static int collect(struct walk *w,
                   int (*fill)(struct walk *, struct meta_list_entry *,
                               struct err *),
                   struct meta_list *out, struct err *err)
{
    struct meta_list list = {0};

    CHECK(w->q->max > 0);
    list.entries = mem_calloc(w->q->max, sizeof *list.entries);
    while (w->rows.status == 0 && walk_next(w, err)) {
        struct meta_list_entry *e;
        size_t common = meta_common_prefix(w->q, w->key, w->key_len);
        if (list_pattern_misses(w->q->pattern, w->key, w->key_len)) {
            list_position_seek(&w->position, w->q->pattern, w->key, w->key_len,
                               &w->rows);
            continue;
        }
        if (list.count == w->q->max) {
            list.truncated = true;
            break;
        }
        e = &list.entries[list.count++];
        if (common > 0) {
            e->is_prefix = true;
            e->name = mem_strndup((const char *)w->key, common);
            list_position_skip(&w->position, w->key, common);
            query_close(&w->rows);
        } else {
            e->name = mem_strndup((const char *)w->key, w->key_len);
            w->rows.status = fill(w, e, err);
        }
    }
    if (query_close(&w->rows) != 0) {
        meta_list_free(&list);
        return w->rows.status;
    }
    *out = list;
    return 0;
}

struct query meta_versions_from(struct meta_db *db, struct err *err,
                                uint64_t bucket, const void *from, size_t len)
{
    return sql_open(
        db, err,
        SQL("SELECT key, size, modified, etag, attrs, seq, flags, tags,"
            " name, id FROM version WHERE bucket = ?1 AND key >= ?2"
            " ORDER BY key, version",
            U64(bucket), BLOB_OF(from, len)));
}

int meta_list_objects_on(struct meta_db *db, const struct meta_list_query *q,
                         struct meta_list *out, struct err *err)
{
    struct walk w;
    int rc = walk_open(&w, db, q, meta_versions_from, err);

    return rc == 0 ? collect(&w, object_entry, out, err) : rc;
}

static struct query uploads_from(struct meta_db *db, struct err *err,
                                 uint64_t bucket, const void *from, size_t len)
{
    return sql_open(
        db, err,
        SQL("SELECT key, created, id, attrs FROM upload WHERE bucket = ?1"
            " AND key >= ?2 ORDER BY key, created, id",
            U64(bucket), BLOB_OF(from, len)));
}

/* Returns when a client's upload began, which follows the first byte of its id.
 * A move's mark there reads as a time in 1984, so its key starts anew. */
static uint64_t time_in(const uint8_t id[META_UPLOAD_ID])
{
    uint64_t ms = 0;

    for (int i = 1; i <= 6; i++) {
        ms = ms << 8 | id[i];
    }
    return ms;
}

/* When the page before ended within the uploads of key @after, go on behind
 * the one it ended with, even if that is gone meanwhile. */
static int start_behind_upload(struct walk *w, struct err *err)
{
    const struct sql_value id = BLOB_OF(w->q->after_upload, META_UPLOAD_ID);
    const char *after = w->q->after;
    size_t len = strlen(after);
    uint64_t created = time_in(w->q->after_upload);
    struct query q = sql_open(w->db, err,
                              SQL("SELECT created FROM upload"
                                  " WHERE id = ?1 AND bucket = ?2 AND key = ?3",
                                  id, U64(w->bucket), BLOB_OF(after, len)));
    int rc = QUERY_ROW(q, NULL, TO(created));

    if (rc != 0) {
        return rc;
    }
    /* The rest of the walk seeks by key alone. */
    w->rows = sql_open(
        w->db, err,
        SQL("SELECT key, created, id, attrs FROM upload WHERE bucket = ?1"
            " AND (key, created, id) > (?2, ?3, ?4)"
            " ORDER BY key, created, id",
            U64(w->bucket), BLOB_OF(after, len), U64(created), id));
    return w->rows.status;
}

int meta_list_uploads_on(struct meta_db *db, const struct meta_list_query *q,
                         struct meta_list *out, struct err *err)
{
    struct walk w;
    int rc = walk_open(&w, db, q, uploads_from, err);

    if (rc == 0 && q->after_upload != NULL && w.after_is_key) {
        rc = start_behind_upload(&w, err);
    }
    if (rc == 0) {
        rc = collect(&w, upload_entry, out, err);
    }
    return rc;
}

int meta_list_objects(struct meta *m, const struct meta_list_query *q,
                      struct meta_list *out, struct err *err)
{
    return meta_list_all(m, q, meta_list_objects_on, out, err);
}

int meta_list_uploads(struct meta *m, const struct meta_list_query *q,
                      struct meta_list *out, struct err *err)
{
    return meta_list_all(m, q, meta_list_uploads_on, out, err);
}

void meta_list_free(struct meta_list *l)
{
    for (size_t i = 0; i < l->count; i++) {
        free(l->entries[i].name);
        free(l->entries[i].attrs);
        free(l->entries[i].tags);
        free(l->entries[i].id);
    }
    free(l->entries);
    memset(l, 0, sizeof *l);
}
