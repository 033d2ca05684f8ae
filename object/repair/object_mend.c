#include "object/repair/object_mend.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_internal.h"

#define DRIVE_IDS 65536
#define QUEUE_ENOUGH 2000
#define URGENT_ENOUGH (OBJECT_REPAIRS_MAX / 2)
#define QUEUE_WAIT_MS 50
#define QUIET_MS 5000         /* without slots coming, before a look */
#define QUIET_WALKS 20        /* or as long as this many walks take */
#define SLOTS_MS 60000        /* but no longer after the first came */
#define AGAIN_MS 5000         /* after a walk that did not reach its end */
#define LOST_AGAIN_MS 3600000 /* between looks at what is lost */
#define IDLE_MS 5000          /* a mender asks each half second */
/* Dropped repairs are looked for once the queue is empty, or after this long.
 */
#define DROPPED_MS 600000

/* The events that call for a walk. Each count only grows. */
struct causes {
    uint64_t opens;   /* of local drives */
    uint64_t damage;  /* shards that local drives have found damaged */
    uint64_t dropped; /* repairs */
};

struct object_mend {
    struct object_store *store;
    pthread_mutex_t mutex;      /* guards covered to lost; innermost */
    struct causes covered;      /* by a walk that has begun */
    bool walking;               /* or no walk has reached its end since */
    uint64_t walks;             /* that reached their end, since the start */
    bool has_returned;          /* a drive, since the last walk began */
    uint64_t began_ms, took_ms; /* of the last walk */
    uint64_t dropped_ms;        /* repairs were dropped since then; 0: none */
    uint64_t slots_ms;          /* slots have come since then; 0: none */
    uint64_t due_ms;            /* of a look; 0: none */
    /* Slots that may miss shards, a mask for each group: since the walk under
     * way began, and those that it is for. */
    uint32_t *came, *sought;
    uint32_t groups;
    uint64_t lost;                  /* chunks, when that walk began */
    atomic_uint_least64_t damage;   /* see struct causes */
    atomic_uint_least64_t gave_up;  /* see object_mend_mishaps */
    atomic_uint_least64_t alive_ms; /* when the mender last showed itself */
    atomic_bool has_mender;
    atomic_bool was_up[DRIVE_IDS]; /* the mender's */
    bool was_away[DRIVE_IDS];      /* only the mender reads it */
    /* Of each local drive, the opening whose slots have been sought. */
    atomic_uint sought_opening[DRIVE_IDS];
    /* The mender's: the chunks that were unsolved when its walk began. */
    struct lost_chunk *unsolved;
    size_t unsolved_count;
};

/* On a drive's thread. */
static void on_bad(void *arg, const struct shard_info *info)
{
    struct object_mend *m = arg;
    char chunk[40];

    atomic_fetch_add(&m->damage, 1);
    snprintf(chunk, sizeof chunk, "%016llx%016llx",
             (unsigned long long)info->key.hi,
             (unsigned long long)info->key.lo);
    log_line(LOG_WARN, "found a damaged shard; it will be rebuilt", "chunk",
             chunk, "slot", DECIMAL(info->key.slot), NULL);
}

struct object_mend *object_mend_new(struct object_store *s)
{
    struct object_mend *m = mem_alloc(sizeof *m);
    struct shard_store *store;
    uint16_t drive;

    m->store = s;
    m->walking = true;
    m->due_ms = 1;
    atomic_store(&m->alive_ms, clock_mono_ms());
    CHECK(pthread_mutex_init(&m->mutex, NULL) == 0);
    for (size_t i = 0; peers_at(s->options.peers, i, &drive, &store); i++) {
        shard_store_on_bad(store, on_bad, m);
    }
    return m;
}

