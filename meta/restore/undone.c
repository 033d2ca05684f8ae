#include "meta/restore/undone.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/units.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/survivor.h"
#include "meta/tables/devices/undone_estimate.h"

/* Each `godwit readings` looks up the named objects of its period. Beyond this
 * many rows, a folder gets one for each day. */
#define NAMED_ROWS_MAX 100000

struct undone_row {
    /* "BUCKET/" and a folder or prefix, or a key and a line feed. "" is
     * everywhere. */
    char *place;
    uint64_t low, high;
};

/* Takes @n.place. Keys come in order, so a folder's rows are the last ones. */
static void add(struct undone *u, struct undone_row n)
{
    for (size_t i = u->count; i-- > 0 && !strcmp(u->rows[i].place, n.place);) {
        struct undone_row *r = &u->rows[i];
        if (r->low / DAY_MS == n.low / DAY_MS) {
            r->low = n.low < r->low ? n.low : r->low;
            r->high = n.high > r->high ? n.high : r->high;
            free(n.place);
            return;
        }
    }
    u->rows = array_grow(u->rows, u->count, sizeof n);
    u->rows[u->count++] = n;
}

struct comparison {
    struct undone *undone;
    struct meta_db *made;
};

/* If the key has another version, its presence cannot show that the lost one is
 * back. */
static bool is_key_free(struct meta_db *made, sqlite3_stmt *row)
{
    uint64_t taken = 0;
    int rc = sql_number(made, NULL, &taken,
                        SQL("SELECT count(*) FROM version WHERE bucket = ?1 "
                            "AND key = CAST(?2 AS BLOB)",
                            U64(column_u64(row, 2)),
                            STRING((const char *)sqlite3_column_text(row, 3))));

    return rc == 0 && taken == 0;
}

static bool add_version(void *arg, sqlite3_stmt *row)
{
    const struct comparison *c = arg;
    struct undone *u = c->undone;
    const char *name = (const char *)sqlite3_column_text(row, 0);
    const struct command_bytes attrs = column_bytes(row, 1);
    struct undone_row n;

    if (name == NULL || !u->span(name, attrs.p, attrs.len, &n.low, &n.high)) {
        return true;
    }
    if (u->count < NAMED_ROWS_MAX && is_key_free(c->made, row)) {
        n.place = mem_printf("%s\n", name);
    } else {
        n.place = mem_strndup(name, (size_t)(strrchr(name, '/') + 1 - name));
    }
    add(u, n);
    return true;
}

int undone_add(struct undone *u, struct meta_db *old, struct meta_db *made,
               bool continues, struct err *err)
{
    char *select = mem_printf(
        "SELECT (SELECT name FROM bucket b WHERE b.id = bucket) || '/' || key,"
        " attrs, bucket, key, modified FROM version WHERE modified >= %llu",
        (unsigned long long)(continues ? 0 : u->as_of_ms));
    struct query q =
        sql_open(old, err, SQL("SELECT place, low, high FROM undone"));
    int rc;

    while (continues && query_next(&q)) { /* what earlier restores have lost */
        add(u, (struct undone_row){meta_column_text(q.row, 0),
                                   column_u64(q.row, 1), column_u64(q.row, 2)});
    }
    if ((rc = query_close(&q)) == 0 && u->span != NULL) {
        rc = survivor_join(old, select, made,
                           "SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM version"
                           " WHERE (bucket, key, modified) = (?2, ?3, ?4))",
                           add_version, &(struct comparison){u, made}, err);
    }
    free(select);
    return rc;
}

/* The time of the last delivery or report that a catalogue has. */
#define LAST_ACTIVITY                                                     \
    "SELECT max((SELECT ifnull(max(modified), 0) FROM version), (SELECT " \
    "ifnull(max(seen), 0) FROM device_report))"

/* Replaces the estimate by that from the reports in @db, which has the
 * deliveries up to @as_of_ms. */
static int estimate(struct undone *u, struct meta_db *db, uint64_t as_of_ms,
                    struct err *err)
{
    struct undone rest = {.as_of_ms = as_of_ms, .made_ms = clock_real_ms()};
    struct query q = sql_open(
        db, err,
        SQL("SELECT * FROM (" SQL_UNDONE_ESTIMATE ") WHERE place NOT NULL",
            U64(rest.as_of_ms), U64(rest.made_ms)));

    while (query_next(&q)) {
        add(&rest,
            (struct undone_row){meta_column_text(q.row, 0),
                                column_u64(q.row, 1), column_u64(q.row, 2)});
    }
    if (query_close(&q) != 0) {
        undone_free(&rest);
        return q.status;
    }
    if (u->rest == NULL) {
        u->rest = mem_alloc(sizeof rest);
    }
    undone_free(u->rest);
    *u->rest = rest;
    return 0;
}

int undone_begin(struct undone *u, const char *made, struct err *err)
{
    struct survivor first;
    int rc = survivor_open_in(&first, made, 0, err);

    if (rc == 0) {
        rc = estimate(u, &first.db, u->as_of_ms, err);
        survivor_close(&first);
    }
    return rc;
}

void undone_narrow(struct undone *u, struct meta_db *old)
{
    uint64_t last_ms = 0;

    CHECK(u->rest != nullptr);
    /* After a failure, the wider estimate stays. */
    if (sql_number(old, nullptr, &last_ms, SQL(LAST_ACTIVITY)) == 0 &&
        last_ms <= clock_real_ms() && last_ms > u->rest->as_of_ms) {
        estimate(u, old, last_ms, nullptr);
    }
}

/* Each period ends @later_ms later. */
static int record_rows(const struct undone *u, struct meta_db *db,
                       uint64_t later_ms, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < u->count && rc == 0; i++) {
        const struct undone_row *r = &u->rows[i];
        rc = sql_run(
            db, err,
            SQL("INSERT OR IGNORE INTO undone VALUES (?3, ?2, ?1)",
                STRING(r->place), U64(r->low), U64(r->high + later_ms)));
    }
    return rc;
}

int undone_record(const struct undone *u, struct meta_db *db, uint64_t now_ms,
                  struct err *err)
{
    int rc = record_rows(u, db, 0, err);

    if (rc != 0 || !u->incomplete) {
        return rc;
    }
    const uint64_t made_ms = u->rest->made_ms;
    return record_rows(u->rest, db, larger_u64(now_ms, made_ms) - made_ms, err);
}

void undone_free(struct undone *u)
{
    if (u->rest != NULL) {
        undone_free(u->rest);
        free(u->rest);
    }
    for (size_t i = 0; i < u->count; i++) {
        free(u->rows[i].place);
    }
    free(u->rows);
}
