#include "store/witness/witness.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"
#include "meta/command/partition.h"
#include "meta/damage/meta_damage.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/history/command_doubt.h"
#include "object/drives.h"
#include "object/object_gc.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/mirror/mirror.h"
#include "store/open/marks.h"
#include "store/open/mounts.h"
#include "store/store.h"
#include "store/witness/doubt_alarms.h"
#include "store/witness/standing.h"

/* A change reaches the marks at once, unless they were written within this
 * time. It bounds the work under load, and how many of the last changes before
 * a crash can be rolled back unnoticed. */
#define WRITE_EVERY_MS 50
/* The same after BUSY_ROUNDS rounds in a row with changes. Twenty rounds a
 * second would cost a tenth of the processor time of small PUTs. */
#define BUSY_WRITE_EVERY_MS 500
#define BUSY_ROUNDS 40
#define SYNC_EVERY_MS 2000 /* the same for a power cut */
#define LOOK_EVERY_MS 1000 /* for drives that come back */

static const char rolled_back_text[] =
    "the store is read-only, because its catalogue is older than its drives; "
    "godwit status says what to do";

struct seen_drive {
    uint64_t attachment; /* that the marks were read at; 0: none */
    struct marks marks;
    bool changed, unsynced;
    uint64_t synced_ms;
    uint64_t kept_shards, kept_bytes;
};

struct witness {
    struct store *store;
    struct job *job;
    atomic_bool waits;    /* the job wants to be woken by the next change */
    unsigned busy_rounds; /* only the job uses it */
    atomic_bool rolled_back;
    atomic_bool has_undone; /* a restore was undone, and changes with it */
    atomic_bool
        recorded; /* the catalogue has every doubt that the drives raise */
    pthread_mutex_t mutex; /* guards all below */
    bool begun;            /* this process has begun a timeline */
    bool mirror_ahead;
    struct meta_point now[META_PARTITIONS_MAX];
    /* The earliest known point with the same last change. A clean stop leaves
     * it on the drives, so that a start that changed nothing is no history. */
    struct meta_point changed[META_PARTITIONS_MAX];
    bool is_accepted; /* no restore is known to wait for the operator */
    struct seen_drive drives[DRIVES_MAX];
};

struct witness *witness_new(struct store *store)
{
    struct witness *w = mem_alloc(sizeof *w);

    w->store = store;
    CHECK(pthread_mutex_init(&w->mutex, NULL) == 0);
    return w;
}

void witness_free(struct witness *w)
{
    for (size_t i = 0; i < DRIVES_MAX; i++) {
        marks_free(&w->drives[i].marks);
    }
    pthread_mutex_destroy(&w->mutex);
    free(w);
}

/* ---- the marks of one drive ---- */

/* Reads the marks of drive @i, unless they are known. */
static int read_marks(struct witness *w, size_t i, struct err *err)
{
    struct seen_drive *d = &w->drives[i];
    struct shard_note note;
    struct buf bytes = {0};
    bool works = drives_note(w->store->drives, i, &note, &bytes);
    int rc = 0;

    if (!works || note.attachment != d->attachment) {
        marks_free(&d->marks);
        *d = (struct seen_drive){0};
    }
    if (works && d->attachment == 0) {
        const char *path = drives_path(w->store->drives, i);
        mounts_note(w->store->options->data, &path, 1, NULL);
        standing_meet_drive();
        marks_decode(&bytes, note.was_empty, &d->marks);
        rc = marks_compare(&d->marks, w->store->meta, err);
        if (rc == 0 && bytes.len == 0) {
            rc = meta_runs_forgotten(w->store->meta, &d->marks.forgotten, err);
        }
        d->attachment = rc == 0 ? note.attachment : 0;
    }
    buf_free(&bytes);
    return rc;
}

static int read_all_marks(struct witness *w, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(w->store->meta); i++) {
        w->now[i] = meta_point_now(w->store->meta, i);
        if (w->changed[i].timeline == 0) {
            w->changed[i] = w->now[i];
            meta_point_rewind(w->store->meta, &w->changed[i], NULL);
        } else if (w->changed[i].index != w->now[i].index) {
            w->changed[i] = w->now[i];
        }
    }
    for (size_t i = 0; i < drives_count(w->store->drives) && rc == 0; i++) {
        rc = read_marks(w, i, err);
    }
    return rc;
}

/* A single server recovers by itself, but must not do so from a stale mirror.
 */
