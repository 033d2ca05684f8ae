/* Rebuild shards that drives miss: one queue with a bound, and one thread that
 * keeps many rebuilds (object_rebuild.h) under way.
 *
 * What is forgotten at the bound or at a stop is found again by a walk over the
 * manifests (object_mend.h).
 */
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/threads/latch.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_copy.h"
#include "object/object_gc.h"
#include "object/object_internal.h"
#include "object/repair/object_rebuild.h"

#define RETRY_MS 1000
#define RETRY_MS_MAX 60000
#define TRIES_MAX 2000   /* a day and more */
#define STRETCH_MS 60000 /* without a shard rebuilt: another one begins */
#define LOST_TRIES 8     /* of a chunk that cannot be read at all; 3 minutes */
#define AWAY_TRIES 4     /* as long as drives may only be starting; 7 s */
#define LOST_LOOK 100    /* lost chunks asked about at a time */
/* Rebuilds under way, within object_background_bytes. With shards of 64 KiB,
 * they make a sync's worth for a drive, and take it 4 s at random places. */
#define REBUILDS_MAX 512
/* No rebuild begins while drives have this much to write: two of their batches.
 */
#define WRITE_BYTES_MAX ((size_t)64 << 20)
#define BEGUN_AT_ONCE 64 /* between two looks at those under way */

struct repair {
    struct chunk_ref chunk;
    uint32_t slots;
    unsigned tries;
    uint64_t not_before_ms;
    bool under_way;
    struct rebuild *rebuild; /* the thread's */
    struct object_copy copy; /* of that rebuild */
    atomic_bool forgotten;   /* while it is worked on: its chunk was deleted */
    bool lost;               /* at the last try */
    atomic_bool read_failed; /* the last read of its chunk, by anybody */
    bool suspected;          /* no shard is known to be missing yet */
    bool held; /* all it misses waits for drives; changes out of the queue only
                */
    /* Of the slots, those whose drives have a shard with good checksums that is
     * not the chunk's. */
    uint32_t wrong;
    bool is_disputed;    /* its shards have disagreed, and are to be compared */
    bool is_comparing;   /* the try that is under way does that */
    uint32_t away;       /* slots whose drives are not there */
    uint32_t more;       /* while it is worked on: slots queued again */
    bool more_held;      /* those wait for drives, too */
    struct repair *next; /* in its bucket */
    struct list_node node; /* in store->repairs or ->repairing */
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
    if (r->under_way) {
        list_push(&s->repairing, &r->node);
        s->repairing_count++;
    } else {
        list_push(&s->repairs[danger_of(r)][level_of(r)], &r->node);
        s->repair_count++;
        s->held_count += r->held;
    }
}

static void dequeue(struct object_store *s, struct repair *r)
{
    struct repair **at = bucket_of(s, r->chunk.id_hi, r->chunk.id_lo);

    while (*at != r) {
        at = &(*at)->next;
    }
    *at = r->next;
    list_remove(&r->node);
    if (r->under_way) {
        s->repairing_count--;
    } else {
        s->repair_count--;
        s->held_count -= r->held;
    }
}

