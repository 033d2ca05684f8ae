#include "meta/space/meta_shrink.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/number.h"
#include "base/text.h"
#include "meta/damage/meta_compare.h"
#include "meta/damage/meta_damage.h"
#include "meta/damage/meta_repair.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/page_file.h"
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
#define GO_ON_EVERY 20000             /* instructions of SQLite */
#define PIECE_BYTES ((size_t)1 << 20) /* of the copy, verified at a time */
/* Between two attempts to fetch a copy: this, and as long as the last one took,
 * because each may cost another member a copy. */
#define REPAIR_MS 1000

static const struct alarm_kind unchecked = {
    "catalogue-unchecked",
    "The catalogue has no checksums yet, so damage to it may go unnoticed.",
    "Free enough space for a copy of the catalogue on its disk, or wait until "
    "fewer writes arrive. The server tries again by itself, or at once after "
    "\"godwit catalogue shrink\"."};

struct meta_shrink {
    struct meta *m;
    char *path, *old_path;
    struct work work;
    struct loop_call done_call;
    /* The loop's. */
    bool working;
    uint64_t begun_ms, look_ms; /* of the last look, and the next */
    bool was_urgent;            /* at the last look */
    /* The keeper's. */
    bool fetched;    /* the copy is another member's */
    uint32_t source; /* that member; 0: any with an intact copy */
    /* Under apply_mutex. */
    uint32_t wanted_source; /* meta_replace_begin; 0 once that has ended */
    int replace_status;
    struct err replace_why;
    bool asked;  /* ... to shrink; stands until there is room */
    bool unseen; /* ... since the keeper looked last */
    bool shrinking;
    bool adds_sums;      /* meta_add_checksums */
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
        alarm_clear(&unchecked, s->m->partition);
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
    size_t bytes;

    s->keeping = false;
    return apply_list(&s->m->apply, take_kept(s, &bytes), err);
}

/* Is the database to get checksums? apply_mutex held. */
static bool needs_sums(const struct meta_shrink *s)
{
    return s->adds_sums && !s->m->has_sums;
}

/* ---- the keeper ---- */

/* Is there room for @bytes more, and for what others write meanwhile? */
static bool has_room(const struct meta_shrink *s, uint64_t bytes)
{
    uint64_t free_bytes, size_bytes;

    return fs_space(s->m->dir, &free_bytes, &size_bytes, NULL) != 0 ||
           free_bytes >= bytes + ROOM_BYTES;
}

/* A repair keeps any number of entries. The log holds the same bytes in memory
 * anyway, as no snapshot is taken while the keeper is busy. */
static bool gives_up(struct meta_shrink *s)
{
    bool full;

    pthread_mutex_lock(&s->m->apply_mutex);
    full = !s->fetched && s->kept_bytes > KEPT_BYTES_MAX;
    pthread_mutex_unlock(&s->m->apply_mutex);
    return full || meta_readers_ended(s->m->readers) || !has_room(s, 0);
}

/* SQLite asks it in the middle of a statement. */
static int on_progress(void *arg)
{
    return gives_up(arg);
}

/* Copy all rows, as they are at one moment; with checksums if @sums. */
static int copy_rows(struct meta_shrink *s, bool sums, struct err *err)
{
    struct meta_db db = {.sqlite = NULL};
    char *setup = sqlite3_mprintf(
        "PRAGMA page_size = %d; PRAGMA secure_delete = ON", META_DB_PAGE);
    char *copy = sqlite3_mprintf("VACUUM INTO %Q", s->path);
    int rc = 0;

    CHECK(setup != NULL && copy != NULL);
    if (sqlite3_open_v2(s->m->db_path, &db.sqlite,
                        SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX,
                        sums ? meta_vfs_with_sums() : meta_vfs()) !=
        SQLITE_OK) {
        rc = meta_db_error(&db, s->m->db_path, err);
    } else {
        sqlite3_busy_timeout(db.sqlite, META_DB_BUSY_MS);
        sqlite3_progress_handler(db.sqlite, GO_ON_EVERY, on_progress, s);
        rc = meta_db_check(db.sqlite, err);
    }
    rc = rc == 0 ? meta_db_exec(&db, setup, err) : rc;
    if (rc == 0 && sums) {
        meta_db_reserve_sums(db.sqlite);
    }
    if (rc == 0 &&
        sqlite3_exec(db.sqlite, copy, NULL, NULL, NULL) != SQLITE_OK) {
        rc = meta_db_error(&db, s->path, err);
    }
    if (rc == ERR_CLOSED) {
        rc = err_set(err, ERR_BUSY,
                     "gave up, because the server is busy, is short of disk "
                     "space, or is stopping");
    }
    meta_db_close(&db);
    sqlite3_free(copy);
    sqlite3_free(setup);
    return rc;
}

