#include "meta/damage/meta_repair.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "meta/db/db_damage.h"
#include "meta/db/meta_era.h"
#include "meta/db/stage.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

#define HAND_OVER_MS 1000 /* between two attempts; an election takes less */
#define GO_ON_EVERY 20000 /* instructions of SQLite */

static const struct alarm_kind damaged = {
    "catalogue-damaged",
    "The catalogue is damaged, and requests that need the damaged part fail.",
    "Check the disk, and run godwit diagnose. Without a mirror on the drives, "
    "first copy out the objects that were written since the last backup of the "
    "catalogue. No garbage is collected and no erasure is confirmed until "
    "godwit catalogue restore has run."};
static const struct alarm_kind wal_damaged = {
    "catalogue-wal-damaged",
    "The catalogue's write-ahead log is damaged, and writes are refused.",
    "Restart the server, which then applies the affected changes again from "
    "its Raft log. Check the disk, and run godwit diagnose."};
static const struct alarm_kind replacing = {
    "catalogue-replacing",
    "A server's copy of the catalogue is damaged, and is being replaced.",
    "Check the server's disk. If the alarm lasts, check that another server is "
    "running, and that both have free space for a copy of the catalogue. "
    "godwit diagnose says more."};
static const struct alarm_kind all_damaged = {
    "catalogue-all-damaged",
    "Every copy of the catalogue is damaged, and writes are refused.",
    "All copies are kept. Check the disks, and run godwit diagnose. Without a "
    "mirror on the drives, first copy out the objects that were written since "
    "the last backup of the catalogue."};
static const struct alarm_kind missing = {
    "catalogue-missing",
    "The catalogue's file disappeared while the server was running, so "
    "requests fail.",
    "If it was moved, put it back. Otherwise stop the server, and run godwit "
    "diagnose. Without a mirror on the drives, first copy out what can still "
    "be read."};

struct meta_repair {
    struct meta *m;
    atomic_bool hopeless; /* all other members said that they are damaged */
    atomic_bool gone;     /* the database's file, at the last tick */
    struct err failure;   /* of the last attempt; under apply_mutex */
    /* The loop's. */
    const struct alarm_kind *raised;
    uint64_t hand_over_ms;
    size_t heir; /* counts the attempts */
};

struct meta_repair *meta_repair_new(struct meta *m)
{
    struct meta_repair *r = mem_alloc(sizeof *r);

    r->m = m;
    return r;
}

static uint64_t subject_of(const struct meta *m)
{
    return (uint64_t)m->server << 32 | m->partition;
}

void meta_repair_free(struct meta_repair *r)
{
    if (r->raised != NULL) {
        alarm_clear(r->raised, subject_of(r->m));
    }
    free(r);
}

/* A member that did not know its era could mix its log into that of a cluster
 * that was restored meanwhile. */
bool meta_repair_start_stalled(struct meta *m, const struct err *why)
{
    uint64_t era;

    if (m->net == NULL || raft_store_last(m->store) == 0 ||
        !meta_era_recall(m->dir, &era)) {
        return false;
    }
    db_damage_note(m->db_path, DB_DAMAGE_FILE, "%s", why->text);
    meta_close_database(m);
    meta_readers_refuse(m->readers, true);
    atomic_store(&m->db_era, era);
    atomic_store(&m->era, era);
    atomic_store(&m->stalled, true);
    m->apply.state = m->shown = (struct meta_state){.applied = 0};
    m->applied = m->erased = m->moved = m->clean = m->told_clean = 0;
    m->dropped = raft_store_snapshot_index(m->store);
    return true;
}

/* Returns the alarm that is due, or NULL. */
static const struct alarm_kind *judge(struct meta_repair *r, struct err *why)
{
    unsigned found = db_watch_found(r->m->damage, why);

    if (found == 0 && atomic_load(&r->gone)) {
        err_set(why, ERR_NOT_FOUND, "%s does not exist", r->m->db_path);
        return &missing;
    }
    if (found == 0) {
        return NULL;
    }
    if (r->m->net != NULL && !atomic_load(&r->hopeless)) {
        return &replacing;
    }
    if ((found & DB_DAMAGE_WAL) != 0) {
        return &wal_damaged;
    }
    return r->m->net != NULL ? &all_damaged : &damaged;
}

int meta_repair_admit(struct meta_repair *r, struct err *err)
{
    const struct alarm_kind *kind = judge(r, NULL);

    return kind == &wal_damaged || kind == &all_damaged ||
                   (kind == &missing && r->m->net == NULL)
               ? err_set(err, ERR_IO, "%s", kind->title)
               : 0;
}

bool meta_repair_needs_log(struct meta *m)
{
    return atomic_load(&m->stalled) ||
           (db_watch_found(m->damage, NULL) & DB_DAMAGE_WAL) != 0;
}

/* Each attempt is with the next voter, because one may be down or damaged. */
static void hand_over(struct meta_repair *r)
{
    struct meta_member members[META_MEMBERS_MAX];
    size_t count = meta_members(r->m, members);

    for (size_t i = 0; i < count; i++) {
        const struct meta_member *to = &members[r->heir++ % count];
        if (to->role == META_VOTER && to->server != r->m->server) {
            raft_driver_hand_over(r->m->driver, to->server);
            return;
        }
    }
}

