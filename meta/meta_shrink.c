#include "meta/meta_shrink.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_vfs.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

#define PAYS_BYTES ((uint64_t)16 << 20) /* free, and more than half of all */
#define LOOK_MS 10000
#define AGAIN_MS 600000 /* after one that failed, or was given up */
#define ROOM_BYTES ((uint64_t)64 << 20)    /* that stay free beside the copy */
#define KEPT_BYTES_MAX ((size_t)128 << 20) /* of the log, in memory */
#define FEW_BYTES \
    ((size_t)64 << 10) /* may be missing when it is put in place */
#define ROUNDS_MAX 100
#define TRIES_MAX 100 /* to put it in place between reads that take long */
#define TRY_AGAIN_MS 100
#define GO_ON_EVERY 20000 /* instructions of SQLite */

struct meta_shrink {
    struct meta *m;
    char *path, *old_path;
    struct work work;
    struct loop_call done_call;
    /* The loop's. */
    bool working;
    uint64_t look_ms;
    /* Under apply_mutex. */
    bool asked;  /* ... to shrink; stands until there is room */
    bool unseen; /* ... since the keeper looked last */
    bool shrinking;
    uint64_t free_bytes; /* of the database */
    uint64_t rest_ms;    /* until then none is begun unasked */
    bool keeping;
    struct meta_entry *kept, **kept_tail;
    size_t kept_bytes;
};

bool meta_shrink_pays(uint64_t pages, uint64_t free_pages, uint64_t page_bytes)
{
    return free_pages > pages / 2 && free_pages * page_bytes >= PAYS_BYTES;
}

struct meta_shrink *meta_shrink_new(struct meta *m)
{
    struct meta_shrink *s = mem_alloc(sizeof *s);

    s->m = m;
    s->path = mem_printf("%s/shrink.db", m->dir);
    s->old_path = mem_printf("%s/shrink.old", m->dir);
    s->kept_tail = &s->kept;
    return s;
}

void meta_shrink_free(struct meta_shrink *s)
{
    if (s != NULL) {
        CHECK(s->kept == NULL);
        free(s->old_path);
        free(s->path);
        free(s);
    }
}

/* ---- entries that the copy misses ---- */

void meta_shrink_keep(struct meta_shrink *s, struct meta_entry *e)
{
    bool keeping;

    pthread_mutex_lock(&s->m->apply_mutex);
    keeping = s->keeping;
    if (keeping) {
        e->next = NULL;
        *s->kept_tail = e;
        s->kept_tail = &e->next;
        s->kept_bytes += e->len;
    }
    pthread_mutex_unlock(&s->m->apply_mutex);
    if (!keeping) {
        meta_entry_free(e);
    }
}

/* All that were kept; *@bytes: of them. apply_mutex held. */
static struct meta_entry *take_kept(struct meta_shrink *s, size_t *bytes)
{
    struct meta_entry *list = s->kept;

    *bytes = s->kept_bytes;
    s->kept = NULL;
    s->kept_tail = &s->kept;
    s->kept_bytes = 0;
    return list;
}

static void set_keeping(struct meta_shrink *s, bool keeping)
{
    struct meta_entry *list = NULL;
    size_t bytes;

    pthread_mutex_lock(&s->m->apply_mutex);
    s->keeping = keeping;
    if (!keeping) {
        list = take_kept(s, &bytes);
    }
    pthread_mutex_unlock(&s->m->apply_mutex);
    while (list != NULL) {
        struct meta_entry *next = list->next;
        meta_entry_free(list);
        list = next;
    }
}

/* Frees @list. */
static int apply_list(struct meta_apply *a, struct meta_entry *list,
                      struct err *err)
{
    int rc = meta_apply_begin(a, err);

    while (list != NULL) {
        struct meta_entry *next = list->next;
        if (rc == 0 && list->data != NULL) {
            rc = meta_apply_entry(a, list->index, list->data, list->len, NULL,
                                  err);
        } else if (rc == 0) {
            meta_apply_empty(a, list->index);
        }
        meta_entry_free(list);
        list = next;
    }
    return rc == 0 ? meta_apply_commit(a, err) : rc;
}

int meta_shrink_finish(struct meta_shrink *s, struct err *err)
{
    struct meta *m = s->m;
    size_t bytes;
    int rc = apply_list(&m->apply, take_kept(s, &bytes), err);

    s->keeping = false;
    m->shown = m->apply.state;
    atomic_store(&m->clock_ms, m->shown.clock_ms);
    atomic_store(&m->latest_ms, m->shown.latest_ms);
    m->applied = m->apply.state.applied;
    return rc;
}

/* ---- the keeper ---- */

/* Is there room for @bytes more, and for what others write meanwhile? */
static bool has_room(const struct meta_shrink *s, uint64_t bytes)
{
    uint64_t free_bytes, size_bytes;

    return fs_space(s->m->dir, &free_bytes, &size_bytes, NULL) != 0 ||
           free_bytes >= bytes + ROOM_BYTES;
}