/* Reads the copy back, which verifies its checksums. */
static int verify_copy(struct meta_shrink *s, struct err *err)
{
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    struct page_file f;
    int rc = page_file_open(&f, s->path, err);

    for (uint64_t at = 0; rc == 0 && at < f.size; at += PIECE_BYTES) {
        uint64_t left = f.size - at;
        rc =
            meta_readers_ended(s->m->readers)
                ? err_set(err, ERR_CLOSED, "the catalogue is closing")
                : page_file_read(
                      &f, piece,
                      left < PIECE_BYTES ? (size_t)left : PIECE_BYTES, at, err);
    }
    page_file_close(&f);
    free(piece);
    return rc;
}

/* The copy must have the entries that were not kept. */
static int make_copy(struct meta_shrink *s, struct err *err)
{
    struct meta *m = s->m;
    uint64_t applied, dropped;
    bool sums;
    int rc;

    pthread_mutex_lock(&m->apply_mutex);
    applied = m->applied;
    dropped = m->dropped;
    sums = m->has_sums || needs_sums(s);
    pthread_mutex_unlock(&m->apply_mutex);
    if (s->source != 0) {
        return meta_repair_fetch_verified(m->repair, s->source, s->path,
                                          larger_u64(applied, dropped), err);
    }
    if (s->fetched) {
        return meta_repair_fetch(m->repair, s->path,
                                 larger_u64(applied, dropped), err);
    }
    rc = atomic_load(&m->stalled) ? err_set(err, ERR_IO, META_STALLED_TEXT)
                                  : copy_rows(s, sums, err);
    return rc == 0 && sums ? verify_copy(s, err) : rc;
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
    if (!meta_damaged(s->m)) {
        meta_checkpoint(s->m);
        meta_checkpoint(s->m);
        name_again(s);
    }
    *held_ms = clock_mono_ms();
    done = meta_swap_database(s->m, s->path, 0);
    *held_ms = clock_mono_ms() - *held_ms;
    db_files_remove(s->old_path);
    return done;
}

/* Replaces the database by a copy of it or, if @fetch, of another member's. On
 * success, it logs @success. */
static int replace(struct meta_shrink *s, bool fetch, const char *success,
                   struct err *err)
{
    uint64_t begun_ms = clock_mono_ms(), held_ms = 0;
    bool done = false;
    int rc;

    s->fetched = fetch;
    db_files_remove(s->path);
    set_keeping(s, true);
    rc = make_copy(s, err);
    for (int i = 0; rc == 0 && !done; i++) {
        rc = i < TRIES_MAX
                 ? catch_up(s, err)
                 : err_set(err, ERR_BUSY,
                           "gave up: long reads kept the database in use");
        done = rc == 0 && put_in_place(s, &held_ms);
        if (rc == 0 && !done) {
            clock_sleep_ms(TRY_AGAIN_MS);
        }
    }
    set_keeping(s, false);
    if (rc != 0 && !meta_readers_ended(s->m->readers)) {
        fs_wipe(s->path, NULL); /* it may have what was erased meanwhile */
    }
    db_files_remove(s->path);
    if (rc == 0) {
        log_errf(LOG_INFO, success,
                 "took %llu ms, and blocked writes for %llu ms",
                 (unsigned long long)(clock_mono_ms() - begun_ms),
                 (unsigned long long)held_ms);
    }
    return rc;
}

/* How large the database is. */
struct extent {
    uint64_t pages, free_pages, page_bytes;
};

static int measure(struct meta_shrink *s, struct extent *out, struct err *err)
{
    struct meta_db *db = &s->m->checkpoint_db;
    int rc =
        query_number(sql_open_once(db, err, "PRAGMA page_count"), &out->pages);

    if (rc == 0) {
        rc = query_number(sql_open_once(db, err, "PRAGMA freelist_count"),
                          &out->free_pages);
    }
    if (rc == 0) {
        rc = query_number(sql_open_once(db, err, "PRAGMA page_size"),
                          &out->page_bytes);
    }
    if (rc == 0) {
        pthread_mutex_lock(&s->m->apply_mutex);
        s->free_bytes = out->free_pages * out->page_bytes;
        pthread_mutex_unlock(&s->m->apply_mutex);
    }
    return rc;
}

