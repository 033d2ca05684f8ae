#include "meta/damage/meta_stops.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

/* It is on its reader's stack. Its fields are under apply_mutex, and @db is the
 * apply thread's while the stop is neither listed nor served. */
struct read_stop {
    struct read_stop *next; /* by rising index */
    uint64_t index;
    struct meta_db *db; /* in a transaction that has not read yet */
    pthread_cond_t cond;
    bool served;
    int status;
    struct err why;
};

/* The first read of a transaction fixes its snapshot. */
static int read_applied(struct meta_db *db, uint64_t *applied, struct err *err)
{
    return sql_number(db, err, applied, SQL("SELECT applied FROM state"));
}

/* ---- the reader ---- */

/* Lock held. */
static void list_stop(struct meta *m, struct read_stop *stop)
{
    struct read_stop **at = &m->stops;

    while (*at != NULL && (*at)->index < stop->index) {
        at = &(*at)->next;
    }
    stop->next = *at;
    *at = stop;
}

/* Returns false if the apply thread has taken it. Lock held. */
static bool unlist_stop(struct meta *m, const struct read_stop *stop)
{
    for (struct read_stop **at = &m->stops; *at != NULL; at = &(*at)->next) {
        if (*at == stop) {
            *at = stop->next;
            return true;
        }
    }
    return false;
}

/* Lock held. */
static void await_stop(struct meta *m, struct read_stop *stop, uint64_t wait_ms)
{
    uint64_t now_ms, end_ms = clock_mono_ms() + wait_ms;

    list_stop(m, stop);
    while (!stop->served && (now_ms = clock_mono_ms()) < end_ms) {
        latch_cond_wait(&stop->cond, &m->apply_mutex, end_ms - now_ms);
    }
    if (unlist_stop(m, stop)) {
        return;
    }
    while (!stop->served) {
        pthread_cond_wait(&stop->cond, &m->apply_mutex);
    }
}

/* A connection of the pool may have kept an earlier snapshot. */
static int drop_snapshot(struct meta_db *db, struct err *err)
{
    int rc = sql_run(db, err, SQL("COMMIT"));

    return rc == 0 ? sql_run(db, err, SQL("BEGIN")) : rc;
}

static int begin_at(struct meta *m, struct read_stop *stop, uint64_t wait_ms,
                    uint64_t *at, struct err *err)
{
    uint64_t applied;
    int rc = drop_snapshot(stop->db, err);

    if (rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&m->apply_mutex);
    if (stop->index > m->applied &&
        stop->index - m->applied <= META_STOP_AHEAD_MAX) {
        await_stop(m, stop, wait_ms);
    }
    pthread_mutex_unlock(&m->apply_mutex);
    if (stop->status != 0) {
        return err_set(err, stop->status, "%s", stop->why.text);
    }
    rc = read_applied(stop->db, &applied, err);
    if (rc == 0) {
        /* The entries between the two had no commands. */
        *at = stop->served ? larger_u64(applied, stop->index) : applied;
    }
    return rc;
}

int meta_read_begin_at(struct meta *m, uint64_t index, uint64_t wait_ms,
                       struct meta_db **out, uint64_t *at, struct err *err)
{
    struct read_stop stop = {.index = index};
    int rc;

    CHECK(m->groups == NULL);
    rc = meta_read_begin_as(m, READ_LOCAL, &stop.db, err);
    if (rc != 0) {
        return rc;
    }
    latch_cond_init(&stop.cond);
    rc = begin_at(m, &stop, wait_ms, at, err);
    pthread_cond_destroy(&stop.cond);
    if (rc != 0) {
        meta_read_end(m, stop.db);
        return rc;
    }
    *out = stop.db;
    return 0;
}

/* ---- the apply thread ---- */

/* Serves the stops up to @index, up to which the database has all entries. A
 * stalled member has dropped some, so its readers wait in vain. Lock held, but
 * not while a page is read. */
static void serve_up_to(struct meta *m, uint64_t index)
{
    while (m->stops != NULL && m->stops->index <= index &&
           !atomic_load(&m->stalled)) {
        struct read_stop *stop = m->stops;
        uint64_t applied;
        int rc;

        m->stops = stop->next;
        pthread_mutex_unlock(&m->apply_mutex);
        rc = read_applied(stop->db, &applied, &stop->why);
        pthread_mutex_lock(&m->apply_mutex);
        stop->status = rc;
        stop->served = true;
        pthread_cond_signal(&stop->cond);
    }
}

struct meta_entry *meta_stops_cut(struct meta *m, struct meta_entry *list,
                                  uint64_t last)
{
    struct meta_entry *rest;

    pthread_mutex_lock(&m->apply_mutex);
    serve_up_to(m, list->index > 0 ? list->index - 1 : 0);
    if (m->stops != NULL) {
        last = smaller_u64(last, m->stops->index);
    }
    pthread_mutex_unlock(&m->apply_mutex);
    while (list->next != NULL && list->next->index <= last) {
        list = list->next;
    }
    rest = list->next;
    list->next = NULL;
    return rest;
}

void meta_stops_serve(struct meta *m)
{
    pthread_mutex_lock(&m->apply_mutex);
    serve_up_to(m, m->applied);
    pthread_mutex_unlock(&m->apply_mutex);
}

/* ---- the loop ---- */

void meta_stops_tick(struct meta *m)
{
    uint64_t index = 0;

    CHECK_ON_LOOP(m->loop);
    pthread_mutex_lock(&m->apply_mutex);
    if (m->stops != NULL && m->stops->index > m->handed) {
        index = m->stops->index;
    }
    pthread_mutex_unlock(&m->apply_mutex);
    /* Each committed entry with commands was handed over. */
    if (index != 0 && index <= m->given) {
        struct meta_entry *e = mem_alloc(sizeof *e);
        e->index = index;
        meta_hand_over(m, e);
    }
}
