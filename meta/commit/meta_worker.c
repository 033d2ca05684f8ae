/* The apply thread: entries to rows, then answers. */
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "base/threads/loop.h"
#include "meta/command/command_refusal.h"
#include "meta/damage/meta_damage.h"
#include "meta/damage/meta_repair.h"
#include "meta/damage/meta_stops.h"
#include "meta/db/db_damage.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_era.h"
#include "meta/db/meta_wal.h"
#include "meta/disk/meta_stop.h"
#include "meta/meta_core.h"
#include "meta/raft/raft_entry.h"
#include "meta/read/meta_internal.h"
#include "meta/space/meta_shrink.h"

/* That writes wait for reads to end, so that a database that has shrunk can be
 * put in place; it is tried again. */
#define SHRUNK_WAIT_MS 20

/* ---- the apply thread ---- */

static void answer(struct meta_proposal *p)
{
    loop_cork(); /* one wake-up for each loop, not for each answer */
    while (p != NULL) {
        struct meta_proposal *next = p->next;
        p->next = NULL;
        p->done(p); /* p may be gone now */
        p = next;
    }
    loop_uncork();
}

static void observe(struct meta *m, const struct meta_proposal *p)
{
    uint64_t now = p != NULL ? clock_mono_us() : 0;

    for (; p != NULL; p = p->next) {
        metric_observe_us(m->commit_seconds, now - p->queued_us);
    }
}

/* Other members may apply the entry, so its outcome is unknown. */
static void fail_proposals(struct meta_entry *e, const char *why)
{
    for (struct meta_proposal *p = e->proposals; p != NULL; p = p->next) {
        p->status = err_set(&p->err, ERR_UNKNOWN, "%s", why);
        p->body = p->version = 0;
    }
}

static int apply_one(struct meta *m, struct meta_entry *e, struct err *err)
{
    struct meta_proposal *p = e->proposals;
    size_t i = 0;
    int rc;

    for (; p != NULL; p = p->next) {
        m->results[i++] = (struct meta_result){.codes = p->codes};
    }
    CHECK(i == e->count);
    if (e->index <= m->apply.state.applied) { /* a copy brought it */
        fail_proposals(e, err_text(ERR_UNKNOWN));
        return 0;
    }
    rc = meta_apply_entry(&m->apply, e->index, e->data, e->len,
                          i > 0 ? m->results : NULL, err);
    if (rc != 0) {
        return rc;
    }
    i = 0;
    for (p = e->proposals; p != NULL; p = p->next, i++) {
        p->status = m->results[i].status;
        p->body = m->results[i].body;
        p->version = m->results[i].version;
        if (p->status != 0) {
            command_refusal_explain(p->command, p->command_len, p->status,
                                    p->body, &p->err);
        }
    }
    return 0;
}

void meta_watch_set(struct meta *one, struct meta_watch *w,
                    void (*fn)(void *arg), void *arg)
{
    pthread_mutex_lock(&one->apply_mutex);
    w->fn = fn;
    w->arg = arg;
    pthread_mutex_unlock(&one->apply_mutex);
}

/* Lock held. */
static void tell(struct meta_watch *w, uint64_t changes)
{
    if (w->told != changes && w->fn != NULL) {
        w->fn(w->arg);
    }
    w->told = changes;
}

/* Applies @list in one transaction. Returns false, with the transaction rolled
 * back, if the database is damaged. Any other failure ends the process. */
static bool commit(struct meta *m, struct meta_entry *list, struct err *err)
{
    uint64_t erased = m->apply.erased, moved = m->apply.moved;
    int rc = meta_apply_begin(&m->apply, err);

    for (struct meta_entry *e = list; e != NULL && rc == 0; e = e->next) {
        if (e->data != NULL) {
            rc = apply_one(m, e, err);
        } else {
            meta_apply_empty(&m->apply, e->index);
        }
    }
    rc = rc == 0 ? meta_learn_format(m, err) : rc;
    meta_readers_changing(m->readers, true);
    rc = rc == 0 ? meta_apply_commit(&m->apply, err) : rc;
    meta_readers_changing(m->readers, false);
    if (rc == 0) {
        return true;
    }
    /* Rows that contradict each other, as after a lost write, are damage too.
     * A member that ended here would meet the same entry at each start. */
    if (rc == ERR_CORRUPT && m->net != NULL) {
        db_damage_note(m->db_path, DB_DAMAGE_FILE, "%s", err->text);
    }
    if ((rc != ERR_IO && rc != ERR_CORRUPT) || !meta_damaged(m) ||
        (meta_apply_rollback(&m->apply, NULL) != 0 && m->net == NULL)) {
        meta_stop("apply", err->text);
    }
    m->apply.erased = erased;
    m->apply.moved = moved;
    return false;
}