enum reason { NO_REASON, TO_SHRINK, TO_ADD_SUMS, TO_REPAIR };

/* Without checksums, a copy could hide damage. apply_mutex held. */
static enum reason reason_to_copy(const struct meta_shrink *s,
                                  const struct extent *e, bool asked)
{
    if (!asked && clock_mono_ms() < s->rest_ms) {
        return NO_REASON;
    }
    if (meta_damaged(s->m)) {
        return s->m->has_sums ? TO_REPAIR : NO_REASON;
    }
    if (needs_sums(s)) {
        return TO_ADD_SUMS;
    }
    return (asked ? e->free_pages > 0 || e->page_bytes != META_DB_PAGE
                  : meta_shrink_pays(e->pages, e->free_pages, e->page_bytes))
               ? TO_SHRINK
               : NO_REASON;
}

/* Is it to be copied now? Who asks while this looks is heard by the next look.
 */
static int look(struct meta_shrink *s, enum reason *begin, struct err *err)
{
    char size[TEXT_SIZE_MAX];
    struct extent e = {0};
    enum reason reason;
    uint64_t bytes;
    bool asked, room;
    int rc;

    pthread_mutex_lock(&s->m->apply_mutex);
    asked = s->asked;
    s->asked = false;
    pthread_mutex_unlock(&s->m->apply_mutex);
    rc = measure(s, &e, err);
    if (rc != 0) {
        return rc;
    }
    bytes = (e.pages - e.free_pages) * e.page_bytes;
    room = has_room(s, bytes);
    pthread_mutex_lock(&s->m->apply_mutex);
    reason = reason_to_copy(s, &e, asked);
    *begin = room ? reason : NO_REASON;
    s->asked = s->asked || (asked && reason != NO_REASON && !room);
    s->shrinking = *begin != NO_REASON;
    pthread_mutex_unlock(&s->m->apply_mutex);
    if (reason == TO_ADD_SUMS && !room) {
        alarm_raise(&unchecked, s->m->partition,
                    "%s: adding checksums needs %s of free space", s->m->dir,
                    text_size_human(bytes + ROOM_BYTES, size));
    }
    return 0;
}

static void copy_if_due(struct meta_shrink *s)
{
    static const char *const successes[] = {
        [TO_SHRINK] = "catalogue: the database has shrunk",
        [TO_ADD_SUMS] = "catalogue: the database now has checksums",
        [TO_REPAIR] = "catalogue: the database was rewritten without damage"};
    struct err err = {{0}};
    struct extent e;
    enum reason reason = NO_REASON;
    int rc = look(s, &reason, &err);

    if (reason != NO_REASON) {
        rc = replace(s, false, successes[reason], &err);
        rc = rc == 0 ? measure(s, &e, &err) : rc;
        pthread_mutex_lock(&s->m->apply_mutex);
        s->shrinking = false;
        s->rest_ms = rc != 0 ? clock_mono_ms() + AGAIN_MS : 0;
        if (rc == ERR_IO && meta_damaged(s->m)) {
            s->rest_ms = UINT64_MAX; /* a row needs the damaged page */
        }
        pthread_mutex_unlock(&s->m->apply_mutex);
    }
    if (rc == 0 || meta_readers_ended(s->m->readers)) {
        return;
    }
    log_errf(LOG_WARN,
             reason > TO_SHRINK ? "catalogue: could not rewrite the database"
                                : "catalogue: could not shrink the database",
             "%s", err.text);
    if (reason == TO_ADD_SUMS && !meta_damaged(s->m)) {
        alarm_raise(&unchecked, s->m->partition, "%s", err.text);
    }
}

static int replace_by_fetching(struct meta_shrink *s, const char *success,
                               struct err *err)
{
    struct stat st;

    if (!has_room(s,
                  stat(s->m->db_path, &st) == 0 ? (uint64_t)st.st_size : 0)) {
        return err_set(err, ERR_FULL, "the disk has no space for another copy");
    }
    return replace(s, true, success, err);
}