void object_mend_free(struct object_mend *m)
{
    struct shard_store *store;
    uint16_t drive;

    for (size_t i = 0; peers_at(m->store->options.peers, i, &drive, &store);
         i++) {
        shard_store_on_bad(store, NULL, NULL); /* no call is under way after */
    }
    pthread_mutex_destroy(&m->mutex);
    free(m->came);
    free(m->sought);
    free(m->unsolved);
    free(m);
}

/* ---- slots that may miss shards ---- */

/* Lock held. Groups are added, never taken away. */
static void make_room(struct object_mend *m)
{
    uint32_t count = object_group_count(m->store);
    size_t more = (count - m->groups) * sizeof *m->came;

    if (more > 0) {
        m->came = mem_realloc(m->came, count * sizeof *m->came);
        m->sought = mem_realloc(m->sought, count * sizeof *m->sought);
        memset(m->came + m->groups, 0, more);
        memset(m->sought + m->groups, 0, more);
        m->groups = count;
    }
}

static void add_slots_on(const struct object_store *s, uint16_t drive,
                         uint32_t *slots, uint32_t count)
{
    for (uint32_t group = 0; group < count; group++) {
        for (unsigned n = 0; n < GEOMETRY_SLOTS_MAX; n++) {
            slots[group] |=
                object_group_drive(s, group, n) == drive ? 1u << n : 0;
        }
    }
}

void object_mend_came(struct object_store *s, uint32_t group, unsigned slot)
{
    struct object_mend *m = s->mend;

    pthread_mutex_lock(&m->mutex);
    make_room(m);
    m->came[group] |= 1u << slot;
    pthread_mutex_unlock(&m->mutex);
}

static void seek_drive(struct object_mend *m, uint16_t drive)
{
    pthread_mutex_lock(&m->mutex);
    make_room(m);
    add_slots_on(m->store, drive, m->sought, m->groups);
    pthread_mutex_unlock(&m->mutex);
}

/* The walk has found them missing. */
static void seek_slots(struct object_mend *m, uint32_t group, uint32_t slots)
{
    pthread_mutex_lock(&m->mutex);
    make_room(m);
    m->sought[group] |= slots;
    pthread_mutex_unlock(&m->mutex);
}

/* Lock held. A walk begins: it is for all that came before. */
static void seek_all(struct object_mend *m, uint64_t lost)
{
    for (uint32_t i = 0; i < m->groups; i++) {
        m->sought[i] |= m->came[i];
        m->came[i] = 0;
    }
    m->lost = lost > m->lost ? lost : m->lost;
}

/* A disk may be replaced between two looks of the mender, which then never sees
 * the drive down. */
static bool is_opened_anew(struct object_mend *m, uint16_t drive,
                           struct shard_store *store, unsigned *opening)
{
    *opening = (unsigned)shard_store_losses(store).opens;
    return shard_store_state(store) != DRIVE_FAILED &&
           *opening != atomic_load(&m->sought_opening[drive]);
}

/* Returns true if there was a drive that is opened anew. */
static bool seek_opened(struct object_mend *m)
{
    struct peers *peers = m->store->options.peers;
    struct shard_store *store;
    bool any = false;
    unsigned opening;
    uint16_t drive;

    for (size_t i = 0; peers_at(peers, i, &drive, &store); i++) {
        if (is_opened_anew(m, drive, store, &opening)) {
            seek_drive(m, drive);
            atomic_store(&m->sought_opening[drive], opening);
            any = true;
        }
    }
    return any;
}

static bool is_paused(const struct object_mend *m)
{
    return clock_mono_ms() > atomic_load(&m->alive_ms) + IDLE_MS;
}

void object_mend_attach(struct object_store *s)
{
    atomic_store(&s->mend->has_mender, true);
}

bool object_mend_is_absent(const struct object_store *s)
{
    return atomic_load(&s->mend->has_mender) && is_paused(s->mend);
}

