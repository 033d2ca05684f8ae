#include "meta/tables/objects/meta_arrivals.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/text.h"
#include "meta/read/meta_internal.h"

struct walk {
    const struct meta_arrivals *asked;
    struct meta_db *db;
    uint64_t bucket;
    struct buf *key; /* of the last row */
    struct buf leap;
    size_t rows;
    bool is_stopped, has_ended;
    bool is_skipping; /* the pattern does not match @key */
};

/* Returns the row that @q is at, with its key in @key. */
static struct meta_arrival row_of(const struct query *q, struct buf *key)
{
    struct meta_arrival row;

    buf_clear(key);
    column_append(q->row, 0, key);
    row = (struct meta_arrival){.key = (const char *)key->data,
                                .size_bytes = column_u64(q->row, 1),
                                .modified_ms = column_u64(q->row, 2),
                                .order = column_u64(q->row, 3),
                                .attrs = sqlite3_column_blob(q->row, 4)};
    row.attrs_len = (size_t)sqlite3_column_bytes(q->row, 4);
    return row;
}

static void visit(struct walk *w, const struct query *q)
{
    const struct meta_arrival row = row_of(q, w->key);

    if (!text_starts(row.key, w->asked->prefix)) {
        w->has_ended = true;
        return;
    }
    if (list_pattern_misses(w->asked->pattern, row.key, w->key->len)) {
        w->is_skipping = true;
        w->is_stopped = ++w->rows >= w->asked->rows_max;
        return;
    }
    w->is_stopped = !w->asked->visit(w->asked->arg, &row, &w->leap) ||
                    ++w->rows >= w->asked->rows_max;
}

/* Goes on until the visitor leaps, or the pattern skips. */
static int step(struct walk *w, struct err *err)
{
    struct list_position from = {};
    struct query q = {};

    w->is_skipping = false;
    if (w->key->len == 0 ||
        strcmp((const char *)w->key->data, w->asked->prefix) < 0) {
        list_position_set(&from, w->asked->prefix, strlen(w->asked->prefix));
    } else if (list_pattern_misses(w->asked->pattern, w->key->data,
                                   w->key->len)) {
        list_position_seek(&from, w->asked->pattern, w->key->data, w->key->len,
                           &q);
        w->has_ended = from.end;
    } else {
        list_position_set(&from, w->key->data, w->key->len);
        list_position_step(&from);
    }
    q = sql_open(w->db, err,
                 SQL("SELECT key, size, modified, seq, attrs FROM version"
                     " WHERE bucket = ?1 AND key >= ?2 ORDER BY key",
                     U64(w->bucket), BLOB_OF(from.key, from.len)));
    while (!w->is_stopped && !w->has_ended && !w->is_skipping &&
           w->leap.len == 0) {
        if (query_next(&q)) {
            visit(w, &q);
        } else {
            w->has_ended = true;
        }
    }
    return query_close(&q);
}

static int leap(struct walk *w, struct err *err)
{
    struct list_position from;
    struct buf earlier = {};
    bool wants_more = true;
    struct query q;
    int rc;

    list_position_set(&from, w->key->data, w->key->len);
    q = sql_open(w->db, err,
                 SQL("SELECT key, size, modified, seq, attrs FROM version"
                     " WHERE bucket = ?1 AND key > ?2 AND key < ?3"
                     " ORDER BY key DESC",
                     U64(w->bucket), BLOB_OF(from.key, from.len),
                     BLOB_OF(w->leap.data, w->leap.len)));
    for (struct buf *key = w->key; wants_more && query_next(&q);
         key = &earlier) {
        const struct meta_arrival row = row_of(&q, key);

        w->rows++;
        wants_more = !text_starts(row.key, w->asked->prefix) ||
                     w->asked->look_back(w->asked->arg, &row);
    }
    rc = query_close(&q);
    buf_free(&earlier);
    buf_clear(&w->leap);
    return rc;
}

int meta_arrivals_walk(struct meta *one, const struct meta_arrivals *asked,
                       struct buf *after, struct err *err)
{
    struct walk w = {.asked = asked, .key = after};
    int rc =
        meta_read_begin_in(one, false, asked->bucket, &w.db, &w.bucket, err);

    CHECK(asked->rows_max > 0);
    if (rc != 0) {
        return rc;
    }
    while (rc == 0 && !w.has_ended && (!w.is_stopped || w.leap.len > 0)) {
        rc = w.leap.len > 0 ? leap(&w, err) : step(&w, err);
    }
    meta_read_end(one, w.db);
    buf_free(&w.leap);
    if (w.has_ended) {
        buf_clear(after);
    }
    return rc;
}

int meta_erasures_mark(struct meta *m, const char *bucket, uint64_t *out,
                       struct err *err)
{
    return meta_sum(m, false, err, out,
                    SQL("SELECT count(*) + coalesce(sum(versions), 0)"
                        " FROM erasure WHERE bucket = ?1",
                        STRING(bucket)));
}