static void note_mirror(const struct witness *w, struct seen_drive *d)
{
    struct mirror_status mirror;

    mirror_status(w->store->mirror, &mirror);
    /* Before the mirror's first round, k is 0 and the state is unknown. */
    if (w->store->cluster == NULL && mirror.k != 0) {
        /* The changes that were noted last may have met the failure. */
        d->changed |=
            !d->marks.unmirrored && strcmp(mirror.state, "failing") == 0;
        d->marks.unmirrored = strcmp(mirror.state, "kept") != 0;
    }
}

static void write_marks(struct witness *w, size_t i, bool last)
{
    struct seen_drive *d = &w->drives[i];
    uint64_t now_ms = clock_mono_ms();
    bool sync =
        last || d->synced_ms == 0 || now_ms - d->synced_ms >= SYNC_EVERY_MS;
    struct buf bytes = {0};

    if (!w->begun || d->attachment == 0) {
        return;
    }
    note_mirror(w, d);
    d->changed |= marks_advance(
        &d->marks, w->now, meta_partitions(w->store->meta), !w->is_accepted);
    if (d->changed || (d->unsynced && sync)) {
        marks_encode(&d->marks, &bytes);
        drives_set_note(w->store->drives, i, d->attachment, &bytes, sync);
        buf_free(&bytes);
        d->changed = false;
        d->unsynced = !sync;
        d->synced_ms = sync ? now_ms : d->synced_ms;
    }
}

/* ---- doubts ---- */

static int raise_doubt(struct witness *w, uint16_t drive, enum doubt_kind kind,
                       uint64_t evidence, struct err *err)
{
    return PROPOSE(w->store->meta, err, DOUBT_RAISE, .drive = drive,
                   .kind = kind, .evidence = evidence,
                   .time_ms = clock_real_ms());
}

/* Devices do not deliver again what they gave to a restored catalogue. This
 * runs at the start, before their reports replace those that tell the times. */
static int note_undone_restore(struct witness *w, const struct marks *marks,
                               struct err *err)
{
    struct meta *m = w->store->meta;
    uint64_t era = marks_undone_era(marks, w->now, meta_partitions(m));

    if (era == 0) {
        return 0;
    }
    return PROPOSE(m, err, UNDONE_ADD, .era = era, .time_ms = clock_real_ms());
}

/* Records the doubt that drive @i raises, or ends it if it was resolved. */
static int settle(struct witness *w, size_t i, const struct meta_doubts *doubts,
                  struct err *err)
{
    struct seen_drive *d = &w->drives[i];
    uint16_t id = drives_id(w->store->drives, i);
    const struct meta_doubt *own = meta_doubt_of(doubts, id);
    const struct meta_doubt *restored =
        meta_doubt_of(doubts, DOUBT_OF_CATALOGUE);
    uint64_t evidence = marks_evidence(&d->marks);
    /* A drive without marks cannot tell what a restore has lost. */
    bool blind = d->marks.unproven && restored != NULL && !restored->resolved;

    if (d->attachment == 0 || (evidence == 0 && !blind)) {
        return 0;
    }
    if (own == NULL || own->kind != DOUBT_HISTORY ||
        own->evidence != evidence) {
        int rc = note_undone_restore(w, &d->marks, err);

        return rc != 0 ? rc : raise_doubt(w, id, DOUBT_HISTORY, evidence, err);
    }
    if (own->resolved && !blind) {
        marks_accept(&d->marks);
    }
    return 0;
}

static int settle_all(struct witness *w, struct err *err)
{
    struct meta_doubts doubts = {0};
    int rc = meta_doubts_get(w->store->meta, false, &doubts, err);

    if (rc == 0) {
        const struct meta_doubt *restored =
            meta_doubt_of(&doubts, DOUBT_OF_CATALOGUE);
        w->is_accepted = restored == NULL || restored->resolved;
    }
    for (size_t i = 0; i < drives_count(w->store->drives) && rc == 0; i++) {
        rc = settle(w, i, &doubts, err);
    }
    free(doubts.items);
    return rc;
}

static void show(struct witness *w)
{
    struct doubt_drive drives[DRIVES_MAX];
    size_t count = drives_count(w->store->drives);
    struct meta_doubts doubts = {0};
    const unsigned partitions = meta_partitions(w->store->meta);
    bool has_undone = false;

    for (size_t i = 0; i < count; i++) {
        const struct seen_drive *d = &w->drives[i];
        has_undone |= marks_undone_era(&d->marks, w->now, partitions) != 0;
        drives[i] = (struct doubt_drive){
            .id = drives_id(w->store->drives, i),
            .ahead = w->mirror_ahead || marks_evidence(&d->marks) != 0,
            .kept_shards = d->kept_shards,
            .kept_bytes = d->kept_bytes};
    }
    atomic_store(&w->has_undone, has_undone);
    if (meta_doubts_get(w->store->meta, false, &doubts, NULL) == 0) {
        doubt_alarms_show(&doubts, drives, count, atomic_load(&w->rolled_back));
    }
    free(doubts.items);
}

