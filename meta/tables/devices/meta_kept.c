#include "meta/tables/devices/meta_kept.h"

#include <stdlib.h>

#include "base/array.h"
#include "meta/read/meta_internal.h"

/* ---- holdings ---- */

static int read_kept(struct meta *m, bool local, uint64_t number,
                     struct meta_kept *out, struct err *err)
{
    struct query q = meta_query_as(
        m, local, err,
        SQL("SELECT holdings, reported, objects, refused_at, damaged_at, mark"
            " FROM device_kept WHERE number = ?1",
            U64(number)));

    *out = (struct meta_kept){.holdings = NULL};
    return QUERY_ROW(q, NULL, TO_UNLESS_NULL(out->holdings),
                     TO(out->reported_ms), TO(out->objects),
                     TO(out->refused_ms), TO(out->damaged_ms), TO(out->mark));
}

int meta_kept_get(struct meta *m, uint64_t number, struct meta_kept *out,
                  struct err *err)
{
    return read_kept(m, false, number, out, err);
}

int meta_kept_local(struct meta *m, uint64_t number, struct meta_kept *out,
                    struct err *err)
{
    return read_kept(m, READ_LOCAL, number, out, err);
}

void meta_kept_free(struct meta_kept *k)
{
    free(k->holdings);
    k->holdings = NULL;
}

/* ---- orders ---- */

int meta_orders_changed(struct meta *m, uint64_t *cursor, uint64_t **numbers,
                        size_t *count, struct err *err)
{
    struct query q = meta_query_as(m, READ_LOCAL, err,
                                   SQL("SELECT number, changed FROM device_kept"
                                       " WHERE changed > ?1 ORDER BY changed",
                                       U64(*cursor)));
    uint64_t *list = NULL, last = *cursor;
    size_t found = 0;
    int rc;

    while (query_next(&q)) {
        list = array_grow(list, found, sizeof *list);
        list[found++] = column_u64(q.row, 0);
        last = column_u64(q.row, 1);
    }
    rc = query_close(&q);
    if (rc != 0) {
        free(list);
        return rc;
    }
    *cursor = last;
    *numbers = list;
    *count = found;
    return 0;
}

#define ORDER_COLUMNS                                                    \
    "id, since, until, prefix, urgent, uncertain, again, cancelled > 0," \
    " of_group, created"
#define TO_ORDER(o)                                                     \
    TO((o)->id), TO((o)->since_ms), TO((o)->until_ms), TO((o)->prefix), \
        TO((o)->urgent), TO((o)->uncertain), TO((o)->again),            \
        TO((o)->cancelled), TO((o)->of_group), TO((o)->created_ms)

static void order_row(sqlite3_stmt *s, void *row)
{
    struct meta_order *o = row;

    READ_ROW(s, TO_ORDER(o));
}

int meta_orders_local(struct meta *m, const char *device, size_t max,
                      struct meta_order **out, size_t *count, struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL("SELECT " ORDER_COLUMNS " FROM fetch_member CROSS JOIN fetch"
            " ON seq = fetch WHERE name = ?1 AND listed = 1"
            " ORDER BY cancelled > 0, seq LIMIT ?2",
            STRING(device), U64(max)));

    return QUERY_ROWS(q, order_row, NULL, out, count);
}

/* ---- fetches ---- */

#define FETCHES(where)                                              \
    "SELECT " ORDER_COLUMNS                                         \
    ", seq, target, triggered, reason,"                             \
    " user, waiting, delivering, done, cancelled, failed, skipped," \
    " incomplete, objects, bytes, pending, pending_bytes, undated," \
    " user_arn FROM fetch WHERE ?1 IN ('', user_arn) AND " where
#define PAGE "seq < ?2 ORDER BY seq DESC LIMIT ?3"
#define MEMBERS                                                               \
    "SELECT name, state, reported, progress FROM fetch_member WHERE fetch = " \
    "?1"