void meta_repair_tick(struct meta_repair *r)
{
    struct meta *m = r->m;
    struct err why, failure;
    const struct alarm_kind *kind;

    /* A damaged file is gone for a moment while it is replaced. */
    atomic_store(&r->gone,
                 db_watch_found(m->damage, NULL) == 0 && fs_lacks(m->db_path));
    kind = judge(r, &why);
    if (kind != NULL) {
        pthread_mutex_lock(&m->apply_mutex);
        failure = r->failure;
        pthread_mutex_unlock(&m->apply_mutex);
        alarm_raise(kind, subject_of(m), "%s%s%s", why.text,
                    failure.text[0] != '\0' ? "; " : "", failure.text);
    } else {
        atomic_store(&r->hopeless, false);
    }
    if (r->raised != NULL && r->raised != kind) {
        alarm_clear(r->raised, subject_of(m));
    }
    r->raised = kind;
    if (kind == &replacing && atomic_load(&m->stalled) && m->leading &&
        m->handover == NULL && clock_mono_ms() >= r->hand_over_ms) {
        r->hand_over_ms = clock_mono_ms() + HAND_OVER_MS;
        hand_over(r);
    }
}

struct early_tick {
    struct loop_call call;
    struct meta_repair *repair;
    struct latch latch;
};

static void on_early_tick(struct loop_call *call)
{
    struct early_tick *t = LIST_OF(call, struct early_tick, call);

    meta_repair_tick(t->repair);
    latch_signal(&t->latch);
}

void meta_repair_tick_now(struct meta_repair *r)
{
    struct early_tick t = {.call.fn = on_early_tick, .repair = r};

    if (r->m->look_only) { /* no loop runs */
        return;
    }
    latch_init(&t.latch);
    loop_post(r->m->loop, &t.call);
    meta_await(&t.latch, 1);
}

int meta_repair_fetch(struct meta_repair *r, const char *path, uint64_t index,
                      struct err *err)
{
    struct meta_member members[META_MEMBERS_MAX];
    struct meta *m = r->m;
    size_t count = meta_members(m, members);
    bool hopeless = count > 0;
    int rc = ERR_CORRUPT;

    err_set(err, rc, "no other server has an intact copy");
    for (size_t i = 0; i < count && rc != 0; i++) {
        uint32_t from = members[i].server;
        struct err why;
        if (from == m->server) {
            continue;
        }
        rc = meta_readers_ended(m->readers)
                 ? err_set(&why, ERR_CLOSED, "the catalogue is closing")
                 : meta_copy_take(m->copy, from, index, path, &why);
        if (rc != 0 && rc != ERR_CORRUPT) {
            err_set(err, rc, "no copy from server %u: %s", from, why.text);
        }
        hopeless = hopeless && rc == ERR_CORRUPT;
    }
    atomic_store(&r->hopeless, hopeless);
    return rc == 0 ? 0 : hopeless ? ERR_CORRUPT : ERR_UNAVAILABLE;
}

static void note_first_defect(void *arg, const char *what)
{
    struct err *first = arg;

    if (first->text[0] == '\0') {
        err_set(first, ERR_CORRUPT, "%s", what);
    }
}

static int is_closing(void *readers)
{
    return meta_readers_ended(readers);
}

static int verify_rows(struct meta *m, const char *path, struct err *err)
{
    struct err first = {{0}};
    struct meta_db db;
    uint64_t defects;
    int rc = meta_db_open(&db, path, META_DB_READER, err);

    if (rc != 0) {
        return rc;
    }
    sqlite3_progress_handler(db.sqlite, GO_ON_EVERY, is_closing, m->readers);
    defects = meta_verify_on(&db, note_first_defect, &first);
    stage_end();
    meta_db_close(&db);
    if (meta_readers_ended(m->readers)) {
        return err_set(err, ERR_CLOSED, "the catalogue is closing");
    }
    return defects == 0 ? 0
                        : err_set(err, ERR_CORRUPT,
                                  "it fails the checks of godwit verify: %s",
                                  first.text);
}

int meta_repair_fetch_verified(struct meta_repair *r, uint32_t from,
                               const char *path, uint64_t index,
                               struct err *err)
{
    struct meta *m = r->m;
    int rc;

    CHECK(from != m->server);
    rc = meta_copy_take(m->copy, from, index, path, err);
    rc = rc == 0 ? verify_rows(m, path, err) : rc;
    if (rc != 0) {
        return err_wrap(err, rc, "the copy of server %u", from);
    }
    db_damage_note(m->db_path, DB_DAMAGE_FILE,
                   "%s: a majority of the servers has other rows", m->db_path);
    return 0;
}

void meta_repair_tried(struct meta_repair *r, const char *failure)
{
    pthread_mutex_lock(&r->m->apply_mutex);
    err_set(&r->failure, ERR_IO, "%s", failure);
    pthread_mutex_unlock(&r->m->apply_mutex);
}
