#include "meta/tables/classes/meta_away.h"

#include <stdlib.h>
#include <string.h>

#include "meta/read/meta_internal.h"

static int add_partition(struct meta *one, const char *place, bool local,
                         struct meta_away_count *sum, struct err *err)
{
    struct query q =
        meta_query_as(one, local, err,
                      SQL("SELECT runs, bytes, unused, missing FROM away_count"
                          " WHERE ?1 IS NULL OR place = ?1",
                          NULL_UNLESS(place != NULL, STRING(place))));

    while (query_next(&q)) {
        sum->runs += column_u64(q.row, 0);
        sum->bytes += column_u64(q.row, 1);
        sum->unused += column_u64(q.row, 2);
        sum->missing += column_u64(q.row, 3);
    }
    return query_close(&q);
}

int meta_away_count(struct meta *m, const char *place, bool local,
                    struct meta_away_count *out, struct err *err)
{
    struct meta_away_count sum = {0};
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = add_partition(meta_partition(m, i), place, local, &sum, err);
    }
    if (rc == 0) {
        *out = sum;
    }
    return rc;
}

int meta_body_is_away(struct meta *m, uint64_t body, bool *away,
                      struct err *err)
{
    struct meta *one = meta_at_id(m, body);
    struct meta_db *db;
    int rc = meta_read_begin(one, &db, err);

    if (rc == 0) {
        rc = lookup_is_away(db, err, body, away);
        meta_read_end(one, db);
    }
    return rc;
}

/* ---- rows ---- */

static void away_row(sqlite3_stmt *s, void *row)
{
    struct meta_away_row *r = row;

    READ_ROW(s, TO(r->id), TO(r->state), TO(r->loss),
             TO_SIZED(r->manifest, r->manifest_len), TO(r->since_ms));
}

static void away_drop(void *row)
{
    struct meta_away_row *r = row;

    free(r->manifest);
}

int meta_away_rows(struct meta *one, const char *place,
                   const uint8_t from[META_AWAY_ID], size_t max,
                   struct meta_away_row **out, size_t *count, struct err *err)
{
    struct query q =
        meta_query(one, err,
                   SQL("SELECT id, state, missing, manifest, since FROM away"
                       " WHERE place = ?1 AND id >= ?2 ORDER BY id LIMIT ?3",
                       STRING(place), BLOB_OF(from, META_AWAY_ID), U64(max)));

    return QUERY_ROWS(q, away_row, away_drop, out, count);
}

int meta_away_unused(struct meta *one, const char *place,
                     enum meta_away_state state, uint64_t from_ms,
                     uint64_t before_ms, size_t max, struct meta_away_row **out,
                     size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT id, state, missing, manifest, since"
            " FROM away INDEXED BY away_unused WHERE place = ?1"
            " AND refs = 0 AND state = ?2 AND since < ?3 AND since >= ?5"
            " ORDER BY since LIMIT ?4",
            STRING(place), U64(state),
            U64(before_ms < INT64_MAX ? before_ms : INT64_MAX), U64(max),
            U64(from_ms)));

    return QUERY_ROWS(q, away_row, away_drop, out, count);
}

int meta_away_doomed(struct meta *one, const char *place,
                     const struct meta_away_row *after, size_t max,
                     struct meta_away_row **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT id, state, missing, manifest, since"
            " FROM away INDEXED BY away_unused WHERE place = ?1"
            " AND refs = 0 AND state = ?2 AND (since, id) > (?3, ?4)"
            " ORDER BY since, id LIMIT ?5",
            STRING(place), U64(META_AWAY_DOOMED), U64(after->since_ms),
            BLOB_OF(after->id, META_AWAY_ID), U64(max)));

    return QUERY_ROWS(q, away_row, away_drop, out, count);
}

void meta_away_rows_free(struct meta_away_row *rows, size_t count)
{
    ROWS_FREE(rows, count, away_drop);
}

/* ---- classes ---- */

static void class_row(sqlite3_stmt *s, void *row)
{
    struct meta_class *c = row;

    READ_ROW(s, TO(c->name), TO(c->document));
}

static void class_drop(void *row)
{
    struct meta_class *c = row;

    free(c->name);
    free(c->document);
}

int meta_classes(struct meta *m, bool local, struct meta_class **out,
                 size_t *count, struct err *err)
{
    struct query q = meta_query_as(
        m, local, err, SQL("SELECT name, document FROM class ORDER BY name"));

    return QUERY_ROWS(q, class_row, class_drop, out, count);
}

void meta_classes_free(struct meta_class *list, size_t count)
{
    ROWS_FREE(list, count, class_drop);
}
