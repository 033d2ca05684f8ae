/* Rebuild shards that drives miss: one thread, one queue with a bound.
 *
 * What is forgotten at the bound or at a stop is found again by a walk over the
 * manifests (object_mend.h).
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/latch.h"
#include "base/log.h"
#include "base/mem.h"
#include "erasure/codec.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_gc.h"
#include "object/object_internal.h"

#define RETRY_MS 1000
#define RETRY_MS_MAX 60000
#define TRIES_MAX 2000   /* a day and more */
#define STRETCH_MS 60000 /* without a shard rebuilt: another one begins */
#define LOST_TRIES 8     /* of a chunk that cannot be read at all; 3 minutes */
#define AWAY_TRIES 4     /* as long as drives may only be starting; 7 s */
#define LOST_LOOK 100    /* lost chunks asked about at a time */

struct repair {
    struct chunk_ref chunk;
    uint32_t slots;
    unsigned tries;
    uint64_t not_before_ms;
    bool forgotten; /* while it is worked on: its chunk was deleted */
    bool lost;      /* at the last try */
    bool suspected; /* no shard is known to be missing yet */
    bool held; /* all it misses waits for drives; changes out of the queue only
                */
    uint32_t away;         /* slots whose drives are not there */
    uint32_t more;         /* while it is worked on: slots queued again */
    bool more_held;        /* those wait for drives, too */
    struct repair *next;   /* in its bucket; waiting ones only */
    struct list_node node; /* in store->repairs */
};

/* ---- the queue; lock held ---- */

/* Repairs of as many tries wait equally long, so each list is in the order in
 * which they are due. */
static unsigned level_of(const struct repair *r)
{
    return r->tries < OBJECT_REPAIR_LEVELS ? r->tries
                                           : OBJECT_REPAIR_LEVELS - 1;
}

/* How many of its shards are missing, as far as is known. */
static unsigned danger_of(const struct repair *r)
{
    unsigned missing = (unsigned)__builtin_popcount(r->slots | r->away);

    return missing < OBJECT_REPAIR_DANGERS ? missing
                                           : OBJECT_REPAIR_DANGERS - 1;
}

/* In the order in which they are looked at: most danger, fewest tries first. */
static struct list_node *list_at(struct object_store *s, unsigned i)
{
    return &s->repairs[OBJECT_REPAIR_DANGERS - 1 - i / OBJECT_REPAIR_LEVELS]
                      [i % OBJECT_REPAIR_LEVELS];
}

/* Nothing, then retry_ms doubled with each try, at most a minute. */
static uint64_t delay_ms(const struct object_store *s, unsigned level)
{
    uint64_t first = s->options.retry_ms > 0 ? s->options.retry_ms : RETRY_MS;
    uint64_t ms = level > 0 ? first << (level - 1) : 0;

    return ms < RETRY_MS_MAX ? ms : RETRY_MS_MAX;
}

static struct repair **bucket_of(struct object_store *s, uint64_t hi,
                                 uint64_t lo)
{
    uint64_t h = (hi ^ lo * 0x9e3779b97f4a7c15u) * 0x9e3779b97f4a7c15u;

    return &s->repair_table[(h >> 32) % OBJECT_REPAIR_BUCKETS];
}

static struct repair *find(struct object_store *s, uint64_t hi, uint64_t lo)
{
    struct repair *r = *bucket_of(s, hi, lo);

    while (r != NULL && (r->chunk.id_hi != hi || r->chunk.id_lo != lo)) {
        r = r->next;
    }
    return r;
}

static void enqueue(struct object_store *s, struct repair *r)
{
    struct repair **bucket = bucket_of(s, r->chunk.id_hi, r->chunk.id_lo);

    r->next = *bucket;
    *bucket = r;
    list_push(&s->repairs[danger_of(r)][level_of(r)], &r->node);
    s->repair_count++;
    s->held_count += r->held;
}

static void dequeue(struct object_store *s, struct repair *r)
{
    struct repair **at = bucket_of(s, r->chunk.id_hi, r->chunk.id_lo);

    while (*at != r) {
        at = &(*at)->next;
    }
    *at = r->next;
    list_remove(&r->node);
    s->repair_count--;
    s->held_count -= r->held;
}