void object_owed_look(struct object_store *s, struct object_owed *out)
{
    struct object_mend *m = s->mend;
    struct object_store_stats stats;
    struct shard_store *store;
    unsigned opening;
    uint16_t drive;

    *out = (struct object_owed){.count = object_group_count(s)};
    out->slots = mem_calloc(out->count + 1, sizeof *out->slots);
    for (size_t i = 0; peers_at(s->options.peers, i, &drive, &store); i++) {
        if (is_opened_anew(m, drive, store, &opening) ||
            (shard_store_state(store) == DRIVE_UP &&
             !atomic_load(&m->was_up[drive]))) {
            add_slots_on(s, drive, out->slots, out->count);
        }
    }
    pthread_mutex_lock(&m->mutex);
    for (uint32_t i = 0; i < m->groups && i < out->count; i++) {
        out->slots[i] |= m->came[i] | m->sought[i];
    }
    out->chunks_lost = m->lost;
    out->unchecked = m->walks == 0;
    pthread_mutex_unlock(&m->mutex);
    /* After the marks: a walk that ends has queued what it found. */
    object_repair_owed(s, out->slots, out->count);
    object_store_stats(s, &stats);
    if (stats.chunks_lost > out->chunks_lost) {
        out->chunks_lost = stats.chunks_lost;
    }
    out->idle = is_paused(m);
}

/* ---- unsolved chunks ---- */

static struct lost_chunk *list_lost(struct object_store *s, bool only_unsolved,
                                    size_t *count)
{
    struct lost_chunk *all;

    *count = 0;
    pthread_mutex_lock(&s->mutex);
    all = mem_calloc(s->lost.count + 1, sizeof *all);
    for (unsigned i = 0; i < s->lost.count; i++) {
        if (s->lost.chunks[i].is_unsolved || !only_unsolved) {
            all[(*count)++] = s->lost.chunks[i];
        }
    }
    pthread_mutex_unlock(&s->mutex);
    qsort(all, *count, sizeof *all, lost_chunk_order);
    return all;
}

struct lost_chunk *object_lost_list(struct object_store *s, size_t *count)
{
    return list_lost(s, false, count);
}

struct lost_chunk *object_unsolved_list(struct object_store *s, size_t *count)
{
    return list_lost(s, true, count);
}

size_t object_lost_count(struct object_store *s)
{
    size_t count;

    pthread_mutex_lock(&s->mutex);
    count = s->lost.count;
    pthread_mutex_unlock(&s->mutex);
    return count;
}

void object_unsolved_add(struct object_store *s, uint64_t hi, uint64_t lo)
{
    pthread_mutex_lock(&s->mutex);
    lost_set_unsolved(&s->lost, hi, lo);
    pthread_mutex_unlock(&s->mutex);
}

static bool was_unsolved(const struct object_mend *m,
                         const struct chunk_ref *chunk)
{
    const struct lost_chunk key = {.hi = chunk->id_hi, .lo = chunk->id_lo};

    return m->unsolved_count > 0 &&
           bsearch(&key, m->unsolved, m->unsolved_count, sizeof key,
                   lost_chunk_order) != NULL;
}

/* ---- when to look ---- */

static struct shard_store_losses all_losses(struct object_store *s)
{
    struct shard_store_losses all = {0};
    struct shard_store *store;
    uint16_t drive;

    for (size_t i = 0; peers_at(s->options.peers, i, &drive, &store); i++) {
        struct shard_store_losses one = shard_store_losses(store);
        all.opens += one.opens;
        all.damaged += one.damaged;
    }
    return all;
}

uint64_t object_mend_mishaps(struct object_store *s)
{
    return all_losses(s).opens + atomic_load(&s->mend->gave_up);
}

/* Returns true if any shard is still damaged. The read that finds damage queues
 * the repair itself, and then no walk is needed. Call this without the lock. */
static bool count_causes(struct object_store *s, struct causes *out)
{
    uint64_t damage = atomic_load(&s->mend->damage);
    struct shard_store_losses losses = all_losses(s);

    *out = (struct causes){.opens = losses.opens,
                           .damage = damage,
                           .dropped = atomic_load(&s->repairs_dropped)};
    return losses.damaged > 0;
}