/* ---- all of it ---- */

/* Until this succeeds, as on a full disk, the drives get no marks and keep
 * their orphans. */
static void begin_timeline(struct witness *w)
{
    if (!w->begun) {
        w->begun = meta_timeline_begin(w->store->meta, NULL) == 0;
    }
}

/* Lock held. */
static void update(struct witness *w)
{
    standing_release_live_drives(w->store); /* before they get marks */
    if (!atomic_load(&w->rolled_back)) {
        begin_timeline(w);
        atomic_store(&w->recorded,
                     read_all_marks(w, NULL) == 0 && settle_all(w, NULL) == 0);
        for (size_t i = 0; i < drives_count(w->store->drives); i++) {
            write_marks(w, i, false);
        }
    }
    show(w);
    standing_look(w->store);
}

void witness_look(struct witness *w)
{
    pthread_mutex_lock(&w->mutex);
    update(w);
    pthread_mutex_unlock(&w->mutex);
}

static bool is_only_voter(struct meta *meta)
{
    struct meta_member members[META_MEMBERS_MAX];
    size_t count = meta_members(meta, members), voters = 0;
    struct meta_stats stats;

    for (size_t i = 0; i < count; i++) {
        voters += members[i].role == META_VOTER;
    }
    meta_stats(meta, &stats);
    return voters <= 1 && stats.leader;
}

int witness_begin(struct witness *w, bool mirror_ahead, struct err *err)
{
    struct store *store = w->store;
    bool alone = store->cluster == NULL || is_only_voter(store->meta);
    int rc;

    pthread_mutex_lock(&w->mutex);
    w->mirror_ahead = alone && mirror_ahead;
    rc = read_all_marks(w, err);
    for (size_t i = 0; i < drives_count(store->drives) && rc == 0; i++) {
        if (alone && (mirror_ahead ||
                      marks_show_rollback(&w->drives[i].marks, w->now,
                                          meta_partitions(store->meta)))) {
            atomic_store(&w->rolled_back, true);
            meta_refuse_changes(store->meta, rolled_back_text);
        }
    }
    if (rc == 0) {
        update(w);
    }
    pthread_mutex_unlock(&w->mutex);
    return rc;
}

int witness_admit_others(struct witness *w, struct err *err)
{
    if (witness_refuses_changes(w) || atomic_load(&w->has_undone)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the store admits only root, because its catalogue is "
                       "older than its drives; godwit status says what to do");
    }
    return access_admit_others(w->store, err);
}

bool witness_refuses_changes(struct witness *w)
{
    return atomic_load(&w->rolled_back);
}

/* Gets the @doubts too, which the caller frees in any case. */
static bool permits(struct witness *w, struct meta_doubts *doubts,
                    struct err *why)
{
    /* This comes first: the doubts are in the catalogue by the time it is set.
     */
    bool recorded = atomic_load(&w->recorded);
    int rc = meta_doubts_get(w->store->meta, true, doubts, why);

    if (rc == 0 && atomic_load(&w->rolled_back)) {
        rc = err_set(why, ERR_UNAVAILABLE, "%s", rolled_back_text);
    } else if (rc == 0 && meta_doubts_pause(doubts)) {
        rc = err_set(why, ERR_UNAVAILABLE,
                     "deletion is paused until an operator runs godwit "
                     "catalogue resume");
    } else if (rc == 0 && meta_damaged(w->store->meta)) {
        rc =
            err_set(why, ERR_UNAVAILABLE, "this server's catalogue is damaged");
    } else if (rc == 0 &&
               (!recorded || standing_release_live_drives(w->store))) {
        rc = err_set(why, ERR_UNAVAILABLE,
                     "the drives have not been compared with the catalogue");
    }
    return rc == 0;
}

bool witness_permits(struct witness *w, struct err *why)
{
    struct meta_doubts doubts = {0};
    bool permitted = permits(w, &doubts, why);

    free(doubts.items);
    return permitted;
}

/* ---- orphans ---- */

/* The orphans that were found are about to be deleted. */
static void note_swept(struct witness *w, struct seen_drive *d,
                       const struct witness_sweep *s,
                       const struct meta_doubt *doubt)
{
    uint64_t left = s->found->runs - s->found->old_runs;
    uint64_t forgotten =
        s->forgotten_before > left ? s->forgotten_before - left : 0;

    /* Only the next search shows that the deletions have succeeded. */
    if (s->found->old_runs > 0) {
        return;
    }
    d->changed |=
        forgotten != d->marks.forgotten || (d->marks.unproven && left == 0);
    d->marks.forgotten = forgotten;
    d->marks.unproven = d->marks.unproven && left > 0;
    if (doubt != NULL && left == 0) {
        PROPOSE(w->store->meta, NULL, DOUBT_FORGET, .drive = doubt->drive,
                .evidence = doubt->evidence);
    }
}

