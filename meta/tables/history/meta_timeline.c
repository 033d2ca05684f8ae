#include "meta/tables/history/meta_timeline.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"
#include "meta/meta_core.h"
#include "meta/meta_groups.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/history/command_timeline.h"

struct meta_point meta_point_now(struct meta *m, unsigned partition)
{
    struct meta *one = meta_partition(m, partition);
    struct meta_point point = {.partition = partition};

    pthread_mutex_lock(&one->apply_mutex);
    point.timeline = one->shown.timeline;
    point.index = one->shown.changed;
    point.era = atomic_load(&one->db_era);
    pthread_mutex_unlock(&one->apply_mutex);
    return point;
}

/* Gets the oldest timeline that has reached @point's index and, unless @any, is
 * @point's timeline. It is 0 if there is none. */
static int find_timeline(struct meta *m, const struct meta_point *point,
                         bool any, uint64_t *out, struct err *err)
{
    struct meta *one = meta_partition(m, point->partition);
    struct meta_db *db;
    int rc = meta_readers_take(meta_readers_of(one), &db, err);

    if (rc == 0) {
        rc = lookup_passed(db, err, any ? 0 : point->timeline, point->index,
                           out);
        meta_read_end(one, db);
    }
    return rc;
}

int meta_point_rewind(struct meta *m, struct meta_point *point, struct err *err)
{
    uint64_t timeline = 0;
    int rc = find_timeline(m, point, true, &timeline, err);

    if (rc == 0 && timeline != 0) {
        point->timeline = timeline;
    }
    return rc;
}

int meta_point_passed(struct meta *m, const struct meta_point *point,
                      bool *passed, struct err *err)
{
    uint64_t timeline = 0;
    int rc = point->partition < meta_partitions(m)
                 ? find_timeline(m, point, false, &timeline, err)
                 : 0;

    *passed = timeline != 0;
    return rc;
}

int meta_timeline_begin(struct meta *m, struct err *err)
{
    struct meta_piece *pieces = meta_pieces_new(m);

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        COMMAND(&pieces[i].command, TIMELINE_BEGIN, .id = rng_u64() >> 1 | 1,
                .time_ms = clock_real_ms());
    }
    return meta_pieces_finish(m, pieces, err);
}

void meta_on_move(struct meta *m, void (*fn)(void *arg), void *arg)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *one = meta_partition(m, i);
        meta_watch_set(one, &one->on_move, fn, arg);
    }
}

void meta_refuse_changes(struct meta *m, const char *why)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        atomic_store(&meta_partition(m, i)->changes_refused, why);
    }
}

int meta_runs_forgotten(struct meta *m, uint64_t *out, struct err *err)
{
    /* The ids of garbage count up, and are never used again. */
    return meta_sum(m, READ_LOCAL, err, out,
                    SQL("SELECT seq - garbage FROM sqlite_sequence, state"
                        " WHERE name = 'garbage'"));
}

/* ---- doubts ---- */

static void doubt_row(sqlite3_stmt *s, void *row)
{
    struct meta_doubt *d = row;

    READ_ROW(s, TO(d->drive), TO(d->kind), TO(d->evidence), TO(d->since_ms),
             TO(d->resolved));
}

int meta_doubts_get(struct meta *m, bool current, struct meta_doubts *out,
                    struct err *err)
{
    struct query q =
        meta_query_as(meta_first(m), !current, err,
                      SQL("SELECT drive, kind, evidence, since, resolved"
                          " FROM doubt ORDER BY drive"));
    struct meta_doubts all = {0};
    int rc = QUERY_ROWS(q, doubt_row, NULL, &all.items, &all.count);

    if (rc == 0) {
        *out = all;
    }
    return rc;
}

const struct meta_doubt *meta_doubt_of(const struct meta_doubts *all,
                                       uint16_t drive)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].drive == drive) {
            return &all->items[i];
        }
    }
    return NULL;
}

bool meta_doubts_pause(const struct meta_doubts *all)
{
    for (size_t i = 0; i < all->count; i++) {
        if (!all->items[i].resolved && all->items[i].kind >= DOUBT_HISTORY) {
            return true;
        }
    }
    return false;
}

int meta_outside_each(struct meta *m,
                      void (*fn)(void *arg, const char *name, const char *url),
                      void *arg, size_t *count)
{
    struct query q = meta_query_as(meta_first(m), READ_LOCAL, NULL,
                                   SQL("SELECT name, url FROM remote UNION ALL"
                                       " SELECT name, '' FROM event_target"));

    for (*count = 0; query_next(&q); ++*count) {
        if (fn != NULL) {
            fn(arg, (const char *)sqlite3_column_text(q.row, 0),
               (const char *)sqlite3_column_text(q.row, 1));
        }
    }
    return query_close(&q);
}
