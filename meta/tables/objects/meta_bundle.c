#include "meta/tables/objects/meta_bundle.h"

#include <stdlib.h>

#include "meta/command/command_decode.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/objects/command_bundle.h"

static void hollow_row(sqlite3_stmt *s, void *row)
{
    struct meta_hollow *h = row;

    READ_ROW(s, TO(h->hi), TO(h->lo), TO(h->share));
}

int meta_hollow_list(struct meta *one, uint64_t share, size_t max,
                     struct meta_hollow **out, size_t *count, struct err *err)
{
    struct query q =
        meta_query(one, err,
                   SQL("SELECT hi, lo, share FROM hollow WHERE share >= ?1"
                       " ORDER BY share DESC LIMIT ?2",
                       U64(share), U64(max)));

    return QUERY_ROWS(q, hollow_row, NULL, out, count);
}

int meta_hollow_older(struct meta *one, uint64_t after_hi, uint64_t before_ms,
                      size_t max, struct meta_hollow **out, size_t *count,
                      struct err *err)
{
    /* A run's id begins with its time. */
    struct query q = meta_query(
        one, err,
        SQL("SELECT hi, lo, share FROM hollow WHERE hi > ?1 AND hi < ?2"
            " ORDER BY hi LIMIT ?3",
            U64(after_hi), U64(before_ms << 16), U64(max)));

    return QUERY_ROWS(q, hollow_row, NULL, out, count);
}

static void bundled_row(sqlite3_stmt *s, void *row)
{
    struct meta_bundled *b = row;

    READ_ROW(s, TO(b->body), TO_SIZED(b->manifest, b->manifest_len));
}

static void bundled_drop(void *row)
{
    struct meta_bundled *b = row;

    free(b->manifest);
}

int meta_bundled_list(struct meta *one, uint64_t hi, uint64_t lo,
                      struct meta_bundled **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT b.id, b.content FROM bundled JOIN body b ON b.id = body"
            " WHERE hi = ?1 AND lo = ?2",
            U64(hi), U64(lo)));

    return QUERY_ROWS(q, bundled_row, bundled_drop, out, count);
}

int meta_bundled_find(struct meta *m, struct meta_bundled *list, size_t count,
                      struct err *err)
{
    struct meta *one = meta_at_id(m, list[0].body);
    struct meta_db *db = NULL;
    int rc = meta_read_begin(one, &db, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct query q = lookup_body(db, err, list[i].body);
        if (query_next(&q) && column_u64(q.row, 0) == COMMAND_MANIFEST) {
            const struct command_bytes manifest = column_bytes(q.row, 2);
            if (command_is_slice(&manifest)) {
                list[i].manifest =
                    meta_column_bytes(q.row, 2, &list[i].manifest_len);
            }
        }
        rc = query_close(&q);
    }
    meta_read_end(one, db);
    return rc;
}

void meta_bundled_free(struct meta_bundled *list, size_t count)
{
    ROWS_FREE(list, count, bundled_drop);
}