static bool gives_up(struct meta_shrink *s)
{
    bool full;

    pthread_mutex_lock(&s->m->apply_mutex);
    full = s->kept_bytes > KEPT_BYTES_MAX;
    pthread_mutex_unlock(&s->m->apply_mutex);
    return full || meta_readers_ended(s->m->readers) || !has_room(s, 0);
}

/* SQLite asks it in the middle of a statement. */
static int on_progress(void *arg)
{
    return gives_up(arg);
}

/* Copy all rows, as they are at one moment. */
static int copy_rows(struct meta_shrink *s, struct err *err)
{
    sqlite3 *db = NULL;
    char *text = sqlite3_mprintf("PRAGMA page_size = %d; VACUUM INTO %Q",
                                 META_DB_PAGE, s->path);
    int done = sqlite3_open_v2(s->m->db_path, &db,
                               SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                               meta_vfs());
    int rc = 0;

    CHECK(text != NULL);
    if (done == SQLITE_OK) {
        sqlite3_busy_timeout(db, META_DB_BUSY_MS);
        sqlite3_progress_handler(db, GO_ON_EVERY, on_progress, s);
        done = sqlite3_exec(db, text, NULL, NULL, NULL);
    }
    if (done == SQLITE_INTERRUPT) {
        rc = err_set(err, ERR_BUSY,
                     "gave up, because the server is busy, is short of disk "
                     "space, or is stopping");
    } else if (done != SQLITE_OK) {
        rc = err_set(err, ERR_IO, "%s: %s", s->path, sqlite3_errmsg(db));
    }
    sqlite3_close(db);
    sqlite3_free(text);
    return rc;
}

