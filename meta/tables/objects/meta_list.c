/* Listings: a walk over keys in byte order that seeks past what it may skip.
 *
 * With a delimiter, all keys that share prefix + name + delimiter are one
 * entry; after it the walk seeks to the first key that can come after all of
 * them. So a page costs its entries, not the keys below them.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/read/meta_internal.h"

/* Room for any key, and for the byte that makes "the next key". */
#define POSITION_MAX (META_KEY_MAX + 1)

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
    uint8_t position[POSITION_MAX];
    size_t position_len;
    bool end; /* nothing can come */
    /* Columns of the current row. */
    const uint8_t *key;
    size_t key_len;
};

bool meta_successor(uint8_t *p, size_t *len)
{
    while (*len > 0) {
        if (p[*len - 1] != 0xff) {
            p[*len - 1]++;
            return true;
        }
        (*len)--;
    }
    return false;
}

static void set_position(struct walk *w, const void *p, size_t len)
{
    if (len > POSITION_MAX) {
        len = POSITION_MAX;
    }
    memcpy(w->position, p, len);
    w->position_len = len;
    query_close(&w->rows);
}

/* Go on behind all keys that begin with the first @len bytes at @p. */
static void skip_all_with(struct walk *w, const void *p, size_t len)
{
    set_position(w, p, len);
    w->end = !meta_successor(w->position, &w->position_len);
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

/* Where the walk starts: at the prefix, or behind @q->after when that is
 * further. An entry is after @after when its name is: a common prefix that
 * @after begins with is not. */
static void set_start(struct walk *w)
{
    const char *prefix = w->q->prefix;
    const char *after = w->q->after;
    size_t after_len = strlen(after);
    size_t common;

    if (after_len == 0 || strcmp(after, prefix) < 0) {
        set_position(w, prefix, w->prefix_len);
        return;
    }
    if (after_len < w->prefix_len ||
        memcmp(after, prefix, w->prefix_len) != 0) {
        w->end = true; /* behind all that has the prefix */
        return;
    }
    common = meta_common_prefix(w->q, (const uint8_t *)after, after_len);
    if (common > 0) {
        skip_all_with(w, after, common);
        return;
    }
    /* The least key above @after is @after with a zero byte. */
    set_position(w, after, after_len);
    if (w->position_len < POSITION_MAX) {
        w->position[w->position_len++] = 0;
    }
}

static int walk_open(struct walk *w, struct meta_db *db,
                     const struct meta_list_query *q, seek_fn *seek,
                     struct err *err)
{
    memset(w, 0, sizeof *w);
    w->db = db;
    w->q = q;
    w->seek = seek;
    w->prefix_len = strlen(q->prefix);
    if (w->prefix_len > META_KEY_MAX) {
        w->end = true;
    } else {
        set_start(w);
    }
    return meta_read_bucket(db, q->bucket, &w->bucket, err);
}

/* Go to the next row: 1, 0 when there is none with the prefix, or -1. */
static bool walk_next(struct walk *w, struct err *err)
{
    if (w->end) {
        return false;
    }
    if (w->rows.row == NULL) {
        w->rows = w->seek(w->db, err, w->bucket, w->position, w->position_len);
    }
    if (!query_next(&w->rows)) {
        return false;
    }
    w->key = sqlite3_column_blob(w->rows.row, 0);
    w->key_len = (size_t)sqlite3_column_bytes(w->rows.row, 0);
    return w->key_len >= w->prefix_len &&
           memcmp(w->key, w->q->prefix, w->prefix_len) == 0;
}

static void object_entry(sqlite3_stmt *s, struct meta_list_entry *e)
{
    e->size_bytes = column_u64(s, 1);
    e->modified_ms = column_u64(s, 2);
    column_text(s, 3, e->etag, META_ETAG_MAX);
    e->attrs = meta_column_bytes(s, 4, &e->attrs_len);
}

static void tagged_entry(sqlite3_stmt *s, struct meta_list_entry *e)
{
    object_entry(s, e);
    e->tags = meta_column_bytes(s, 7, &e->tags_len);
}

static void upload_entry(sqlite3_stmt *s, struct meta_list_entry *e)
{
    e->modified_ms = column_u64(s, 1);
    column_fixed(s, 2, e->upload, META_UPLOAD_ID);
    e->attrs = meta_column_bytes(s, 3, &e->attrs_len);
}

/* Fill @out up to q->max entries and find out whether there is one more. */
static int collect(struct walk *w,
                   void (*fill)(sqlite3_stmt *s, struct meta_list_entry *e),
                   struct meta_list *out, struct err *err)
{
    struct meta_list list = {0};

    CHECK(w->q->max > 0);
    list.entries = mem_calloc(w->q->max, sizeof *list.entries);
    while (walk_next(w, err)) {
        struct meta_list_entry *e;
        size_t common = meta_common_prefix(w->q, w->key, w->key_len);
        if (list.count == w->q->max) {
            list.truncated = true;
            break;
        }
        e = &list.entries[list.count++];
        if (common > 0) {
            e->is_prefix = true;
            e->name = mem_strndup((const char *)w->key, common);
            skip_all_with(w, w->key, common);
        } else {
            e->name = mem_strndup((const char *)w->key, w->key_len);
            fill(w->rows.row, e);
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

    return rc == 0 ? collect(&w, q->with_tags ? tagged_entry : object_entry,
                             out, err)
                   : rc;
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
    uint64_t created;
    struct query q;

    if (len == 0 || len > META_KEY_MAX || strcmp(after, w->q->prefix) < 0 ||
        meta_common_prefix(w->q, (const uint8_t *)after, len) > 0) {
        return 0; /* as set_start has it */
    }
    q = sql_open(w->db, err,
                 SQL("SELECT created FROM upload"
                     " WHERE id = ?1 AND bucket = ?2 AND key = ?3",
                     id, U64(w->bucket), BLOB_OF(after, len)));
    created =
        query_next(&q) ? column_u64(q.row, 0) : time_in(w->q->after_upload);
    if (query_close(&q) != 0) {
        return q.status;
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

    if (rc == 0 && q->after_upload != NULL && !w.end) {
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