/* Lock held. */
static void show_applied(struct meta *m)
{
    m->applied = m->apply.state.applied;
    m->shown = m->apply.state;
    m->shown_commands = m->apply.commands;
    m->erased = m->apply.erased > m->erased ? m->apply.erased : m->erased;
    m->moved = m->apply.moved;
    atomic_store(&m->access_revision, m->apply.access_changes);
    atomic_store(&m->clock_ms, m->shown.clock_ms);
    atomic_store(&m->latest_ms, m->shown.latest_ms);
    tell(&m->on_events, m->apply.events);
    tell(&m->on_layout, m->apply.layouts);
    tell(&m->on_move, m->apply.moves);
    tell(&m->on_owed, m->apply.owed);
}

/* Answers @list, which was committed unless the member is stalled. */
static void finish(struct meta *m, struct meta_entry *list)
{
    size_t bytes = 0, count = 0;
    uint64_t last = 0;

    for (const struct meta_entry *e = list; e != NULL; e = e->next) {
        count += e->data != NULL;
        bytes += e->len;
        last = e->index;
    }
    pthread_mutex_lock(&m->apply_mutex);
    CHECK(bytes <= m->behind_bytes);
    m->behind_bytes -= bytes;
    if (atomic_load(&m->stalled)) {
        m->dropped = last;
        meta_feed_break(&m->feed);
    } else {
        meta_feed_add(&m->feed, list);
        m->shown_entries += count;
        m->shown_ms = clock_mono_ms();
        show_applied(m);
    }
    pthread_cond_broadcast(&m->apply_done);
    pthread_mutex_unlock(&m->apply_mutex);
    meta_net_applied(m->net_calls);
    while (list != NULL) {
        struct meta_entry *next = list->next;
        observe(m, list->proposals);
        answer(list->proposals);
        list->proposals = NULL;
        meta_shrink_keep(m->shrink, list);
        list = next;
    }
}

/* A single server counts @e as applied, though it has changed nothing. That
 * must be durable before anything is acknowledged that relies on it. It cannot
 * be done to an entry that an earlier process may have acknowledged, nor if the
 * next start, without the damaged WAL, would apply the entry after all. */
static void pass_over(struct meta *m, struct meta_entry *e, struct err *err)
{
    struct raft_tap *tap = atomic_load(&m->tap);

    if (meta_repair_needs_log(m)) {
        meta_stop("apply", err->text);
    }
    if (e->index <= m->replay_end) {
        meta_stop(
            "the catalogue lacks writes that cannot be applied again; "
            "run \"godwit catalogue restore\"",
            err->text);
    }
    fail_proposals(e, err->text);
    e->data = NULL;
    if (tap != NULL) {
        tap->pass_over(tap, e->index);
    }
    if (!commit(m, e, err) || meta_sync_applied(m, err) != 0) {
        meta_stop("apply", err->text);
    }
}

/* One transaction for all; answers only after COMMIT. */
static void apply_all(struct meta *m, struct meta_entry *list)
{
    struct err err;

    if (!atomic_load(&m->stalled) && commit(m, list, &err)) {
        finish(m, list);
        meta_keep_wal_short(m);
    } else if (m->net != NULL) {
        atomic_store(&m->stalled, true);
        for (struct meta_entry *e = list; e != NULL; e = e->next) {
            fail_proposals(e, META_STALLED_TEXT);
        }
        finish(m, list);
    } else {
        while (list != NULL) {
            struct meta_entry *e = list;
            list = e->next;
            e->next = NULL;
            if (!commit(m, e, &err)) {
                pass_over(m, e, &err);
            }
            finish(m, e);
        }
        meta_keep_wal_short(m);
    }
}