/* Apply to the copy what came since, until little is missing. */
static int catch_up(struct meta_shrink *s, struct err *err)
{
    struct meta_db db;
    struct meta_apply apply;
    size_t bytes = KEPT_BYTES_MAX;
    int rc = meta_db_open(&db, s->path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_apply_init(&apply, &db, err);
    apply.partition = s->m->partition;
    for (int i = 0; rc == 0 && bytes > FEW_BYTES; i++) {
        struct meta_entry *list;
        pthread_mutex_lock(&s->m->apply_mutex);
        list = take_kept(s, &bytes);
        pthread_mutex_unlock(&s->m->apply_mutex);
        rc = apply_list(&apply, list, err);
        if (rc == 0 && (i == ROUNDS_MAX || gives_up(s))) {
            rc = err_set(err, ERR_BUSY,
                         "gave up: the copy cannot catch up with new writes");
        }
    }
    if (rc != 0) {
        meta_db_close(&db);
        return rc;
    }
    rc = meta_db_finish(&db, err); /* the last: its WAL goes into the file */
    return rc == 0 ? db_files_sync(s->path, err) : rc;
}

/* A file system frees the blocks of a large file when its last name goes, which
 * takes long. That is not to be while writes wait, so the old files have
 * another name until then. Where there are no links, they wait. */
static void name_again(struct meta_shrink *s)
{
    char *wal = mem_printf("%s-wal", s->m->db_path);
    char *old_wal = mem_printf("%s-wal", s->old_path);

    if (link(s->m->db_path, s->old_path) != 0 || link(wal, old_wal) != 0) {
        log_errf(LOG_DEBUG, "catalogue: could not hard-link the old database",
                 "%s", strerror(errno));
    }
    free(old_wal);
    free(wal);
}

/* Try once to put the copy in the place of the database. Returns false if reads
 * were in the way. *@held_ms is how long writes waited. */
static bool put_in_place(struct meta_shrink *s, uint64_t *held_ms)
{
    bool done;

    /* What came while the first copies the WAL is little for the second, and
     * next to nothing is left to do between two transactions. */
    meta_checkpoint(s->m);
    meta_checkpoint(s->m);
    name_again(s);
    *held_ms = clock_mono_ms();
    done = meta_swap_database(s->m, s->path, 0);
    *held_ms = clock_mono_ms() - *held_ms;
    db_files_remove(s->old_path);
    return done;
}

static int shrink(struct meta_shrink *s, uint64_t *held_ms, struct err *err)
{
    bool done = false;
    int rc;

    db_files_remove(s->path);
    set_keeping(s, true);
    rc = copy_rows(s, err);
    for (int i = 0; rc == 0 && !done; i++) {
        rc = i < TRIES_MAX
                 ? catch_up(s, err)
                 : err_set(err, ERR_BUSY,
                           "gave up: long reads kept the database in use");
        done = rc == 0 && put_in_place(s, held_ms);
        if (rc == 0 && !done) {
            clock_sleep_ms(TRY_AGAIN_MS);
        }
    }
    set_keeping(s, false);
    if (rc != 0 && !meta_readers_ended(s->m->readers)) {
        fs_wipe(s->path, NULL); /* it may have what was erased meanwhile */
    }
    db_files_remove(s->path);
    return rc;
}

static int read_number(struct meta_db *db, const char *pragma, uint64_t *out,
                       struct err *err)
{
    sqlite3_stmt *q = NULL;
    int rc = 0;

    if (sqlite3_prepare_v2(db->sqlite, pragma, -1, &q, NULL) != SQLITE_OK ||
        sqlite3_step(q) != SQLITE_ROW) {
        rc = meta_db_error(db, pragma, err);
    } else {
        *out = column_u64(q, 0);
    }
    sqlite3_finalize(q);
    return rc;
}

/* How large the database is. */
struct extent {
    uint64_t pages, free_pages, page_bytes;
};

static int measure(struct meta_shrink *s, struct extent *out, struct err *err)
{
    struct meta_db *db = &s->m->checkpoint_db;
    int rc = read_number(db, "PRAGMA page_count", &out->pages, err);

    if (rc == 0) {
        rc = read_number(db, "PRAGMA freelist_count", &out->free_pages, err);
    }
    if (rc == 0) {
        rc = read_number(db, "PRAGMA page_size", &out->page_bytes, err);
    }
    if (rc == 0) {
        pthread_mutex_lock(&s->m->apply_mutex);
        s->free_bytes = out->free_pages * out->page_bytes;
        pthread_mutex_unlock(&s->m->apply_mutex);
    }
    return rc;
}

/* Is it to shrink now? Who asks while this looks is heard by the next look. */
static int look(struct meta_shrink *s, bool *begin, struct err *err)
{
    struct extent e = {0};
    bool asked, wanted, room;
    int rc;

    pthread_mutex_lock(&s->m->apply_mutex);
    asked = s->asked;
    s->asked = false;
    pthread_mutex_unlock(&s->m->apply_mutex);
    rc = measure(s, &e, err);
    if (rc != 0) {
        return rc;
    }
    room = has_room(s, (e.pages - e.free_pages) * e.page_bytes);
    pthread_mutex_lock(&s->m->apply_mutex);
    wanted = asked ? e.free_pages > 0 || e.page_bytes != META_DB_PAGE
                   : meta_shrink_pays(e.pages, e.free_pages, e.page_bytes) &&
                         clock_mono_ms() >= s->rest_ms;
    *begin = wanted && room;
    s->asked = s->asked || (asked && wanted && !room);
    s->shrinking = *begin;
    pthread_mutex_unlock(&s->m->apply_mutex);
    return 0;
}

static void work_in_keeper(struct work *w)
{
    struct meta_shrink *s = LIST_OF(w, struct meta_shrink, work);
    struct err err = {{0}};
    struct extent e;
    bool begin = false;
    int rc = look(s, &begin, &err);

    if (begin) {
        uint64_t begun_ms = clock_mono_ms(), held_ms = 0;
        rc = shrink(s, &held_ms, &err);
        if (rc == 0) {
            log_errf(LOG_INFO, "catalogue: the database has shrunk",
                     "took %llu ms, and blocked writes for %llu ms",
                     (unsigned long long)(clock_mono_ms() - begun_ms),
                     (unsigned long long)held_ms);
            rc = measure(s, &e, &err);
        }
        pthread_mutex_lock(&s->m->apply_mutex);
        s->shrinking = false;
        s->rest_ms = rc != 0 ? clock_mono_ms() + AGAIN_MS : 0;
        pthread_mutex_unlock(&s->m->apply_mutex);
    }
    if (rc != 0 && !meta_readers_ended(s->m->readers)) {
        log_errf(LOG_WARN, "catalogue: could not shrink the database", "%s",
                 err.text);
    }
    loop_post(s->m->loop, &s->done_call);
}

/* ---- the loop ---- */

static void on_done(struct loop_call *call)
{
    struct meta_shrink *s = LIST_OF(call, struct meta_shrink, done_call);

    s->working = false;
}

void meta_shrink_tick(struct meta_shrink *s)
{
    uint64_t now = clock_mono_ms();
    bool due;

    if (s->working || s->m->holding) {
        return; /* holding: a member needs the keeper and the log */
    }
    pthread_mutex_lock(&s->m->apply_mutex);
    due = s->unseen || now >= s->look_ms;
    s->unseen = false;
    pthread_mutex_unlock(&s->m->apply_mutex);
    if (!due) {
        return;
    }
    s->look_ms = now + LOOK_MS;
    s->work.fn = work_in_keeper;
    s->done_call.fn = on_done;
    s->working = workers_run(s->m->keeper, &s->work);
}

bool meta_shrink_idle(const struct meta_shrink *s)
{
    return !s->working;
}

/* ---- any thread ---- */

void meta_shrink(struct meta *m)
{
    /* What was deleted before is to be deleted here, too. Without a leader it
     * is what this member has. */
    meta_barrier(m, NULL);
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *part = meta_partition(m, i);
        pthread_mutex_lock(&part->apply_mutex);
        part->shrink->asked = true;
        part->shrink->unseen = true;
        pthread_mutex_unlock(&part->apply_mutex);
    }
}

void meta_shrink_stats(const struct meta_shrink *s, struct meta_stats *out)
{
    out->database_free_bytes = s->free_bytes;
    out->shrinking = s->shrinking;
}