/* Lock held. Returns true if a drive may have lost shards since the last walk
 * began. */
static bool has_new_losses(const struct object_mend *m,
                           const struct causes *now, bool damaged)
{
    return now->opens != m->covered.opens ||
           (damaged && now->damage != m->covered.damage);
}

/* A drive that was away may bring shards back. One that was only full cannot,
 * and may get room and lose it again every second. */
static void note_return(struct object_mend *m)
{
    pthread_mutex_lock(&m->mutex);
    m->has_returned = true;
    pthread_mutex_unlock(&m->mutex);
    object_repair_forget_reads(m->store);
}

/* Returns true if a drive of this server has come up since the last call. If
 * another server's drive has, the repairs that wait for it are tried now. */
static bool drive_came_up(struct object_mend *m)
{
    struct peers *peers = m->store->options.peers;
    size_t count;
    struct peer_info *all = object_all_drives(m->store, &count);
    bool own = false, other = false, returned = false;

    for (size_t i = 0; i < count; i++) {
        uint16_t drive = all[i].drive;
        enum peer_state state = peers_state(peers, drive);
        bool up = state == PEER_UP, away = state > PEER_FULL;
        if (up && !m->was_up[drive] && all[i].server == 0) {
            seek_drive(m, drive);
            own = true;
        }
        other = other || (up && !m->was_up[drive]);
        returned = returned || (!away && m->was_away[drive]);
        m->was_up[drive] = up;
        m->was_away[drive] = away;
    }
    free(all);
    if (returned) {
        note_return(m);
    }
    if (other || returned) {
        object_repair_hurry(m->store);
    }
    return own;
}

uint64_t object_mend_due(uint64_t first_ms, uint64_t last_ms, uint64_t walk_ms)
{
    uint64_t quiet = walk_ms * QUIET_WALKS;
    uint64_t due = last_ms + (quiet < QUIET_MS ? quiet : QUIET_MS);

    return due < first_ms + SLOTS_MS ? due : first_ms + SLOTS_MS;
}

void object_mend_later(struct object_store *s)
{
    struct object_mend *m = s->mend;
    uint64_t now = clock_mono_ms();

    pthread_mutex_lock(&m->mutex);
    m->slots_ms = m->slots_ms == 0 ? now : m->slots_ms;
    m->due_ms = object_mend_due(m->slots_ms, now, m->took_ms);
    pthread_mutex_unlock(&m->mutex);
}

/* Look in @ms, if not before. */
static void look_in(struct object_mend *m, uint64_t ms)
{
    uint64_t due = clock_mono_ms() + ms;

    pthread_mutex_lock(&m->mutex);
    m->due_ms = m->due_ms == 0 || due < m->due_ms ? due : m->due_ms;
    pthread_mutex_unlock(&m->mutex);
}

void object_mend_lost(struct object_store *s)
{
    look_in(s->mend, LOST_AGAIN_MS);
}

void object_mend_request(struct object_store *s)
{
    look_in(s->mend, 0);
}

/* Lock held. Returns true if it is time to look for dropped repairs. While the
 * queue is still full, a walk would only drop them again. */
static bool dropped_are_due(struct object_mend *m, uint64_t dropped,
                            uint64_t queued)
{
    uint64_t now = clock_mono_ms();

    if (dropped == m->covered.dropped) {
        return false;
    }
    m->dropped_ms = m->dropped_ms == 0 ? now : m->dropped_ms;
    if (queued > 0 && now < m->dropped_ms + DROPPED_MS) {
        return false;
    }
    m->covered.dropped = dropped;
    m->dropped_ms = 0;
    atomic_fetch_add(&m->gave_up, 1);
    return true;
}