static void apply_between_stops(struct meta *m, struct meta_entry *list)
{
    while (list != NULL) {
        bool is_low = atomic_load(&m->room) == META_ROOM_LOW; /* a short WAL */
        struct meta_entry *rest =
            meta_stops_cut(m, list, is_low ? list->index : UINT64_MAX);
        apply_all(m, list);
        meta_stops_serve(m);
        list = rest;
    }
}

void meta_post_pump(struct meta *m)
{
    loop_post_once(m->loop, &m->pump_call);
}

/* What is left of the WAL goes into the database when it is closed. Somebody
 * else may have it open, and then it stays, and so does our database. */
static int take_shrunk(struct meta *m, const char *path, bool *taken,
                       struct err *err)
{
    int rc = db_files_replace(path, m->db_path, err);

    *taken = rc == 0;
    if (rc == ERR_PRECONDITION) {
        rc = db_files_rewrite_wal(m->db_path, err);
        rc = err_is_no_room(rc) ? 0 : rc; /* as when a server starts */
    }
    return rc;
}

/* Pauses the readers if the database can be closed now. One that is damaged is
 * not needed any more, so it need not be whole. */
static bool prepare_to_close(struct meta *m, bool shrunk)
{
    bool needed = !meta_damaged(m);
    struct err err;

    /* What the disk did not take of the WAL is in memory, and would be lost
     * with the last connection. For a copy of another member fold_wal sees to
     * it. */
    if ((needed &&
         (!meta_land(m) || (shrunk && meta_wal_held(m->db_path) > 0))) ||
        !meta_readers_pause(m->readers, shrunk ? SHRUNK_WAIT_MS : UINT32_MAX)) {
        return false;
    }
    if (needed && !shrunk && meta_fold_wal(m, &err) != 0) {
        log_errf(LOG_WARN,
                 "catalogue: could not replace the database with a copy", "%s",
                 err.text);
        meta_readers_resume(m->readers);
        return false;
    }
    return true;
}

/* At whatever moment the process is killed, the next start finds the old
 * database or the new one, and nothing of the other. @shrunk: as in
 * meta_swap_database. */
static bool take_database(struct meta *m, const char *path, bool shrunk)
{
    uint64_t passed = m->applied > m->dropped ? m->applied : m->dropped;
    struct err err;
    bool taken = true;
    int rc;

    if (!prepare_to_close(m, shrunk)) {
        return false;
    }
    meta_close_database(m); /* its checkpoint may be the first to see damage */
    rc = meta_damaged(m) ? db_files_displace(path, m->db_path, &err)
         : shrunk        ? take_shrunk(m, path, &taken, &err)
                         : db_files_replace(path, m->db_path, &err);
    db_watch_clear(m->damage);
    atomic_store(&m->wal_pages, 0);
    pthread_mutex_lock(&m->apply_mutex);
    if (rc == 0) {
        rc = meta_open_database(m, &err);
    }
    if (rc == 0 && shrunk && taken) {
        rc = meta_shrink_finish(m->shrink, &err);
    }
    if (rc == 0 && m->apply.state.applied < passed) {
        rc = err_set(&err, ERR_CORRUPT, "%s: its WAL is damaged", m->db_path);
    }
    if (rc != 0) {
        meta_stop("catalogue: installing a copy", err.text);
    }
    if (!shrunk) {
        meta_feed_break(&m->feed);
    }
    atomic_store(&m->stalled, false);
    show_applied(m);
    pthread_mutex_unlock(&m->apply_mutex);
    if (m->net != NULL) {
        meta_era_note(m->dir, atomic_load(&m->db_era));
    }
    meta_readers_refuse(m->readers, false);
    meta_readers_resume(m->readers);
    meta_net_applied(m->net_calls);
    return taken;
}