static void replace_if_wanted(struct meta_shrink *s)
{
    struct err err = {{0}};
    int rc;

    pthread_mutex_lock(&s->m->apply_mutex);
    s->source = s->wanted_source;
    pthread_mutex_unlock(&s->m->apply_mutex);
    if (s->source == 0) {
        return;
    }
    rc = replace_by_fetching(
        s, "catalogue: the database was replaced by that of the majority",
        &err);
    s->source = 0;
    pthread_mutex_lock(&s->m->apply_mutex);
    s->wanted_source = 0;
    s->replace_status = rc;
    s->replace_why = err;
    if (rc == 0) { /* a followed copy may have been made from the wrong rows */
        meta_feed_break(&s->m->feed);
    }
    pthread_mutex_unlock(&s->m->apply_mutex);
}

/* Returns false if no other member has an intact copy either. */
static bool repair(struct meta_shrink *s)
{
    struct err err = {{0}};
    int rc = replace_by_fetching(
        s, "catalogue: the damaged database was replaced", &err);

    meta_repair_tried(s->m->repair, rc == 0 ? "" : err.text);
    if (rc == 0) {
        pthread_mutex_lock(&s->m->apply_mutex);
        s->rest_ms = 0;
        pthread_mutex_unlock(&s->m->apply_mutex);
    }
    return rc != ERR_CORRUPT;
}

static void work_in_keeper(struct work *w)
{
    struct meta_shrink *s = LIST_OF(w, struct meta_shrink, work);
    struct meta *m = s->m;

    replace_if_wanted(s);
    if (!(m->net != NULL && meta_damaged(m) && repair(s)) &&
        !atomic_load(&m->stalled)) {
        copy_if_due(s);
    }
    if (m->has_sums) { /* it changes only while the keeper waits for that */
        alarm_clear(&unchecked, m->partition);
    }
    loop_post(m->loop, &s->done_call);
}

/* ---- the loop ---- */

static void on_done(struct loop_call *call)
{
    struct meta_shrink *s = LIST_OF(call, struct meta_shrink, done_call);
    uint64_t now = clock_mono_ms();

    s->working = false;
    s->look_ms = s->m->net != NULL && meta_damaged(s->m)
                     ? now + REPAIR_MS + (now - s->begun_ms)
                     : now + LOOK_MS;
}

void meta_shrink_tick(struct meta_shrink *s)
{
    bool damaged = meta_damaged(s->m), urgent, due;

    if (s->working || (!damaged && raft_core_offer_is_fetched(
                                       raft_driver_core(s->m->driver)))) {
        return; /* one copy of the database at a time is enough for the disk */
    }
    pthread_mutex_lock(&s->m->apply_mutex);
    urgent = damaged || needs_sums(s);
    due = s->unseen || (urgent && !s->was_urgent) ||
          clock_mono_ms() >= s->look_ms;
    s->unseen = false;
    pthread_mutex_unlock(&s->m->apply_mutex);
    s->was_urgent = urgent;
    if (!due) {
        return;
    }
    s->begun_ms = clock_mono_ms();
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

void meta_add_checksums(struct meta *m)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *part = meta_partition(m, i);
        pthread_mutex_lock(&part->apply_mutex);
        part->shrink->adds_sums = true;
        pthread_mutex_unlock(&part->apply_mutex);
    }
}

void meta_replace_begin(struct meta *m, uint32_t from)
{
    CHECK(m->net != NULL && from != 0);
    pthread_mutex_lock(&m->apply_mutex);
    m->shrink->wanted_source = from;
    m->shrink->unseen = true;
    pthread_mutex_unlock(&m->apply_mutex);
}

bool meta_replace_ended(struct meta *m, int *status, struct err *err)
{
    const struct meta_shrink *s = m->shrink;
    bool ended;

    pthread_mutex_lock(&m->apply_mutex);
    ended = s->wanted_source == 0;
    if (ended) {
        *status = s->replace_status;
        err_set(err, *status, "%s", s->replace_why.text);
    } else if (meta_readers_ended(m->readers)) {
        ended = true;
        *status = err_set(err, ERR_CLOSED, "the catalogue is closing");
    }
    pthread_mutex_unlock(&m->apply_mutex);
    return ended;
}

void meta_shrink_stats(const struct meta_shrink *s, struct meta_stats *out)
{
    out->database_free_bytes = s->free_bytes;
    out->shrinking = s->shrinking;
}
