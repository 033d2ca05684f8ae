/* The pool of SQLite connections for reads.
 *
 * A connection keeps its snapshot while nothing changes, because beginning a
 * read transaction costs several system calls. The apply thread increments a
 * counter before and after each commit, so a reader notices when its
 * snapshot may be stale. The database is not memory-mapped: that is faster, but
 * counts as the server's memory. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/lane.h"
#include "base/threads/latch.h"
#include "meta/read/meta_internal.h"

/* Instructions of SQLite between two looks at whether to go on: 1 ms or so. */
#define LOOK_EVERY 20000

/* The connections of a lane. */
struct lane {
    pthread_mutex_t mutex;
    pthread_cond_t back;
    struct meta_db *idle[META_READERS_MAX];
    size_t idle_count;
    size_t made;
    bool paused;
    uint8_t apart[64]; /* from the cache line of the next */
};

struct meta_readers {
    struct lane lanes[LANES];
    char *path;
    bool keep;
    atomic_bool ended;        /* nothing is read any more */
    atomic_bool refused;      /* the database is unusable */
    atomic_ullong generation; /* odd during a commit */
};

struct meta_readers *meta_readers_new(const char *db_path)
{
    struct meta_readers *r = mem_alloc(sizeof *r);

    for (unsigned i = 0; i < LANES; i++) {
        CHECK(pthread_mutex_init(&r->lanes[i].mutex, NULL) == 0);
        latch_cond_init(&r->lanes[i].back);
    }
    r->path = mem_strdup(db_path);
    return r;
}

static void close_idle(struct lane *l)
{
    CHECK(l->idle_count == l->made);
    while (l->idle_count > 0) {
        struct meta_db *db = l->idle[--l->idle_count];
        meta_db_close(db);
        free(db);
    }
    l->made = 0;
}

void meta_readers_free(struct meta_readers *r)
{
    if (r == NULL) {
        return;
    }
    for (unsigned i = 0; i < LANES; i++) {
        close_idle(&r->lanes[i]);
        pthread_cond_destroy(&r->lanes[i].back);
        pthread_mutex_destroy(&r->lanes[i].mutex);
    }
    free(r->path);
    free(r);
}

/* The one given back last is taken first: its cache is warm. */
static struct meta_db *take_idle(struct lane *l, bool *make)
{
    struct meta_db *db = NULL;

    pthread_mutex_lock(&l->mutex);
    while (l->paused || (l->idle_count == 0 && l->made == META_READERS_MAX)) {
        pthread_cond_wait(&l->back, &l->mutex);
    }
    *make = l->idle_count == 0;
    if (*make) {
        l->made++;
    } else {
        db = l->idle[--l->idle_count];
    }
    pthread_mutex_unlock(&l->mutex);
    return db;
}

/* @db NULL: it could not be made. */
static void give_back(struct lane *l, struct meta_db *db)
{
    pthread_mutex_lock(&l->mutex);
    if (db != NULL) {
        l->idle[l->idle_count++] = db;
    } else {
        l->made--;
    }
    pthread_cond_broadcast(&l->back);
    pthread_mutex_unlock(&l->mutex);
}

static int end_read(struct meta_db *db)
{
    db->reading = false;
    return sql_run(db, NULL, SQL("COMMIT")); /* a read can lose nothing */
}

/* Gets a snapshot at least as new as this call. During a commit, another
 * reader may already have seen the change, so no kept snapshot will do. */
static int begin_read(struct meta_readers *r, struct meta_db *db,
                      struct err *err)
{
    uint64_t generation = atomic_load(&r->generation);
    int rc;

    if (db->reading && db->generation == generation && generation % 2 == 0) {
        return 0;
    }
    if (db->reading) {
        end_read(db);
    }
    db->bucket.name[0] = '\0';
    rc = sql_run(db, err, SQL("BEGIN"));
    db->reading = rc == 0;
    db->generation = generation;
    return rc;
}

/* SQLite asks it in the middle of a statement; true ends that. */
static int has_ended(void *arg)
{
    struct meta_readers *r = arg;

    return atomic_load(&r->ended);
}

bool meta_readers_ended(struct meta_readers *r)
{
    return atomic_load(&r->ended);
}

void meta_leave(struct meta *m)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        atomic_store(&meta_readers_of(meta_partition(m, i))->ended, true);
    }
}

void meta_readers_refuse(struct meta_readers *r, bool refused)
{
    atomic_store(&r->refused, refused);
}

static int refuse(struct meta_readers *r, struct err *err)
{
    if (atomic_load(&r->ended)) {
        return err_set(err, ERR_CLOSED, "the catalogue is closing");
    }
    return atomic_load(&r->refused)
               ? err_set(err, ERR_UNAVAILABLE, META_STALLED_TEXT)
               : 0;
}

void meta_readers_keep(struct meta_readers *r)
{
    r->keep = true;
}

void meta_readers_changing(struct meta_readers *r, bool changing)
{
    bool was_changing = atomic_fetch_add(&r->generation, 1) % 2 != 0;

    CHECK(was_changing != changing);
}