/* Lock held. Returns true if the orphans of @d may be deleted, and sets *@kept
 * if a doubt keeps them. */
static bool judge_orphans(struct witness *w, struct seen_drive *d,
                          const struct witness_sweep *s, bool *kept)
{
    const struct object_orphans *found = s->found;
    struct meta_doubts doubts = {0};
    bool permitted =
        permits(w, &doubts, NULL) && w->begun && marks_evidence(&d->marks) == 0;
    const struct meta_doubt *doubt = meta_doubt_of(&doubts, found->drive);
    uint64_t forgotten = 0;

    *kept = meta_doubts_pause(&doubts) || atomic_load(&w->rolled_back);
    if (permitted && doubt != NULL) {
        permitted = doubt->resolved || found->runs == 0;
        *kept = !permitted;
    } else if (permitted) {
        permitted = meta_runs_forgotten(w->store->meta, &forgotten, NULL) == 0;
        *kept = permitted && !marks_explain(&d->marks, found, forgotten);
        if (*kept) {
            raise_doubt(w, found->drive, DOUBT_ORPHANS, rng_u64(), NULL);
            permitted = false;
        }
    }
    if (permitted) {
        note_swept(w, d, s, doubt);
    }
    free(doubts.items);
    return permitted;
}

bool witness_permits_orphans(struct witness *w, const struct witness_sweep *s)
{
    bool permitted = false, kept = false;

    pthread_mutex_lock(&w->mutex);
    for (size_t i = 0; i < drives_count(w->store->drives); i++) {
        struct seen_drive *d = &w->drives[i];
        /* Otherwise the marks and the shards may be of different folders. */
        if (drives_id(w->store->drives, i) == s->found->drive &&
            d->attachment == s->found->attachment) {
            permitted = judge_orphans(w, d, s, &kept);
            d->kept_shards = kept ? s->found->shards : 0;
            d->kept_bytes = kept ? s->found->bytes : 0;
        }
    }
    show(w);
    pthread_mutex_unlock(&w->mutex);
    return permitted;
}

/* ---- the job ---- */

static void on_move(void *arg)
{
    struct witness *w = arg;

    if (atomic_exchange(&w->waits, false)) {
        job_wake(w->job);
    }
}

static bool has_moved(struct witness *w)
{
    bool moved = false;

    pthread_mutex_lock(&w->mutex);
    for (unsigned i = 0; i < meta_partitions(w->store->meta) && !moved; i++) {
        struct meta_point p = meta_point_now(w->store->meta, i);
        moved = p.timeline != w->now[i].timeline || p.index != w->now[i].index;
    }
    pthread_mutex_unlock(&w->mutex);
    return moved && !atomic_load(&w->rolled_back);
}

static uint64_t witness_round(void *state)
{
    struct witness *w = state;

    witness_look(w);
    job_rest(w->job, w->busy_rounds < BUSY_ROUNDS ? WRITE_EVERY_MS
                                                  : BUSY_WRITE_EVERY_MS);
    atomic_store(&w->waits, true);
    w->busy_rounds = has_moved(w) ? w->busy_rounds + 1 : 0;
    return w->busy_rounds > 0 ? 0 : LOOK_EVERY_MS;
}

static void *witness_open(void *arg, struct job *job)
{
    struct store *store = arg;

    store->witness->job = job;
    meta_on_move(store->meta, on_move, store->witness);
    return store->witness;
}

static void witness_close(void *state)
{
    struct witness *w = state;
    struct meta *meta = w->store->meta;

    meta_on_move(meta, NULL, NULL);
    pthread_mutex_lock(&w->mutex);
    for (unsigned i = 0; i < meta_partitions(meta); i++) {
        w->now[i] = meta_point_now(meta, i);
        if (w->now[i].index == w->changed[i].index) {
            w->now[i] = w->changed[i];
        }
    }
    for (size_t i = 0; i < drives_count(w->store->drives); i++) {
        write_marks(w, i, true);
    }
    pthread_mutex_unlock(&w->mutex);
}

const struct job_kind witness_job = {
    JOB_NAME("witness"),
    .purpose = "records on the drives how far the catalogue's history has come",
    .place = JOB_EVERY_SERVER,
    .always = true,
    .open = witness_open,
    .round = witness_round,
    .close = witness_close,
};