static void fetch_row(sqlite3_stmt *s, void *row)
{
    struct meta_fetch *f = row;

    READ_ROW(s, TO_ORDER(&f->order), TO(f->seq), TO(f->target),
             TO(f->triggered), TO(f->reason), TO(f->user), TO(f->waiting),
             TO(f->delivering), TO(f->done), TO(f->cancelled), TO(f->failed),
             TO(f->skipped), TO(f->incomplete), TO(f->delivered_objects),
             TO(f->delivered_bytes), TO(f->pending_objects),
             TO(f->pending_bytes), TO(f->uncertain_objects), TO(f->user_arn));
}

static void member_row(sqlite3_stmt *s, void *row)
{
    struct meta_fetch_member *m = row;

    READ_ROW(s, TO(m->name), TO(m->state), TO(m->reported_ms), TO(m->progress));
}

static void member_drop(void *row)
{
    free(((struct meta_fetch_member *)row)->progress);
}

static void fetch_drop(void *row)
{
    struct meta_fetch *f = row;

    free(f->user);
    free(f->user_arn);
    ROWS_FREE(f->members, f->member_count, member_drop);
}

static struct query open_fetches(struct meta_db *db,
                                 const struct meta_fetch_query *q,
                                 struct err *err)
{
    const struct sql_value user = STRING(q->user_arn);

    if (q->id != 0) {
        return sql_open(db, err, SQL(FETCHES("id = ?2"), user, U64(q->id)));
    }
    if (*q->device != '\0') {
        return sql_open(
            db, err,
            SQL(FETCHES("seq IN (SELECT fetch FROM fetch_member"
                        " WHERE name = ?4) AND " PAGE),
                user, U64(q->before), U64(q->max), STRING(q->device)));
    }
    if (*q->group != '\0') {
        return sql_open(
            db, err,
            SQL(FETCHES("target = ?4 AND of_group = 1 AND " PAGE), user,
                U64(q->before), U64(q->max), STRING(q->group)));
    }
    return sql_open(db, err,
                    SQL(FETCHES(PAGE), user, U64(q->before), U64(q->max)));
}

static struct query open_members(struct meta_db *db,
                                 const struct meta_fetch_query *q,
                                 const struct meta_fetch *f, struct err *err)
{
    const char *only = f->order.of_group ? q->device : f->target;

    if (q->id != 0) {
        return sql_open(db, err,
                        SQL(MEMBERS " AND name > ?2 ORDER BY name LIMIT ?3",
                            U64(f->seq), STRING(q->after), U64(q->max)));
    }
    return sql_open(db, err,
                    SQL(MEMBERS " AND name = ?2", U64(f->seq), STRING(only)));
}

static int count_estimated(struct meta_db *db, struct meta_fetch *f,
                           struct err *err)
{
    return sql_number(db, err, &f->estimated,
                      SQL("SELECT count(*) FROM fetch_member WHERE fetch = ?1"
                          " AND instr(progress, '\"estimated\":[') > 0",
                          U64(f->seq)));
}

int meta_fetches(struct meta *m, const struct meta_fetch_query *q,
                 struct meta_fetch **out, size_t *count, struct err *err)
{
    struct meta_fetch *list = NULL;
    struct meta_db *db = NULL;
    size_t found = 0;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    rc = QUERY_ROWS(open_fetches(db, q, err), fetch_row, fetch_drop, &list,
                    &found);
    for (size_t i = 0; i < found && rc == 0; i++) {
        rc = QUERY_ROWS(open_members(db, q, &list[i], err), member_row,
                        member_drop, &list[i].members, &list[i].member_count);
        if (rc == 0) {
            rc = count_estimated(db, &list[i], err);
        }
    }
    meta_read_end(m, db);
    if (rc != 0) {
        meta_fetches_free(list, found);
        return rc;
    }
    *out = list;
    *count = found;
    return 0;
}

void meta_fetches_free(struct meta_fetch *list, size_t count)
{
    ROWS_FREE(list, count, fetch_drop);
}