void meta_readers_release(struct meta_readers *r)
{
    if (r == NULL) {
        return;
    }
    for (unsigned i = 0; i < LANES; i++) {
        struct lane *l = &r->lanes[i];
        pthread_mutex_lock(&l->mutex);
        for (size_t j = 0; j < l->idle_count; j++) {
            if (l->idle[j]->reading) {
                end_read(l->idle[j]);
            }
        }
        pthread_mutex_unlock(&l->mutex);
    }
}

/* False when some are not back at @end_ms. */
static bool pause_lane(struct lane *l, uint64_t end_ms)
{
    uint64_t now_ms;
    bool all;

    pthread_mutex_lock(&l->mutex);
    l->paused = true;
    while (l->idle_count < l->made && (now_ms = clock_mono_ms()) < end_ms) {
        latch_cond_wait(&l->back, &l->mutex, end_ms - now_ms);
    }
    all = l->idle_count == l->made;
    if (all) {
        close_idle(l);
    }
    pthread_mutex_unlock(&l->mutex);
    return all;
}

bool meta_readers_pause(struct meta_readers *r, uint64_t timeout_ms)
{
    uint64_t end_ms = clock_mono_ms() + timeout_ms;

    for (unsigned i = 0; i < LANES; i++) {
        if (!pause_lane(&r->lanes[i], end_ms)) {
            meta_readers_resume(r);
            return false;
        }
    }
    return true;
}

void meta_readers_resume(struct meta_readers *r)
{
    for (unsigned i = 0; i < LANES; i++) {
        struct lane *l = &r->lanes[i];
        pthread_mutex_lock(&l->mutex);
        l->paused = false;
        pthread_cond_broadcast(&l->back);
        pthread_mutex_unlock(&l->mutex);
    }
}

int meta_readers_take(struct meta_readers *r, struct meta_db **out,
                      struct err *err)
{
    struct lane *l = &r->lanes[lane_of_thread()];
    bool make;
    struct meta_db *db;
    int rc = refuse(r, err);

    if (rc != 0) {
        return rc;
    }
    db = take_idle(l, &make);
    if (make) {
        db = mem_alloc(sizeof *db);
        rc = meta_db_open(db, r->path, META_DB_BESIDE, err);
        if (rc != 0) {
            free(db);
            give_back(l, NULL);
            return rc;
        }
        db->lane = lane_of_thread();
        sqlite3_progress_handler(db->sqlite, LOOK_EVERY, has_ended, r);
    }
    rc = begin_read(r, db, err);
    if (rc != 0) {
        give_back(l, db);
        return rc;
    }
    *out = db;
    return 0;
}

void meta_readers_give(struct meta_readers *r, struct meta_db *db)
{
    if (db == NULL) {
        return;
    }
    sql_end_all(db);
    db->reading = sqlite3_get_autocommit(db->sqlite) == 0;
    if (db->reading && !r->keep) {
        end_read(db);
    }
    give_back(&r->lanes[db->lane], db);
}

int meta_read_begin(struct meta *m, struct meta_db **out, struct err *err)
{
    int rc = refuse(meta_readers_of(m), err);

    rc = rc != 0 ? rc : meta_barrier(meta_first(m), err);
    return rc != 0 ? rc : meta_readers_take(meta_readers_of(m), out, err);
}

int meta_read_begin_as(struct meta *m, bool local, struct meta_db **out,
                       struct err *err)
{
    return local ? meta_readers_take(meta_readers_of(m), out, err)
                 : meta_read_begin(m, out, err);
}

int meta_read_begin_in(struct meta *m, bool local, const char *bucket,
                       struct meta_db **out, uint64_t *id, struct err *err)
{
    int rc = meta_read_begin_as(m, local, out, err);

    if (rc == 0 && (rc = meta_read_bucket(*out, bucket, id, err)) != 0) {
        meta_read_end(m, *out);
    }
    return rc;
}

void meta_read_end(struct meta *m, struct meta_db *db)
{
    meta_readers_give(meta_readers_of(m), db);
}

static void end_query(void *m, struct meta_db *db)
{
    meta_read_end(m, db);
}

struct query meta_query_as(struct meta *m, bool local, struct err *err,
                           struct sql sql)
{
    struct meta_db *db;
    struct query q = {.status = meta_read_begin_as(m, local, &db, err)};

    if (q.status == 0) {
        q = sql_open(db, err, sql);
        q.give_back = end_query;
        q.owner = m;
    }
    return q;
}

struct query meta_query(struct meta *m, struct err *err, struct sql sql)
{
    return meta_query_as(m, false, err, sql);
}

int meta_sum(struct meta *m, bool local, struct err *err, uint64_t *out,
             struct sql sql)
{
    int rc = 0;

    *out = 0;
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        uint64_t own;

        rc = query_number(meta_query_as(meta_partition(m, i), local, err, sql),
                          &own);
        *out += own;
    }
    return rc;
}
