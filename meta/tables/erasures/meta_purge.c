#include "meta/tables/erasures/meta_purge.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/command/partition.h"
#include "meta/command/values.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/objects/meta_bundle.h"
#include "meta/tables/replication/command_folder.h"

/* Bodies that one read looks at, so that it does not hold back a checkpoint. */
#define SEARCH_BODIES 20000

/* ---- the steps ---- */

static int read_step(struct meta_db *db, struct meta_purge *p, struct err *err)
{
    struct query q =
        sql_open(db, err, SQL("SELECT since, upto, step, task FROM purge"));
    uint64_t task = 0;
    int rc =
        QUERY_ROW(q, NULL, TO(p->since), TO(p->upto), TO(p->step), TO(task));

    p->task = (enum meta_purge_task)(task % META_PURGE_TASKS);
    return rc;
}

static void answer_row(sqlite3_stmt *s, void *row)
{
    struct meta_purge_answer *a = row;

    READ_ROW(s, TO(a->server), TO(a->waiting));
}

static int read_answers(struct meta_db *db, struct meta_purge *p,
                        struct err *err)
{
    struct query q = sql_open(db, err,
                              SQL("SELECT server, waiting FROM purge_server"
                                  " JOIN purge USING (step)"));

    return QUERY_ROWS(q, answer_row, NULL, &p->answers, &p->answer_count);
}

int meta_purge_get(struct meta *m, struct meta_purge *out, struct err *err)
{
    struct meta_db *db = NULL;
    int rc = meta_read_begin(m, &db, err);

    *out = (struct meta_purge){.since = 0};
    rc = rc == 0 ? read_step(db, out, err) : rc;
    if (rc == 0 && out->task != META_PURGE_NONE) {
        rc = read_answers(db, out, err);
    }
    meta_read_end(m, db);
    return rc;
}

void meta_purge_free(struct meta_purge *p)
{
    free(p->answers);
    p->answers = NULL;
}

const char *meta_purge_waiting(const struct meta_purge *p, uint32_t server)
{
    for (size_t i = 0; i < p->answer_count; i++) {
        if (p->answers[i].server == server) {
            return p->answers[i].waiting;
        }
    }
    return NULL;
}

_Static_assert(META_ERASE_DONE == 3, "in the statement below");

int meta_finished_each(struct meta *m,
                       void (*fn)(void *arg, const struct meta_finished *e),
                       void *arg, struct err *err)
{
    struct query q = meta_query_as(
        meta_first(m), READ_LOCAL, err,
        SQL("SELECT id, entry, done, entry > (SELECT max(since, upto, ifnull("
            " (SELECT upto FROM erase_clean WHERE server = ?1), 0)) FROM purge)"
            " FROM erasure WHERE state = 3"
            " AND entry >= ifnull((SELECT upto FROM purge), 0)",
            U64(META_ERASE_HURRIED)));

    while (query_next(&q)) {
        fn(arg, &(struct meta_finished){.id = column_u64(q.row, 0),
                                        .entry = column_u64(q.row, 1),
                                        .done_ms = column_u64(q.row, 2),
                                        .may_wait = column_u64(q.row, 3) != 0});
    }
    return query_close(&q);
}

_Static_assert(META_ERASE_RUNNING == 1, "in the statement below");

int meta_erasing_get(struct meta *m, struct meta_erasing *out, struct err *err)
{
    struct query q = meta_query_as(
        meta_first(m), READ_LOCAL, err,
        SQL("SELECT EXISTS (SELECT 1 FROM erasure),"
            " EXISTS (SELECT 1 FROM erasure WHERE state = 1),"
            " count(*), max(done) FROM erasure WHERE state = 3"
            " AND entry > ifnull((SELECT max(since, upto) FROM purge), 0)"));
    uint64_t any = 0, running = 0, unpurged = 0, done_ms = 0;
    int rc =
        QUERY_ROW(q, NULL, TO(any), TO(running), TO(unpurged), TO(done_ms));

    if (rc == 0) {
        *out = (struct meta_erasing){.has_erasures = any != 0,
                                     .is_running = running != 0,
                                     .awaits_purge = unpurged > 0,
                                     .done_ms = done_ms};
    }
    return rc;
}