bool object_mend_wanted(struct object_store *s)
{
    struct object_mend *m = s->mend;
    bool opened = seek_opened(m);
    bool wanted = drive_came_up(m) || opened;
    struct object_store_stats stats;
    struct causes now;
    bool damaged = count_causes(s, &now);

    object_store_stats(s, &stats);
    atomic_store(&m->alive_ms, clock_mono_ms());
    pthread_mutex_lock(&m->mutex);
    wanted = dropped_are_due(m, now.dropped, stats.repairs_waiting) || wanted ||
             has_new_losses(m, &now, damaged) ||
             (m->has_returned && stats.chunks_lost > 0) ||
             (m->due_ms != 0 && clock_mono_ms() >= m->due_ms);
    m->covered.opens = now.opens;
    m->covered.damage = now.damage;
    if (wanted) {
        m->walking = true;
        m->has_returned = false;
        m->began_ms = clock_mono_ms();
        m->due_ms = m->slots_ms = 0;
        seek_all(m, stats.chunks_lost);
    }
    pthread_mutex_unlock(&m->mutex);
    if (wanted) {
        object_doubt_puts(s);
        object_repair_anew(s);
        free(m->unsolved);
        m->unsolved = object_unsolved_list(s, &m->unsolved_count);
    } else {
        object_repair_check_lost(s);
    }
    return wanted;
}

void object_mend_ended(struct object_store *s, bool whole)
{
    struct object_mend *m = s->mend;

    if (whole) {
        pthread_mutex_lock(&m->mutex);
        m->walking = false;
        m->walks++;
        m->took_ms = clock_mono_ms() - m->began_ms;
        m->lost = 0;
        if (m->groups > 0) {
            memset(m->sought, 0, m->groups * sizeof *m->sought);
        }
        pthread_mutex_unlock(&m->mutex);
    } else {
        look_in(s->mend, AGAIN_MS);
    }
}

uint64_t object_mend_walks(struct object_store *s)
{
    uint64_t walks;

    pthread_mutex_lock(&s->mend->mutex);
    walks = s->mend->walks;
    pthread_mutex_unlock(&s->mend->mutex);
    return walks;
}

bool object_mend_is_walking(struct object_store *s)
{
    bool walking;

    pthread_mutex_lock(&s->mend->mutex);
    walking = s->mend->walking;
    pthread_mutex_unlock(&s->mend->mutex);
    return walking;
}

/* ---- the report ---- */

bool object_drive_hangs(struct object_store *s, uint16_t drive)
{
    return drive_is_hung(s->pulse, drive, PULSE_READ) ||
           drive_is_hung(s->pulse, drive, PULSE_WRITE);
}

static bool is_cut_off(struct object_store *s)
{
    const struct group_table *t = s->table;

    for (uint32_t i = 0; i < t->count; i++) {
        struct ec_policy policy = t->groups[i].policy;
        for (unsigned n = 0; n < (unsigned)policy.k + policy.m; n++) {
            if (peers_state(s->options.peers, object_group_drive(s, i, n)) >
                PEER_FULL) {
                return true;
            }
        }
    }
    return false;
}

/* Everything is read in the order in which a missing shard becomes known: its
 * drive fails and is opened again, a put or a walk finds it, it is queued, and
 * its repair may be dropped. So a shard cannot slip between two readings. */
void object_mend_report(struct object_store *s, struct object_report *out)
{
    struct object_mend *m = s->mend;
    struct object_store_stats stats;
    struct causes now;
    bool damaged;

    out->cut_off = is_cut_off(s);
    out->paused = is_paused(m);
    damaged = count_causes(s, &now);
    out->unchecked = object_has_doubted_put(s);
    pthread_mutex_lock(&m->mutex);
    out->unchecked = out->unchecked || m->walking || m->slots_ms != 0 ||
                     has_new_losses(m, &now, damaged);
    pthread_mutex_unlock(&m->mutex);
    object_store_stats(s, &stats);
    out->chunks_queued = stats.repairs_waiting;
    out->chunks_lost = stats.chunks_lost;
    pthread_mutex_lock(&m->mutex);
    out->unchecked = out->unchecked || m->walking ||
                     atomic_load(&s->repairs_dropped) != m->covered.dropped;
    pthread_mutex_unlock(&m->mutex);
}

