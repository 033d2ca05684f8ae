#include "object/object_mend.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/peers.h"
#include "object/object_internal.h"

#define BAD_MAX 4096
#define DRIVE_IDS 65536
#define QUEUE_ENOUGH 2000
#define URGENT_ENOUGH (OBJECT_REPAIRS_MAX / 2)
#define QUEUE_WAIT_MS 50
#define QUIET_MS 5000         /* without slots coming, before a look */
#define SLOTS_MS 60000        /* but no longer after the first came */
#define AGAIN_MS 5000         /* after a walk that did not reach its end */
#define LOST_AGAIN_MS 3600000 /* between looks at what is lost */
#define IDLE_MS 5000          /* a mender asks each half second */

struct object_mend {
    struct object_store *store;
    pthread_mutex_t mutex;         /* guards bad to lost; innermost */
    struct shard_key bad[BAD_MAX]; /* what scrub found since the last pass */
    size_t bad_count;
    uint64_t slots_ms; /* slots have come since then; 0: none */
    uint64_t due_ms;   /* of a look; 0: none */
    /* Slots that may miss shards, a mask for each group: since the walk under
     * way began, and those that it is for. */
    uint32_t *came, *sought;
    uint32_t groups;
    uint64_t lost;                  /* chunks, when that walk began */
    atomic_uint_least64_t alive_ms; /* when the mender last showed itself */
    atomic_bool was_up[DRIVE_IDS];  /* drives of this server; the mender's */
    /* Of the one thread that mends. */
    struct shard_key pass[BAD_MAX]; /* what walks look for, sorted */
    size_t pass_count;
    bool was_lost[DRIVE_IDS]; /* drives of others */
};

static int compare_keys(const void *a, const void *b)
{
    const struct shard_key *x = a;
    const struct shard_key *y = b;

    if (x->hi != y->hi) {
        return x->hi < y->hi ? -1 : 1;
    }
    if (x->lo != y->lo) {
        return x->lo < y->lo ? -1 : 1;
    }
    return (int)x->slot - (int)y->slot;
}

/* On a drive's thread: scrub has found a shard bad. */
static void on_bad(void *arg, const struct shard_info *info)
{
    struct object_mend *m = arg;
    char chunk[40];
    char slot[8];
    bool known = false;

    pthread_mutex_lock(&m->mutex);
    for (size_t i = 0; i < m->bad_count && !known; i++) {
        known = compare_keys(&m->bad[i], &info->key) == 0;
    }
    if (!known && m->bad_count < BAD_MAX) {
        m->bad[m->bad_count++] = info->key;
    }
    pthread_mutex_unlock(&m->mutex);
    if (!known) {
        snprintf(chunk, sizeof chunk, "%016llx%016llx",
                 (unsigned long long)info->key.hi,
                 (unsigned long long)info->key.lo);
        snprintf(slot, sizeof slot, "%u", info->key.slot);
        log_line(LOG_WARN, "scrub found a damaged shard; it will be rebuilt",
                 "chunk", chunk, "slot", slot, NULL);
    }
}

struct object_mend *object_mend_new(struct object_store *s)
{
    struct object_mend *m = mem_alloc(sizeof *m);
    struct shard_store *store;
    uint16_t drive;