static bool is_repairing(const struct object_store *s, uint64_t hi, uint64_t lo)
{
    const struct repair *r = s->repairing;

    return r != NULL && r->chunk.id_hi == hi && r->chunk.id_lo == lo;
}

uint32_t object_away_slots(struct object_store *s,
                           const struct chunk_ref *chunk)
{
    struct chunk_shape shape = geometry_shape(chunk->policy, chunk->bytes);
    uint32_t away = 0;

    for (unsigned n = 0; n < (unsigned)shape.pieces + shape.m; n++) {
        unsigned slot = shard_slot(&shape, n);
        enum peer_state state =
            peers_state(s->options.peers, object_drive(s, chunk, slot));
        away |= state != PEER_UP && state != PEER_FULL ? 1u << slot : 0;
    }
    return away;
}

/* Can the drive of @slot be asked, and given a shard? Not one that is away,
 * full or hung. */
static bool takes_shards(struct object_store *s, const struct chunk_ref *chunk,
                         unsigned slot)
{
    uint16_t drive = object_drive(s, chunk, slot);

    return peers_state(s->options.peers, drive) == PEER_UP &&
           !drive_is_hung(s->pulse, drive, PULSE_WRITE) &&
           !drive_is_hung(s->pulse, drive, PULSE_READ);
}

static bool is_held(struct object_store *s, const struct chunk_ref *chunk,
                    uint32_t slots)
{
    for (; slots != 0; slots &= slots - 1) {
        if (takes_shards(s, chunk, (unsigned)__builtin_ctz(slots))) {
            return false;
        }
    }
    return true;
}

/* Lock held. What can be rebuilt finds room however much waits for drives. */
static bool is_full(const struct object_store *s, bool held)
{
    size_t like = held ? s->held_count : s->repair_count - s->held_count;

    return like >= OBJECT_REPAIRS_MAX ||
           s->repair_count >= 2 * OBJECT_REPAIRS_MAX;
}

bool object_repair_has_room(struct object_store *s, size_t enough)
{
    bool room;

    pthread_mutex_lock(&s->mutex);
    room = s->repair_count - s->held_count < enough;
    pthread_mutex_unlock(&s->mutex);
    return room;
}