int meta_traces_upto(struct meta *one, uint64_t id, uint64_t *out,
                     struct err *err)
{
    struct query q = meta_query_as(
        one, READ_LOCAL, err,
        SQL("SELECT max(entry) FROM (SELECT entry FROM erasure WHERE id = ?1"
            " UNION ALL SELECT entry FROM root_key"
            " UNION ALL SELECT entry FROM secrets"
            " UNION ALL SELECT upto FROM erase_clean WHERE server = ?2)",
            U64(id), U64(META_ERASE_MOVED)));

    return query_number(q, out);
}

/* ---- shared chunks ---- */

static bool is_of_chunk(sqlite3_stmt *row, const struct meta_gap_search *s)
{
    return column_u64(row, 0) == s->hi && column_u64(row, 1) == s->lo;
}

/* Reads the rows of one chunk, from the current row on, and adds them to
 * *@bodies. Returns true unless its bodies are known to fill the chunk. */
static bool has_gap(struct query *q, struct meta_gap_search *s, size_t *bodies)
{
    uint64_t used = 0, bytes = 1;

    s->hi = column_u64(q->row, 0);
    s->lo = column_u64(q->row, 1);
    do {
        struct command_bytes manifest = column_bytes(q->row, 2);

        if (command_is_slice(&manifest)) {
            used += command_slice_get(manifest.p).bytes;
            bytes = command_slice_of(manifest.p);
        }
        ++*bodies;
        s->ended = !query_next(q);
    } while (!s->ended && is_of_chunk(q->row, s));
    return used != bytes;
}

static int find_gaps(struct meta_db *db, struct meta_gap_search *s,
                     struct meta_hollow *out, size_t max, size_t *count,
                     struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT hi, lo, content FROM bundled JOIN body ON id = body"
            " WHERE (hi, lo) > (?1, ?2) AND hi <= ?3 ORDER BY hi, lo",
            U64(s->hi), U64(s->lo), U64(s->end_hi)));
    size_t bodies = 0;

    s->ended = !query_next(&q);
    while (!s->ended && *count < max && bodies < SEARCH_BODIES) {
        if (has_gap(&q, s, &bodies)) {
            out[(*count)++] = (struct meta_hollow){.hi = s->hi, .lo = s->lo};
        }
    }
    return query_close(&q);
}

int meta_gaps_find(struct meta *one, struct meta_gap_search *search,
                   struct meta_hollow *out, size_t max, size_t *count,
                   struct err *err)
{
    struct meta_gap_search s = *search;
    struct meta_db *db = NULL;
    size_t found = 0;
    int rc = meta_read_begin(one, &db, err);

    if (rc == 0 && s.end_hi == 0) {
        s.hi = (uint64_t)INT64_MIN; /* SQLite's numbers are signed */
        rc = sql_number(db, err, &s.end_hi, SQL("SELECT max(hi) FROM bundled"));
    }
    rc = rc == 0 ? find_gaps(db, &s, out, max, &found, err) : rc;
    meta_read_end(one, db);
    if (rc == 0) {
        *search = s;
        *count = found;
    }
    return rc;
}

/* ---- garbage ---- */

int meta_garbage_last(struct meta *one, uint64_t *last, struct err *err)
{
    return query_number(
        meta_query(one, err, SQL("SELECT max(id) FROM garbage")), last);
}

int meta_garbage_upto(struct meta *one, uint64_t last, size_t max,
                      struct meta_garbage **out, size_t *count, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT id, manifest FROM garbage WHERE id <= ?1 LIMIT ?2",
            U64(last), U64(max)));

    *out = NULL;
    *count = 0;
    return meta_garbage_append(q, one, out, count);
}

int meta_purge_folders(struct meta *m, bool *are_gone, struct err *err)
{
    constexpr uint32_t FORMAT_FORGETS = 15;
    constexpr uint32_t ROWS_AT_ONCE = 10000; /* they take a few milliseconds */
    bool had_any = false;

    if (meta_format(m) < FORMAT_FORGETS) {
        return 0;
    }
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *one = meta_partition(m, i);
        bool has = false;
        int rc = query_has(
            meta_query(one, err, SQL("SELECT 1 FROM left_folder LIMIT 1")),
            &has);
        if (rc == 0 && has) {
            rc = PROPOSE(one, err, FOLDERS_FORGET, .rows = ROWS_AT_ONCE);
        }
        if (rc != 0) {
            return rc;
        }
        had_any |= has;
    }
    *are_gone = !had_any;
    return 0;
}