/* Apply thread, lock held: no transaction is open meanwhile. */
static void swap_database(struct meta *m)
{
    const char *path = m->swap_path;
    bool shrunk = m->swap_applied == 0;

    if (shrunk ||
        (m->swap_applied > m->applied && m->swap_applied >= m->dropped)) {
        pthread_mutex_unlock(&m->apply_mutex);
        m->swapped = take_database(m, path, shrunk);
        pthread_mutex_lock(&m->apply_mutex);
    }
    m->swap_path = NULL;
    pthread_cond_broadcast(&m->apply_done);
}

bool meta_swap_database(struct meta *m, const char *path, uint64_t applied)
{
    struct err err;
    bool swapped;

    if (applied != 0 && meta_note_copy(m, applied, &err) != 0) {
        log_errf(LOG_WARN,
                 "catalogue: could not replace the database with a copy", "%s",
                 err.text);
        return false;
    }
    pthread_mutex_lock(&m->apply_mutex);
    m->swap_path = path;
    m->swap_applied = applied;
    m->swapped = false;
    pthread_cond_signal(&m->apply_more);
    while (m->swap_path != NULL) {
        pthread_cond_wait(&m->apply_done, &m->apply_mutex);
    }
    swapped = m->swapped;
    pthread_mutex_unlock(&m->apply_mutex);
    db_files_wipe_displaced(m->db_path);
    return swapped;
}

void *meta_apply_main(void *arg)
{
    struct meta *m = arg;

    pthread_setname_np(pthread_self(), "meta-apply");
    for (;;) {
        struct meta_entry *list;
        struct meta_proposal *refused;
        uint64_t wipe;
        bool was_behind;

        pthread_mutex_lock(&m->apply_mutex);
        while (m->entries == NULL && m->refused == NULL &&
               m->swap_path == NULL && m->wal_wipe == 0 && !m->stopping) {
            pthread_cond_wait(&m->apply_more, &m->apply_mutex);
        }
        if (m->swap_path != NULL) {
            swap_database(m);
            pthread_mutex_unlock(&m->apply_mutex);
            continue;
        }
        wipe = m->wal_wipe;
        m->wal_wipe = 0;
        if (m->entries == NULL && m->refused == NULL && wipe == 0) {
            pthread_mutex_unlock(&m->apply_mutex);
            return NULL;
        }
        list = m->entries;
        m->entries = NULL;
        m->entries_tail = &m->entries;
        refused = m->refused;
        m->refused = NULL;
        m->refused_tail = &m->refused;
        was_behind = m->behind_bytes > META_BEHIND_BYTES_MAX;
        pthread_mutex_unlock(&m->apply_mutex);
        answer(refused);
        apply_between_stops(m, list);
        if (wipe > 0) {
            meta_wipe_wal(m, wipe);
        }
        if (was_behind) {
            meta_post_pump(m);
        }
    }
}

void meta_hand_over(struct meta *m, struct meta_entry *e)
{
    pthread_mutex_lock(&m->apply_mutex);
    /* What was applied stays: no later leader has another entry there. */
    CHECK(e->index > m->handed || (e->data == NULL && e->index == m->handed));
    e->next = NULL;
    *m->entries_tail = e;
    m->entries_tail = &e->next;
    m->behind_bytes += e->len;
    m->handed = e->index;
    pthread_cond_signal(&m->apply_more);
    pthread_mutex_unlock(&m->apply_mutex);
}

void meta_entry_free(struct meta_entry *e)
{
    raft_entry_free(e->logged);
    free(e);
}

void meta_refuse(struct meta *m, struct meta_proposal *p)
{
    pthread_mutex_lock(&m->apply_mutex);
    p->next = NULL;
    *m->refused_tail = p;
    m->refused_tail = &p->next;
    pthread_cond_signal(&m->apply_more);
    pthread_mutex_unlock(&m->apply_mutex);
}

void meta_refuse_entry(struct meta *m, struct meta_entry *e, int status,
                       const char *why)
{
    struct meta_proposal *p = e->proposals;

    while (p != NULL) {
        struct meta_proposal *next = p->next;

        if (status != 0) {
            p->status = err_set(&p->err, status, "%s", why);
        }
        meta_refuse(m, p);
        p = next;
    }
    meta_entry_free(e);
}

void meta_await(struct latch *latch, uint64_t count)
{
    while (!latch_wait(latch, count, UINT32_MAX)) {
    }
    latch_close(latch);
}