uint32_t object_away_slots(struct object_store *s,
                           const struct chunk_ref *chunk)
{
    uint32_t away = 0;

    for (unsigned n = 0; n < shape_shards(&chunk->shape); n++) {
        unsigned slot = shard_slot(&chunk->shape, n);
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
    room = s->repair_count + s->repairing_count - s->held_count < enough;
    pthread_mutex_unlock(&s->mutex);
    return room;
}

enum repair_cause {
    CAUSE_MISSING,
    CAUSE_SUSPECTED,
    CAUSE_READ_AROUND,
    CAUSE_READ_FAILED,
    CAUSE_WRONG,
    CAUSE_DISPUTED,
};

/* Returns true if @cause is the news that the chunk of @r cannot be read. */
static bool note_read(struct repair *r, enum repair_cause cause)
{
    if (cause == CAUSE_READ_AROUND) {
        atomic_store(&r->read_failed, false);
    }
    return cause == CAUSE_READ_FAILED &&
           !atomic_exchange(&r->read_failed, true);
}

/* Returns true if @cause is news of wrong shards in the chunk of @r. */
static bool note_wrong(struct object_store *s, struct repair *r, uint32_t slots,
                       enum repair_cause cause)
{
    uint32_t news = slots & ~r->wrong;

    if (cause == CAUSE_DISPUTED && !r->is_disputed && !r->is_comparing) {
        r->is_disputed = true;
        return true;
    }
    if (cause != CAUSE_WRONG) {
        return false;
    }
    r->wrong |= news;
    atomic_fetch_add(&s->shards_wrong, count_bits(news));
    EACH_BIT (slot, news) {
        log_errf(LOG_WARN, "compare",
                 "chunk %016llx%016llx: the shard in slot %u, on drive %u, has "
                 "good checksums but wrong bytes, and will be rebuilt",
                 (unsigned long long)r->chunk.id_hi,
                 (unsigned long long)r->chunk.id_lo, slot,
                 (unsigned)object_drive(s, &r->chunk, slot));
    }
    return news != 0;
}

static bool is_distrusted(const struct repair *r)
{
    return r != NULL && (r->is_disputed || r->is_comparing || r->wrong != 0);
}

static void queue(struct object_store *s, const struct chunk_ref *chunk,
                  uint32_t slots, enum repair_cause cause)
{
    uint32_t away = object_away_slots(s, chunk);
    bool held = cause != CAUSE_DISPUTED && is_held(s, chunk, slots);
    bool suspected = cause == CAUSE_SUSPECTED;
    bool is_worse;
    struct repair *r;

    pthread_mutex_lock(&s->mutex);
    r = find(s, chunk->id_hi, chunk->id_lo);
    is_worse =
        r != NULL && (note_read(r, cause) || note_wrong(s, r, slots, cause) ||
                      (slots & ~r->slots) != 0);
    if (r != NULL && !r->under_way) {
        r->suspected = r->suspected && suspected;
    }
    if (r != NULL && r->under_way) {
        r->more |= slots; /* by its own reads, often */
        r->more_held = r->more_held && held;
    } else if (is_worse) {
        dequeue(s, r);
        r->slots |= slots;
        r->away = away;
        r->held = r->held && held;
        r->tries = 0; /* so that its new list stays in order */
        r->not_before_ms = 0;
        enqueue(s, r);
        pthread_cond_broadcast(&s->cond);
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
        note_read(r, cause);
        note_wrong(s, r, slots, cause);
        enqueue(s, r);
        pthread_cond_broadcast(&s->cond);
    }
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_queue(struct object_store *s, const struct chunk_ref *chunk,
                         uint32_t slots)
{
    queue(s, chunk, slots, CAUSE_MISSING);
}

void object_repair_after_read(struct object_store *s,
                              const struct chunk_ref *chunk, uint32_t slots,
                              bool failed)
{
    queue(s, chunk, slots, failed ? CAUSE_READ_FAILED : CAUSE_READ_AROUND);
}

void object_repair_suspect(struct object_store *s,
                           const struct chunk_ref *chunk)
{
    queue(s, chunk, shape_slots(&chunk->shape), CAUSE_SUSPECTED);
}

void object_repair_dispute(struct object_store *s,
                           const struct chunk_ref *chunk)
{
    queue(s, chunk, 0, CAUSE_DISPUTED);
}

void object_repair_after_comparison(struct object_store *s,
                                    const struct chunk_ref *chunk, int status,
                                    const struct shard_comparison *found)
{
    if (status != 0) {
        object_repair_dispute(s, chunk);
        return;
    }
    if (found->wrong != 0) {
        queue(s, chunk, found->wrong, CAUSE_WRONG);
    }
    if (found->missing != 0) {
        queue(s, chunk, found->missing, CAUSE_MISSING);
    }
}

bool object_repair_distrusts(struct object_store *s,
                             const struct chunk_ref *chunk)
{
    bool distrusts;

    pthread_mutex_lock(&s->mutex);
    distrusts = is_distrusted(find(s, chunk->id_hi, chunk->id_lo));
    pthread_mutex_unlock(&s->mutex);
    return distrusts;
}

void object_repair_await(struct object_store *s, const struct chunk_ref *chunk)
{
    uint64_t deadline = clock_mono_ms() + s->options.get_timeout_ms;

    pthread_mutex_lock(&s->mutex);
    while (object_now_ms(s) < deadline) {
        const struct repair *r = find(s, chunk->id_hi, chunk->id_lo);
        if (!is_distrusted(r) || (r->tries > 0 && !r->under_way)) {
            break;
        }
        object_wait(&s->cond, &s->mutex, REBUILD_LOOK_MS);
    }
    pthread_mutex_unlock(&s->mutex);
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
    LIST_EACH (node, &s->repairing) {
        const struct repair *r = LIST_OF(node, struct repair, node);
        add_owed(r, r->slots, slots, count);
    }
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_forget(struct object_store *s, uint64_t hi, uint64_t lo)
{
    struct repair *r;

    pthread_mutex_lock(&s->mutex);
    r = find(s, hi, lo);
    if (r != NULL && r->under_way) {
        atomic_store(&r->forgotten, true);
    } else if (r != NULL) {
        dequeue(s, r);
        free(r);
    }
    lost_set(&s->lost, hi, lo, false);
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_forget_reads(struct object_store *s)
{
    pthread_mutex_lock(&s->mutex);
    for (size_t i = 0; i < OBJECT_REPAIR_BUCKETS; i++) {
        for (struct repair *r = s->repair_table[i]; r != NULL; r = r->next) {
            atomic_store(&r->read_failed, false);
        }
    }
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
    pthread_cond_broadcast(&s->cond);
    pthread_mutex_unlock(&s->mutex);
}

void object_repair_anew(struct object_store *s)
{
    pthread_mutex_lock(&s->mutex);
    lost_keep_unsolved(&s->lost);
    pthread_mutex_unlock(&s->mutex);
    object_repair_hurry(s);
}

bool object_repair_is_unsolved(struct object_store *s,
                               const struct chunk_ref *chunk)
{
    bool is_unsolved;

    pthread_mutex_lock(&s->mutex);
    is_unsolved = lost_is_unsolved(&s->lost, chunk->id_hi, chunk->id_lo);
    pthread_mutex_unlock(&s->mutex);
    return is_unsolved;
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

/* ---- the thread ---- */

enum shard_need { SHARD_GOOD, SHARD_MISSING, SHARD_DOUBTED, SHARD_LATER };

/* Does the drive of @slot want this shard, as far as its index knows, and can
 * it take it now? */
static enum shard_need shard_need(struct object_store *s,
                                  const struct repair *r, unsigned slot,
                                  bool is_wrong)
{
    const struct chunk_ref *chunk = &r->chunk;
    uint16_t drive = object_drive(s, chunk, slot);
    struct shard_key key = chunk_key(chunk, slot);
    struct shard_info info = {0};
    int rc = r->suspected || peers_store(s->options.peers, drive) != NULL
                 ? peers_stat(s->options.peers, drive, &key, &info, NULL)
                 : ERR_UNKNOWN;

    if (rc == 0 && r->suspected && !info.damaged && !is_wrong) {
        return SHARD_GOOD;
    }
    if (!takes_shards(s, chunk, slot)) {
        return SHARD_LATER;
    }
    if (is_wrong) {
        return SHARD_MISSING;
    }
    /* A read of a damaged shard might get a good copy from the cache. */
    return rc == ERR_NOT_FOUND || (rc == 0 && info.damaged) ? SHARD_MISSING
                                                            : SHARD_DOUBTED;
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
                             const struct rebuild_result *got)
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
             got->err.text);
    object_mend_lost(s);
    if (got->is_undecided) {
        return false; /* It is unsolved, so the next walk disputes it again. */
    }
    /* This server's own walks would not find it again. */
    atomic_fetch_add(&s->repairs_dropped, !has_local_slot(s, r));
    return false;
}

/* A repair that waits for a full or hung drive reads nothing, and the @absent
 * slots may have strays. So only a read that has failed shows a loss. */
static bool waits_unreadable(struct object_store *s, const struct repair *r,
                             uint32_t absent)
{
    const struct chunk_ref *c = &r->chunk;

    return atomic_load(&r->read_failed) && r->tries >= AWAY_TRIES &&
           !spread_decodes(&c->shape, shape_slots(&c->shape) & ~absent) &&
           s->options.is_wanted != NULL && is_wanted(s, c->id_hi, c->id_lo);
}

/* Lock held. Puts off the next rebuild for @bytes, as long as there is time for
 * that. */
static void keep_pace(struct object_store *s, uint64_t bytes)
{
    uint64_t within_ms = s->options.repair_within_ms;
    uint64_t now_us = clock_mono_us(), now_ms = now_us / 1000;
    uint64_t late_ms;

    if (s->stretch_ms == 0 || now_ms > s->paced_ms + STRETCH_MS) {
        s->stretch_ms = now_ms;
    }
    late_ms = within_ms > 0 ? s->stretch_ms + within_ms : UINT64_MAX;
    s->paced_ms = now_ms;
    if (now_ms < late_ms) {
        uint64_t due_ms = now_ms + pace_take(&s->pace, bytes, now_us) / 1000;
        s->paced_ms = due_ms < late_ms ? due_ms : late_ms;
    }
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

/* Lock held. Notes what the try of @r has shown about the loss of its chunk. */
static void note_loss(struct object_store *s, const struct repair *r,
                      const struct rebuild_result *got)
{
    uint64_t hi = r->chunk.id_hi, lo = r->chunk.id_lo;
    bool is_solved = r->is_comparing && !r->is_disputed && !got->is_undecided;

    if (r->lost && got->is_undecided) {
        lost_set_unsolved(&s->lost, hi, lo);
    } else if (r->forgotten || is_solved ||
               !lost_is_unsolved(&s->lost, hi, lo)) {
        lost_set(&s->lost, hi, lo, r->lost);
    }
}

/* Ends a try. What is left of @r is queued again, unless that is no use. */
static void finish(struct object_store *s, struct repair *r)
{
    struct rebuild_result got;
    uint32_t owed, away = object_away_slots(s, &r->chunk);
    bool keep = true;

    rebuild_end(r->rebuild, &got);
    object_copy_end(s, &r->copy);
    owed = r->slots & ~got.good & ~got.written;
    r->lost = false;
    if (got.status == ERR_UNAVAILABLE || got.status == ERR_CORRUPT) {
        keep = judge_unreadable(s, r, &got);
    } else {
        r->lost = waits_unreadable(s, r, owed | away);
    }
    pthread_mutex_lock(&s->mutex);
    if (r->forgotten) {
        pthread_mutex_unlock(&s->mutex);
        object_delete_shards(s, &r->chunk, got.written);
        pthread_mutex_lock(&s->mutex);
        keep = false;
        r->lost = false;
    }
    note_wrong(s, r, got.wrong, CAUSE_WRONG);
    if (is_distrusted(r)) {
        pthread_cond_broadcast(&s->cond); /* for object_repair_await */
    }
    dequeue(s, r);
    note_loss(s, r, &got);
    r->under_way = r->suspected = false;
    r->away = away;
    r->wrong &= ~got.written;
    r->is_disputed = r->is_disputed || got.is_undecided;
    r->is_comparing = false;
    r->slots = owed | r->wrong | (r->more & ~got.written);
    r->held = got.status == 0 && !r->is_disputed &&
              ((r->slots & ~owed) == 0 || r->more_held);
    keep = keep && (r->slots != 0 || r->is_disputed);
    if (keep && ++r->tries < TRIES_MAX) {
        r->not_before_ms = clock_mono_ms() + delay_ms(s, level_of(r));
        enqueue(s, r);
    } else {
        atomic_fetch_add(&s->repairs_dropped, keep);
        free(r);
    }
    pthread_mutex_unlock(&s->mutex);
}

/* Lets @r go on, and adds it to @load unless it has ended. */
static void advance(struct object_store *s, struct repair *r,
                    struct rebuild_load *load)
{
    if (rebuild_step(r->rebuild, !r->forgotten && !s->stopping)) {
        finish(s, r);
    } else {
        rebuild_add_load(r->rebuild, load);
    }
}

/* Returns true if the try of @r may write. Without an answer, a later try asks
 * again. Erased data is forgotten, because only the server that deletes a run
 * tells its own queue. */
static bool may_write(struct object_store *s, struct repair *r)
{
    enum run_need need;

    object_copy_begin(s, &r->copy);
    if (object_run_need(s, r->chunk.id_hi, r->chunk.id_lo, &need, NULL) != 0) {
        return false;
    }
    if (need == RUN_ERASED) {
        atomic_store(&r->forgotten, true);
    }
    return run_need_allows_copy(need);
}

/* Lock held, let go to ask the drives. */
static void begin(struct object_store *s, struct repair *r,
                  struct rebuild_load *load)
{
    uint32_t slots[SHARD_LATER + 1] = {0};
    const uint32_t wrong = r->wrong;
    const bool compares = r->is_disputed;
    uint64_t bytes = 0;
    bool writes;

    CHECK((wrong & ~r->slots) == 0);
    dequeue(s, r);
    r->is_comparing = compares;
    r->is_disputed = false;
    r->under_way = true;
    r->more = 0;
    r->more_held = true;
    enqueue(s, r);
    pthread_mutex_unlock(&s->mutex);
    writes = may_write(s, r);
    bytes += writes && compares ? r->chunk.bytes : 0;
    EACH_BIT (slot, writes ? r->slots : 0) {
        enum shard_need need = shard_need(s, r, slot, wrong >> slot & 1);
        slots[need] |= 1u << slot;
        if (need == SHARD_MISSING || need == SHARD_DOUBTED) {
            bytes += geometry_shard_bytes(&r->chunk.shape, slot);
        }
    }
    pthread_mutex_lock(&s->mutex);
    r->slots &= ~slots[SHARD_GOOD];
    r->is_disputed = r->is_disputed || (compares && !writes);
    if (bytes > 0) {
        keep_pace(s, bytes);
    }
    pthread_mutex_unlock(&s->mutex);
    r->rebuild = rebuild_start(s, &r->chunk, slots[SHARD_MISSING],
                               slots[SHARD_DOUBTED], compares && writes);
    advance(s, r, load);
    pthread_mutex_lock(&s->mutex);
}

static bool has_room(const struct object_store *s,
                     const struct rebuild_load *load)
{
    return load->count < REBUILDS_MAX && load->write_bytes < WRITE_BYTES_MAX &&
           load->bytes < object_background_bytes(s);
}

/* Lock held, let go for the work. Begins the repairs that are due, as far as
 * @load and the pace allow. Returns how long it is until another may be. */
static uint64_t begin_due(struct object_store *s, struct rebuild_load *load)
{
    for (unsigned i = 0; i < BEGUN_AT_ONCE; i++) {
        uint64_t now_ms = clock_mono_ms(), wait_ms;
        struct repair *r;
        if (s->stopping || s->leaving || !has_room(s, load)) {
            return REBUILD_LOOK_MS;
        }
        if (now_ms < s->paced_ms) {
            return s->paced_ms - now_ms;
        }
        r = next_repair(s, &wait_ms);
        if (r == NULL) {
            return wait_ms;
        }
        begin(s, r, load);
    }
    return 0;
}

/* Lock held, let go for the work. */
static void run_round(struct object_store *s)
{
    struct rebuild_load load = {0};
    uint64_t seen = s->answers, wait_ms;

    pthread_mutex_unlock(&s->mutex);
    LIST_EACH_SAFE (node, &s->repairing) {
        advance(s, LIST_OF(node, struct repair, node), &load);
    }
    pthread_mutex_lock(&s->mutex);
    wait_ms = begin_due(s, &load);
    if (s->repairing_count > 0 && wait_ms > REBUILD_LOOK_MS) {
        wait_ms = REBUILD_LOOK_MS;
    }
    if (wait_ms > 0 && s->answers == seen &&
        (!s->stopping || s->repairing_count > 0)) {
        latch_cond_wait(&s->cond, &s->mutex, wait_ms);
    }
}

static void *repair_main(void *arg)
{
    struct object_store *s = arg;

    pthread_mutex_lock(&s->mutex);
    while (!s->stopping || s->repairing_count > 0) {
        run_round(s);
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
    list_init(&s->repairing);
    CHECK(pthread_create(&s->repair_thread, NULL, repair_main, s) == 0);
    pthread_setname_np(s->repair_thread, "repair");
}

void object_repair_stop(struct object_store *s)
{
    pthread_mutex_lock(&s->mutex);
    s->stopping = true;
    pthread_cond_broadcast(&s->cond);
    pthread_mutex_unlock(&s->mutex);
    pthread_join(s->repair_thread, NULL);
}
