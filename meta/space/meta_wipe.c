/* What was erased leaves no trace on this member: in the log, in what is kept
 * of it for those that lag, in spare files, in the database and its WAL, in
 * copies of the database.
 *
 * When a pass of erasure has ended at some index of the log, the log is told to
 * forget what it had so far, snapshots are taken until all of that is cut off,
 * and then the WAL goes into the database, whose freed bytes are zeros
 * (PRAGMA secure_delete), and copies from before are wiped. A member that is
 * stopped meanwhile begins anew when it starts; what it has done stands in
 * table erase_clean. As long as another catalogue was set aside
 * (meta_rebuild.h) and is there, it is not said.
 *
 * The cut waits for members that lack those entries, so that they need no copy
 * of the database. The receipt must wait for them anyway. But the entries go
 * when the patience of meta_trim.h has run out, whether such a member answers
 * or not.
 *
 * Small objects that a residency rule has moved out of the catalogue leave the
 * same traces (META_ERASE_MOVED). But no receipt waits for these, so exported
 * copies are not waited for, and keep their history for point-in-time recovery.
 */
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/damage/meta_damage.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/space/meta_shrink.h"
#include "meta/space/meta_trim.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_purge.h"

#define ASIDE_MS 1000 /* between two looks at what may hold a receipt back */

static int read_said(struct meta *m, uint32_t server, uint64_t *upto,
                     struct err *err)
{
    return sql_number(
        &m->db, err, upto,
        SQL("SELECT upto FROM erase_clean WHERE server = ?1", U64(server)));
}

int meta_erase_open(struct meta *m, struct err *err)
{
    uint64_t erased, clean = 0, moved = 0;
    int rc = sql_number(
        &m->db, err, &erased,
        SQL("SELECT ifnull(max(entry), 0) FROM (SELECT entry FROM erasure"
            " UNION ALL SELECT entry FROM root_key UNION ALL SELECT entry"
            " FROM secrets)"));

    rc = rc == 0 ? read_said(m, m->server, &clean, err) : rc;
    rc = rc == 0 ? read_said(m, META_ERASE_MOVED, &moved, err) : rc;
    m->moved = m->apply.moved = moved;
    m->erased = m->apply.erased = erased;
    m->clean = m->told_clean = clean;
    m->wal_clean = 0;
    return rc;
}

void meta_erase_own(struct meta *m, uint64_t *clean, uint64_t *wanted)
{
    pthread_mutex_lock(&m->apply_mutex);
    *clean = m->clean;
    *wanted = m->erased;
    pthread_mutex_unlock(&m->apply_mutex);
}

uint64_t meta_moved_upto(struct meta *one)
{
    uint64_t moved;

    pthread_mutex_lock(&one->apply_mutex);
    moved = one->moved;
    pthread_mutex_unlock(&one->apply_mutex);
    return moved;
}

/* ---- telling ---- */

struct telling {
    struct meta_proposal proposal;
    struct meta *meta;
    struct buf command;
    uint64_t upto;
};

/* Not heard: the next tick tells again. */
static void told(struct meta_proposal *p)
{
    struct telling *t = LIST_OF(p, struct telling, proposal);
    struct meta *m = t->meta;

    pthread_mutex_lock(&m->apply_mutex);
    m->telling_clean = false;
    m->told_clean = p->status == 0 ? t->upto : m->told_clean;
    pthread_mutex_unlock(&m->apply_mutex);
    buf_free(&t->command);
    free(t);
}

/* Is there another catalogue beside ours, from before? It has what was erased
 * since. */
static bool has_aside(struct meta *m)
{
    uint64_t now = clock_mono_ms();
    struct err err = {{0}};
    char *aside = NULL;
    int rc;

    if (m->aside_ms != 0 && now < m->aside_ms + ASIDE_MS) {
        return true;
    }
    rc = meta_find_aside(m->dir, &aside, &err);
    if (aside != NULL) {
        rc = err_set(&err, ERR_EXISTS,
                     "%s still contains erased data: remove it", aside);
    }
    if (rc != 0 && m->aside_ms == 0) {
        log_errf(LOG_WARN,
                 "erasure: this server still has traces of erased data", "%s",
                 err.text);
    }
    m->aside_ms = rc != 0 ? now : 0;
    free(aside);
    return rc != 0;
}