    m->store = s;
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

void object_owed_look(struct object_store *s, struct object_owed *out)
{
    struct object_mend *m = s->mend;
    struct object_store_stats stats;
    struct shard_store *store;
    uint16_t drive;

    *out = (struct object_owed){.count = object_group_count(s)};
    out->slots = mem_calloc(out->count + 1, sizeof *out->slots);
    for (size_t i = 0; peers_at(s->options.peers, i, &drive, &store); i++) {
        if (store != NULL && shard_store_state(store) == DRIVE_UP &&
            !atomic_load(&m->was_up[drive])) {
            add_slots_on(s, drive, out->slots, out->count);
        }
    }
    pthread_mutex_lock(&m->mutex);
    for (uint32_t i = 0; i < m->groups && i < out->count; i++) {
        out->slots[i] |= m->came[i] | m->sought[i];
    }
    out->chunks_lost = m->lost;
    pthread_mutex_unlock(&m->mutex);
    /* After the marks: a walk that ends has queued what it found. */
    object_repair_owed(s, out->slots, out->count);
    object_store_stats(s, &stats);
    if (stats.chunks_lost > out->chunks_lost) {
        out->chunks_lost = stats.chunks_lost;
    }
    out->idle = clock_mono_ms() > atomic_load(&m->alive_ms) + IDLE_MS;
}

/* ---- when to look ---- */

/* Has a drive of this server come up since it was last looked at, or has a
 * server been found again, which may have missed ours as we missed it? */
static bool drive_came_up(struct object_mend *m)
{
    struct peers *peers = m->store->options.peers;
    size_t count;
    struct peer_info *all = object_all_drives(m->store, &count);
    bool came = false;

    for (size_t i = 0; i < count; i++) {
        uint16_t drive = all[i].drive;
        enum peer_state state = peers_state(peers, drive);
        if (all[i].server == 0) {
            if (state == PEER_UP && !m->was_up[drive]) {
                seek_drive(m, drive);
                came = true;
            }
            m->was_up[drive] = state == PEER_UP;
        } else {
            bool lost = state == PEER_UNREACHABLE;
            came = came || (!lost && m->was_lost[drive]);
            m->was_lost[drive] = lost;
        }
    }
    free(all);
    return came;
}

uint64_t object_mend_due(uint64_t first_ms, uint64_t last_ms)
{
    uint64_t latest = first_ms + SLOTS_MS;

    return last_ms + QUIET_MS < latest ? last_ms + QUIET_MS : latest;
}

void object_mend_later(struct object_store *s)
{
    struct object_mend *m = s->mend;
    uint64_t now = clock_mono_ms();

    pthread_mutex_lock(&m->mutex);
    m->slots_ms = m->slots_ms == 0 ? now : m->slots_ms;
    m->due_ms = object_mend_due(m->slots_ms, now);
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

/* Lock held. */
static bool is_due(struct object_mend *m)
{
    if (m->due_ms == 0 || clock_mono_ms() < m->due_ms) {
        return false;
    }
    m->due_ms = 0;
    m->slots_ms = 0;
    return true;
}

/* Lock held. What scrub found is looked for until a walk reached its end; what
 * finds no room is found by the next scrub. */
static void take_bad(struct object_mend *m)
{
    size_t room = BAD_MAX - m->pass_count;
    size_t count = m->bad_count < room ? m->bad_count : room;

    memcpy(m->pass + m->pass_count, m->bad, count * sizeof m->bad[0]);
    m->pass_count += count;
    m->bad_count = 0;
    qsort(m->pass, m->pass_count, sizeof m->pass[0], compare_keys);
}

bool object_mend_wanted(struct object_store *s)
{
    struct object_mend *m = s->mend;
    /* Asked without the lock: on_bad takes it under the store's. */
    bool wanted = drive_came_up(m);
    struct object_store_stats stats;

    object_store_stats(s, &stats);
    atomic_store(&m->alive_ms, clock_mono_ms());
    pthread_mutex_lock(&m->mutex);
    wanted = is_due(m) || wanted || m->bad_count > 0;
    take_bad(m);
    if (wanted) {
        seek_all(m, stats.chunks_lost);
    }
    pthread_mutex_unlock(&m->mutex);
    if (wanted) {
        object_repair_anew(s);
    } else {
        object_repair_check_lost(s);
    }
    return wanted;
}

void object_mend_ended(struct object_store *s, bool whole)
{
    struct object_mend *m = s->mend;

    if (whole) {
        m->pass_count = 0;
        pthread_mutex_lock(&m->mutex);
        m->lost = 0;
        if (m->groups > 0) {
            memset(m->sought, 0, m->groups * sizeof *m->sought);
        }
        pthread_mutex_unlock(&m->mutex);
    } else {
        look_in(s->mend, AGAIN_MS);
    }
}

/* Must the shard in @slot be rebuilt, as far as its drive's index and the last
 * scrub know? Drives of other servers are their own servers' care. One that is
 * away is passed over. It, and one that is full, is looked at once more when it
 * is up, also if that is so at the next look already. */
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
        return bsearch(&key, m->pass, m->pass_count, sizeof key,
                       compare_keys) != NULL;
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
    struct chunk_shape shape = geometry_shape(chunk->policy, chunk->bytes);
    uint32_t slots = 0;

    for (unsigned n = 0; n < (unsigned)shape.pieces + shape.m; n++) {
        unsigned slot = shard_slot(&shape, n);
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