static void queue(struct object_store *s, const struct chunk_ref *chunk,
                  uint32_t slots, bool suspected)
{
    uint32_t away = object_away_slots(s, chunk);
    bool held = is_held(s, chunk, slots);
    struct repair *r;

    pthread_mutex_lock(&s->mutex);
    r = find(s, chunk->id_hi, chunk->id_lo);
    if (r != NULL) {
        r->suspected = r->suspected && suspected;
    }
    if (is_repairing(s, chunk->id_hi, chunk->id_lo)) {
        s->repairing->more |= slots; /* by its own reads, often */
        s->repairing->more_held = s->repairing->more_held && held;
    } else if (r != NULL && (slots & ~r->slots) != 0) {
        dequeue(s, r);
        r->slots |= slots;
        r->away = away;
        r->held = r->held && held;
        r->tries = 0; /* so that its new list stays in order */
        r->not_before_ms = 0;
        enqueue(s, r);
        pthread_cond_signal(&s->cond);
    } else if (r != NULL) {
        /* that is known */
    } else if (is_full(s, held)) {
        atomic_fetch_add(&s->repairs_dropped, 1);
    } else if (!s->stopping) {
        r = mem_alloc(sizeof *r);
        r->chunk = *chunk;
        r->slots = slots;
        r->away = away;
        r->held = held;
        r->suspected = suspected;
        enqueue(s, r);
        pthread_cond_signal(&s->cond);
    }
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_queue(struct object_store *s, const struct chunk_ref *chunk,
                         uint32_t slots)
{
    queue(s, chunk, slots, false);
}

void object_repair_suspect(struct object_store *s,
                           const struct chunk_ref *chunk)
{
    struct chunk_shape shape = geometry_shape(chunk->policy, chunk->bytes);

    queue(s, chunk, shape_slots(&shape), true);
}

static void add_owed(const struct repair *r, uint32_t missed, uint32_t *slots,
                     uint32_t count)
{
    if (r->chunk.group < count && !r->suspected) {
        slots[r->chunk.group] |= missed;
    }
}

void object_repair_owed(struct object_store *s, uint32_t *slots, uint32_t count)
{
    pthread_mutex_lock(&s->mutex);
    for (unsigned i = 0; i < OBJECT_REPAIR_DANGERS * OBJECT_REPAIR_LEVELS;
         i++) {
        struct list_node *list = list_at(s, i);
        for (struct list_node *n = list->next; n != list; n = n->next) {
            const struct repair *r = LIST_OF(n, struct repair, node);
            /* A drive that is full or hung is there, but this shard is not. */
            add_owed(r, r->held ? r->slots & ~r->away : r->slots, slots, count);
        }
    }
    if (s->repairing != NULL) {
        add_owed(s->repairing, s->repairing->slots, slots, count);
    }
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_forget(struct object_store *s, uint64_t hi, uint64_t lo)
{
    struct repair *r;

    pthread_mutex_lock(&s->mutex);
    r = find(s, hi, lo);
    if (r != NULL) {
        dequeue(s, r);
        free(r);
    }
    if (is_repairing(s, hi, lo)) {
        s->repairing->forgotten = true;
    }
    lost_set(&s->lost, hi, lo, false);
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_hurry(struct object_store *s)
{
    pthread_mutex_lock(&s->mutex);
    for (unsigned i = 0; i < OBJECT_REPAIR_DANGERS * OBJECT_REPAIR_LEVELS;
         i++) {
        struct list_node *list = list_at(s, i);
        for (struct list_node *n = list->next; n != list; n = n->next) {
            LIST_OF(n, struct repair, node)->not_before_ms = 0;
        }
    }
    pthread_cond_signal(&s->cond);
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_anew(struct object_store *s)
{
    pthread_mutex_lock(&s->mutex);
    s->lost.count = 0;
    pthread_mutex_unlock(&s->mutex);
    object_repair_hurry(s);
}

/* Is the run named by the catalogue, or about to be? */
static bool is_wanted(struct object_store *s, uint64_t hi, uint64_t lo)
{
    uint64_t run = lo & ~MANIFEST_CHUNK_LO_MASK;

    return object_put_in_flight(s, hi, run) ||
           s->options.is_wanted(s->options.arg, hi, run);
}

void object_repair_check_lost(struct object_store *s)
{
    for (unsigned i = 0; i < LOST_LOOK; i++) {
        struct lost_chunk c;
        bool any;
        pthread_mutex_lock(&s->mutex);
        any = i < s->lost.count && lost_next(&s->lost, &c);
        pthread_mutex_unlock(&s->mutex);
        if (!any) {
            return;
        }
        if (!is_wanted(s, c.hi, c.lo)) {
            object_repair_forget(s, c.hi, c.lo);
        }
    }
}

/* ---- one shard ---- */

/* A put or get on the heap, for a drive that may answer after we gave up. */
struct shard_job {
    struct object_store *store;
    struct shard_put put;
    struct pulse_ask pulse;
    uint8_t *data;
    size_t data_bytes;
    struct latch latch;
    atomic_uint refs;
    int status;
    struct err err;
};

static void job_unref(struct shard_job *j)
{
    if (atomic_fetch_sub(&j->refs, 1) == 1) {
        latch_close(&j->latch);
        mem_pages_free(j->data, j->data_bytes);
        free(j);
    }
}

static void on_put(struct shard_put *put, int status, const struct err *err)
{
    struct shard_job *j = LIST_OF(put, struct shard_job, put);
    struct object_store *s = j->store;

    pulse_answered(&j->pulse);
    j->status = status;
    if (err != NULL) {
        j->err = *err;
    }
    latch_signal(&j->latch);
    job_unref(j);
    atomic_fetch_sub(&s->pending, 1);
}

/* Write @data (taken) as the shard in @slot and wait. */
static int put_shard(struct object_store *s, const struct chunk_ref *chunk,
                     unsigned slot, uint8_t *data, size_t data_bytes,
                     uint32_t length, struct err *err)
{
    struct shard_job *j = mem_alloc(sizeof *j);
    int rc;

    j->store = s;
    j->data = data;
    j->data_bytes = data_bytes;
    latch_init(&j->latch);
    atomic_store(&j->refs, 2);
    j->put = (struct shard_put){.key = chunk_key(chunk, slot),
                                .group = chunk->group,
                                .data = data,
                                .length = length,
                                .done = on_put};
    atomic_fetch_add(&s->pending, 1);
    pulse_begin(s->pulse, &j->pulse, object_drive(s, chunk, slot), PULSE_WRITE);
    peers_put(s->options.peers, object_drive(s, chunk, slot), &j->put);
    if (!object_latch_wait(s, &j->latch, 1, s->options.put_timeout_ms)) {
        pulse_abandon(&j->pulse);
        rc = err_set(err, ERR_TIMEOUT, "no answer in time");
    } else {
        rc = j->status;
        if (rc != 0 && err != NULL) {
            *err = j->err;
        }
    }
    job_unref(j);
    return rc;
}

/* The bytes of the shard in @slot of a chunk that stands, padded, in @data. */
static void make_shard(const struct chunk_shape *shape, uint8_t *data,
                       unsigned slot, uint8_t *shard)
{
    size_t s = shape->piece_bytes;
    uint8_t *shards[GEOMETRY_SLOTS_MAX] = {NULL};
    unsigned i = slot_shard(shape, slot);

    if (slot < shape->k || shape->pieces == 1) {
        memcpy(shard, slot < shape->k ? data + slot * s : data,
               geometry_shard_bytes(shape, slot));
        return;
    }
    for (unsigned piece = 0; piece < shape->pieces; piece++) {
        shards[piece] = data + piece * s;
    }
    shards[i] = shard;
    /* All pieces are there: it cannot fail. */
    CHECK(codec_rebuild(codec_of(shape), s, shards, (1u << shape->pieces) - 1,
                        1u << i, NULL) == 0);
}

/* The same from the drives: all of the chunk, whose checksum is checked. */
static int remake_shard(struct object_store *s, const struct chunk_ref *chunk,
                        const struct chunk_shape *shape, unsigned slot,
                        uint8_t *shard, struct err *err)
{
    size_t whole = (size_t)shape->piece_bytes * shape->pieces;
    uint8_t *data = mem_pages(whole);
    int rc;

    if (data == NULL) {
        return err_set(err, ERR_NOMEM, "no memory for a repair");
    }
    rc = object_read_chunk(s, chunk, 0, chunk->bytes, data, err);
    if (rc == 0) {
        memset(data + chunk->bytes, 0, whole - chunk->bytes);
        make_shard(shape, data, slot, shard);
    }
    mem_pages_free(data, whole);
    return rc;
}

int object_repair_shard(struct object_store *s, const struct chunk_ref *chunk,
                        unsigned slot, struct err *err)
{
    struct chunk_shape shape = geometry_shape(chunk->policy, chunk->bytes);
    size_t shard_bytes = mem_round_up(shape.piece_bytes, MEM_PAGE);
    uint8_t *shard;
    int rc;

    CHECK(geometry_shard_bytes(&shape, slot) > 0);
    shard = mem_pages(shard_bytes);
    if (shard == NULL) {
        return err_set(err, ERR_NOMEM, "no memory for a repair");
    }
    rc = object_read_local(s, chunk, slot, shard, NULL);
    if (rc != 0) {
        rc = remake_shard(s, chunk, &shape, slot, shard, err);
    }
    if (rc != 0) {
        mem_pages_free(shard, shard_bytes);
        return rc;
    }
    rc = put_shard(s, chunk, slot, shard, shard_bytes,
                   geometry_shard_bytes(&shape, slot), err);
    atomic_fetch_add(&s->shards_repaired, rc == 0);
    return rc;
}

/* ---- the thread ---- */

enum shard_need { SHARD_GOOD, SHARD_OWED, SHARD_LATER };

/* Does the drive of @slot want this shard, and can it take it now? */
static enum shard_need shard_need(struct object_store *s,
                                  const struct repair *r, unsigned slot)
{
    const struct chunk_ref *chunk = &r->chunk;
    uint16_t drive = object_drive(s, chunk, slot);
    struct shard_key key = chunk_key(chunk, slot);
    struct shard_info info = {0};
    bool listed =
        (r->suspected || peers_store(s->options.peers, drive) != NULL) &&
        peers_stat(s->options.peers, drive, &key, &info, NULL) == 0;

    if (listed && r->suspected && !info.damaged) {
        return SHARD_GOOD;
    }
    if (!takes_shards(s, chunk, slot)) {
        return SHARD_LATER;
    }
    if (listed && info.damaged) {
        return SHARD_OWED; /* a probe might get a good copy from the cache */
    }
    switch (object_probe_shard(s, chunk, slot, NULL)) {
        case 0:
            return SHARD_GOOD;
        case ERR_NOT_FOUND:
        case ERR_CORRUPT:
        case ERR_RANGE: /* of another length: not ours */
            return SHARD_OWED;
        default:
            return SHARD_LATER;
    }
}

static uint32_t shard_bytes(const struct chunk_ref *chunk, unsigned slot)
{
    struct chunk_shape shape = geometry_shape(chunk->policy, chunk->bytes);

    return geometry_shard_bytes(&shape, slot);
}

static bool has_local_slot(struct object_store *s, const struct repair *r)
{
    for (uint32_t slots = r->slots; slots != 0; slots &= slots - 1) {
        unsigned slot = (unsigned)__builtin_ctz(slots);
        if (peers_store(s->options.peers, object_drive(s, &r->chunk, slot))) {
            return true;
        }
    }
    return false;
}

/* A chunk cannot be read. False: it is no use to try again, as it was deleted,
 * or is lost. What is lost is looked for again later, as a drive may bring it
 * back. */
static bool judge_unreadable(struct object_store *s, struct repair *r,
                             const struct err *err)
{
    const struct chunk_ref *c = &r->chunk;

    if (s->options.is_wanted == NULL) {
        return r->tries < LOST_TRIES;
    }
    if (!is_wanted(s, c->id_hi, c->id_lo)) {
        return false;
    }
    r->lost = r->tries >= AWAY_TRIES || object_away_slots(s, c) == 0;
    if (r->tries < LOST_TRIES) {
        return true;
    }
    log_errf(LOG_ERROR, "lost", "chunk %016llx%016llx: %s",
             (unsigned long long)c->id_hi, (unsigned long long)c->id_lo,
             err->text);
    object_mend_lost(s);
    /* This server's own walks would not find it again. */
    atomic_fetch_add(&s->repairs_dropped, !has_local_slot(s, r));
    return false;
}

static bool in_time(void *arg, uint64_t bytes)
{
    const struct object_store *s = arg;
    uint64_t within = s->options.repair_within_ms;

    (void)bytes;
    return within == 0 || clock_mono_ms() - s->stretch_ms < within;
}

/* Keep the pace, as long as there is time for that. */
static void keep_pace(struct object_store *s, uint64_t bytes)
{
    uint64_t now = clock_mono_ms();

    if (s->stretch_ms == 0 || now - s->rebuilt_ms > STRETCH_MS) {
        s->stretch_ms = now;
    }
    if (in_time(s, 0)) {
        object_pace(s, bytes, in_time, s);
    }
    s->rebuilt_ms = clock_mono_ms();
}

/* Rebuild what can be of *@owed, which becomes what is left; gives those
 * *@written. False when it is no use to try again. */
static bool try_repair(struct object_store *s, struct repair *r, uint32_t *owed,
                       uint32_t *written)
{
    r->lost = false;
    r->held = true;
    for (unsigned slot = 0; slot < GEOMETRY_SLOTS_MAX; slot++) {
        struct err err = {{0}};
        enum shard_need need;
        int rc;
        if (!(*owed >> slot & 1)) {
            continue;
        }
        need = shard_need(s, r, slot);
        if (need == SHARD_GOOD) {
            *owed &= ~(1u << slot);
        }
        if (need != SHARD_OWED) {
            continue;
        }
        rc = object_repair_shard(s, &r->chunk, slot, &err);
        if (rc == 0) {
            *owed &= ~(1u << slot);
            *written |= 1u << slot;
            keep_pace(s, shard_bytes(&r->chunk, slot));
        } else if ((rc == ERR_UNAVAILABLE || rc == ERR_CORRUPT) &&
                   !judge_unreadable(s, r, &err)) {
            return false;
        }
        r->held = r->held && rc == 0;
    }
    return true;
}

/* Of those that are due the one whose chunk misses most; NULL when none is yet,
 * and *@wait_ms until one may be. */
static struct repair *next_repair(struct object_store *s, uint64_t *wait_ms)
{
    uint64_t now = clock_mono_ms();

    *wait_ms = 60000;
    for (unsigned i = 0; i < OBJECT_REPAIR_DANGERS * OBJECT_REPAIR_LEVELS;
         i++) {
        struct list_node *list = list_at(s, i);
        struct repair *r;
        if (list_empty(list)) {
            continue;
        }
        r = LIST_OF(list->next, struct repair, node);
        if (r->not_before_ms <= now) {
            return r;
        }
        if (r->not_before_ms - now < *wait_ms) {
            *wait_ms = r->not_before_ms - now;
        }
    }
    return NULL;
}

/* Lock held, let go for the work. */
static void work_on(struct object_store *s, struct repair *r)
{
    uint32_t owed = r->slots, written = 0;
    bool keep;

    dequeue(s, r);
    r->more = 0;
    r->more_held = true;
    s->repairing = r;
    pthread_mutex_unlock(&s->mutex);
    keep = try_repair(s, r, &owed, &written);
    r->away = object_away_slots(s, &r->chunk);
    pthread_mutex_lock(&s->mutex);
    s->repairing = NULL;
    r->suspected = false;
    if (r->forgotten) {
        pthread_mutex_unlock(&s->mutex);
        object_delete_shards(s, &r->chunk, written);
        pthread_mutex_lock(&s->mutex);
        keep = false;
        r->lost = false;
    }
    lost_set(&s->lost, r->chunk.id_hi, r->chunk.id_lo, r->lost);
    r->slots = owed | (r->more & ~written);
    r->held = r->held && ((r->slots & ~owed) == 0 || r->more_held);
    if (keep && r->slots != 0 && ++r->tries < TRIES_MAX) {
        r->not_before_ms = clock_mono_ms() + delay_ms(s, level_of(r));
        enqueue(s, r);
    } else {
        atomic_fetch_add(&s->repairs_dropped, keep && r->slots != 0);
        free(r);
    }
}

static void *repair_main(void *arg)
{
    struct object_store *s = arg;

    pthread_mutex_lock(&s->mutex);
    while (!s->stopping) {
        uint64_t wait_ms;
        struct repair *r = next_repair(s, &wait_ms);
        if (r == NULL) {
            latch_cond_wait(&s->cond, &s->mutex, wait_ms);
        } else {
            work_on(s, r);
        }
    }
    for (unsigned i = 0; i < OBJECT_REPAIR_DANGERS * OBJECT_REPAIR_LEVELS;
         i++) {
        struct list_node *list = list_at(s, i);
        while (!list_empty(list)) {
            struct repair *r = LIST_OF(list->next, struct repair, node);
            dequeue(s, r);
            free(r);
        }
    }
    pthread_mutex_unlock(&s->mutex);
    return NULL;
}

void object_repair_start(struct object_store *s)
{
    for (unsigned i = 0; i < OBJECT_REPAIR_DANGERS * OBJECT_REPAIR_LEVELS;
         i++) {
        list_init(list_at(s, i));
    }
    CHECK(pthread_create(&s->repair_thread, NULL, repair_main, s) == 0);
    pthread_setname_np(s->repair_thread, "repair");
}

void object_repair_stop(struct object_store *s)
{
    pthread_mutex_lock(&s->mutex);
    s->stopping = true;
    pthread_cond_signal(&s->cond);
    pthread_mutex_unlock(&s->mutex);
    pthread_join(s->repair_thread, NULL);
}