/* What may be told. */
static uint64_t clean_upto(struct meta *m)
{
    uint64_t clean, told;

    pthread_mutex_lock(&m->apply_mutex);
    clean = m->clean;
    told = m->told_clean;
    pthread_mutex_unlock(&m->apply_mutex);
    return told < clean && has_aside(m) ? told : clean;
}

/* @again: also what was told, for the sake of the entry. */
static void tell(struct meta *m, bool again)
{
    uint64_t upto = clean_upto(m);
    struct telling *t = NULL;

    pthread_mutex_lock(&m->apply_mutex);
    if ((again || m->told_clean < upto) && !m->telling_clean) {
        m->telling_clean = true;
        t = mem_alloc(sizeof *t);
        t->meta = m;
        t->upto = upto;
    }
    pthread_mutex_unlock(&m->apply_mutex);
    if (t != NULL) {
        COMMAND(&t->command, ERASE_CLEAN, .server = m->server, .upto = t->upto);
        t->proposal.command = t->command.data;
        t->proposal.command_len = t->command.len;
        t->proposal.done = told;
        meta_propose(m, &t->proposal);
    }
}

/* ---- the way there ---- */

/* A damaged page may hold anything, such as an old version of another one. */
static bool copies_are_clean(struct meta *m)
{
    return !meta_damaged(m) && !atomic_load(&m->backing_up) &&
           meta_shrink_idle(m->shrink) &&
           (m->copy == NULL || meta_copy_wiped(m->copy, m->forgetting));
}

/* Returns true if the log must still be kept for a member, and shows that. */
static bool awaits_member(struct meta *m)
{
    struct raft_need need = raft_core_need(raft_driver_core(m->driver));
    uint64_t now = clock_mono_ms();
    uint64_t end_ms = m->forget_ms + (m->patience_ms != 0
                                          ? m->patience_ms
                                          : meta_trim_patience_ms(m->db_bytes));
    /* Another leader may have made the log shorter since. */
    bool waits = m->forgetting != 0 && need.server != 0 && m->net != NULL &&
                 now < end_ms && need.index < m->forget_upto &&
                 need.index < raft_store_last(m->store);

    pthread_mutex_lock(&m->apply_mutex);
    m->awaited = waits ? (uint32_t)need.server : 0;
    m->awaited_ms = waits ? end_ms - now : 0;
    pthread_mutex_unlock(&m->apply_mutex);
    return waits;
}

/* A copy of the database may be ahead of the log, which is then still to get
 * entries with what was erased. After a start, an exported copy must first go
 * on from its place in the log, or it would need a new base. */
static void begin_forgetting(struct meta *m, uint64_t erased)
{
    if (m->given >= erased &&
        (atomic_load(&m->tap) != NULL || atomic_load(&m->export_clean) != 0)) {
        m->forgetting = erased;
        m->forget_upto = raft_store_last(m->store);
        m->forget_ms = clock_mono_ms();
        raft_store_forget(m->store);
    }
}

void meta_check_erased(struct meta *m)
{
    bool waits = awaits_member(m);
    uint64_t exported = atomic_load(&m->export_clean);
    uint64_t erased, clean, wal_clean;

    pthread_mutex_lock(&m->apply_mutex);
    erased = m->erased > m->moved ? m->erased : m->moved;
    clean = m->clean;
    exported = m->erased > clean ? exported : UINT64_MAX;
    wal_clean = m->wal_clean;
    pthread_mutex_unlock(&m->apply_mutex);
    tell(m, false);
    if (erased <= clean) {
        return;
    }
    if (m->forgetting == 0) {
        begin_forgetting(m, erased);
        return;
    }
    if (!raft_store_forgot(m->store)) {
        m->erasing = !waits;
        if (m->erasing) {
            meta_trim_now(m);
        }
        return;
    }
    m->erasing = false;
    if (wal_clean < m->forgetting) {
        pthread_mutex_lock(&m->apply_mutex);
        m->wal_wipe = m->forgetting;
        pthread_cond_signal(&m->apply_more);
        pthread_mutex_unlock(&m->apply_mutex);
    } else if (exported > clean && copies_are_clean(m)) {
        /* The exported copies may be replaced for earlier erasures only. */
        clean = exported < m->forgetting ? exported : m->forgetting;
        pthread_mutex_lock(&m->apply_mutex);
        m->clean = clean;
        pthread_mutex_unlock(&m->apply_mutex);
        m->forgetting = clean < m->forgetting ? m->forgetting : 0;
    }
}