/* ---- the walk ---- */

/* Must the shard in @slot be rebuilt, as far as its drive's index knows? Drives
 * of other servers are their own servers' care. One that is away is passed
 * over. It, and one that is full, is looked at once more when it is up, also if
 * that is so at the next look already. */
static bool is_wanting(struct object_mend *m, const struct chunk_ref *chunk,
                       unsigned slot)
{
    struct object_store *s = m->store;
    uint16_t drive = object_drive(s, chunk, slot);
    struct shard_store *store = peers_store(s->options.peers, drive);
    struct shard_key key = chunk_key(chunk, slot);
    struct shard_info info;
    enum drive_state state;

    if (store == NULL) {
        return false;
    }
    if (shard_store_stat(store, &key, &info)) {
        return info.damaged;
    }
    state = shard_store_state(store);
    if (state != DRIVE_UP) {
        m->was_up[drive] = false;
    }
    return state != DRIVE_FAILED;
}

/* False when the walk is to end. */
static bool wait_for_queue(struct object_store *s, size_t enough,
                           bool (*go_on)(void *arg), void *arg)
{
    while (!object_repair_has_room(s, enough)) {
        if (go_on != NULL && !go_on(arg)) {
            return false;
        }
        atomic_store(&s->mend->alive_ms, clock_mono_ms());
        clock_sleep_ms(QUEUE_WAIT_MS);
    }
    return true;
}

static uint32_t wanting_slots(struct object_store *s,
                              const struct chunk_ref *chunk)
{
    uint32_t slots = 0;

    for (unsigned n = 0; n < shape_shards(&chunk->shape); n++) {
        unsigned slot = shard_slot(&chunk->shape, n);
        slots |= is_wanting(s->mend, chunk, slot) ? 1u << slot : 0;
    }
    return slots;
}

static bool misses_many(struct object_store *s, const struct chunk_ref *chunk,
                        uint32_t slots)
{
    return __builtin_popcount(slots | object_away_slots(s, chunk)) > 1;
}

/* @first: leave out what can wait; gives whether some was. */
static bool mend_run(struct object_store *s, const void *manifest, size_t len,
                     bool first, bool (*go_on)(void *arg), void *arg)
{
    struct manifest m;
    bool left_out = false;

    atomic_store(&s->mend->alive_ms, clock_mono_ms());
    if (manifest_decode(manifest, len, &m, NULL) != 0) {
        return false;
    }
    for (uint32_t i = 0; i < m.count; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m, i);
        uint32_t slots = wanting_slots(s, &chunk);
        if (first && was_unsolved(s->mend, &chunk)) {
            object_repair_dispute(s, &chunk);
        }
        if (slots == 0) {
            continue;
        }
        seek_slots(s->mend, chunk.group, slots);
        if (first && !misses_many(s, &chunk, slots)) {
            if (object_repair_has_room(s, QUEUE_ENOUGH)) {
                object_repair_queue(s, &chunk, slots);
            } else {
                left_out = true;
            }
            continue;
        }
        if (!wait_for_queue(s, first ? URGENT_ENOUGH : QUEUE_ENOUGH, go_on,
                            arg)) {
            break;
        }
        object_repair_queue(s, &chunk, slots);
    }
    manifest_free(&m);
    return left_out;
}

void object_mend(struct object_store *s, const void *manifest, size_t len,
                 bool (*go_on)(void *arg), void *arg)
{
    mend_run(s, manifest, len, false, go_on, arg);
}

bool object_mend_urgent(struct object_store *s, const void *manifest,
                        size_t len, bool (*go_on)(void *arg), void *arg)
{
    return mend_run(s, manifest, len, true, go_on, arg);
}
