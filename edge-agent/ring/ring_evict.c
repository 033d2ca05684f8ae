/* ring_evict.c: which objects give way, for space or because of their age. */
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/number.h"
#include "base/wire.h"
#include "edge-agent/ring/ring_state.h"

#define STEP_FILES_MAX 32 /* removed in one step, so that the loop goes on */
#define STEPS_MAX 8       /* for one write; the tick does the rest */
/* A step frees this part of a rule's space ahead, to save writes of heads. */
#define AHEAD_PARTS 256
#define AHEAD_MAX (16U << 20)
#define FREE_MIN (256U * 1024) /* stays free for the agent's small files */
#define TICK_MS 10000
#define AGE_PARTS 16 /* an object may outlive its age by such a part */
/* After so many bytes the counter is saved, for the flash budget's sake. */
#define UNSAVED_FLASH_MAX (8U << 20)

/* ---- space ---- */

static uint64_t used_bytes(const struct ring_space *s)
{
    return s->usage.bytes + s->incoming_bytes;
}

struct disk_space {
    uint64_t free_bytes;
    uint64_t used, allowed; /* by the whole ring */
};

static struct disk_space measure(const struct ring *r)
{
    struct disk_space d = {.free_bytes = smaller_u64(
                               r->disk.files.free_bytes(r->data), INT64_MAX)};
    uint64_t pool;

    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        d.used += used_bytes(&r->spaces[i]);
    }
    pool = d.free_bytes + d.used;
    /* A recorder writes its next file while the last one is still there. */
    d.allowed = pool - smaller_u64(pool / 2, r->headroom_bytes + 4 * FREE_MIN +
                                                 3 * r->largest_bytes);
    return d;
}

/* On a small disk, a rule has what the others leave, and at least a share in
 * proportion to its size. */
uint64_t ring_capacity(const struct ring *r, unsigned rule)
{
    const struct ring_space *own = &r->spaces[rule];
    struct disk_space d = measure(r);
    uint64_t size = own->usage.rule.size, sizes = size, others = 0;

    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        const struct ring_space *s = &r->spaces[i];
        if (s != own && !s->usage.ended) {
            sizes += s->usage.rule.size;
            others += used_bytes(s);
        }
    }
    if (sizes <= d.allowed) {
        return size;
    }
    return smaller_u64(size,
                       larger_u64(d.allowed - smaller_u64(d.allowed, others),
                                  (uint64_t)((double)d.allowed * (double)size /
                                             (double)sizes)));
}

void ring_set_headroom(struct ring *r, uint64_t bytes)
{
    r->headroom_bytes = bytes;
}

/* ---- evicting ---- */

static bool may_evict(const struct ring_table *t, unsigned slot)
{
    unsigned state = slot_state(t, slot);

    return state == RING_KEPT || state == RING_DELIVERED;
}

static struct ring_chunk *oldest_chunk(const struct ring *r, unsigned rule)
{
    for (size_t i = 0; r->spaces[rule].chunks > 0 && i < r->chunk_count; i++) {
        const struct ring_head *h = &r->chunks[i]->head;
        if (h->rule == rule && h->summary.objects > h->summary.asked &&
            h->summary.bytes > h->summary.asked_bytes &&
            !(r->chunks[i]->passed_over && ring_is_set_aside(r->chunks[i])) &&
            !ring_init_is_needed(r, r->chunks[i])) {
            return r->chunks[i];
        }
    }
    return NULL;
}

/* Large objects go first, because small ones free space only all together. */
static uint64_t mark_oldest(struct ring_chunk *c, uint64_t bytes)
{
    struct ring_table *t = c->table;
    uint64_t count = 0, freed = 0;

    for (unsigned i = 0;
         i < c->head.count && freed < bytes && count < STEP_FILES_MAX; i++) {
        if (may_evict(t, i) && ring_slot_bytes(&t->slots[i]) > 0) {
            freed += ring_slot_bytes(&t->slots[i]);
            t->states[i] = SLOT_EVICTED;
            count++;
        }
    }
    for (unsigned i = 0; freed == 0 && i < c->head.count; i++) {
        if (may_evict(t, i)) {
            t->states[i] = SLOT_EVICTED;
            count++;
        }
    }
    t->dirty = true;
    return count;
}

static int evict_from(struct ring *r, struct ring_chunk *c, uint64_t bytes,
                      struct err *err)
{
    uint64_t ahead = ring_capacity(r, c->head.rule) / AHEAD_PARTS;
    /* Nothing more is given up while the disk takes no writes. */
    int code = ring_sync(r, err);

    if (code != 0 && code != ERR_FULL) {
        return code;
    }
    code = ring_load_to_evict(r, c, err);
    if (code != 0 && c->head.summary.asked == 0) {
        /* An unreadable index must not stop the recording. */
        r->counters.evicted_objects += c->head.summary.objects;
        return ring_chunk_destroy(r, c, err);
    }
    if (code != 0) { /* The next step may take another chunk. */
        return c->passed_over && ring_is_set_aside(c) ? 0 : code;
    }
    r->counters.evicted_objects +=
        mark_oldest(c, larger_u64(bytes, smaller_u64(ahead, AHEAD_MAX)));
    return ring_sync(r, err);
}

/* When all rules compete, those that have ended give way first, and then the
 * one that has most of what is short. */
static struct ring_chunk *common_victim(const struct ring *r, bool for_chunks)
{
    struct ring_chunk *victim = NULL;
    double highest = -1;

    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        const struct ring_space *s = &r->spaces[i];
        struct ring_chunk *c = oldest_chunk(r, i);
        double load = (double)used_bytes(s) / ((double)s->usage.rule.size + 1);
        if (s->usage.ended) {
            load = 2.0 * RING_CHUNKS_MAX;
        } else if (for_chunks) {
            load = (double)s->chunks;
        }
        if (c != NULL && load > highest) {
            highest = load;
            victim = c;
        }
    }
    return victim;
}

/* Returns the chunk that must give *@excess bytes for @bytes more, or NULL. */
static struct ring_chunk *find_victim(const struct ring *r, unsigned rule,
                                      uint64_t bytes,
                                      const struct disk_space *d,
                                      uint64_t *excess)
{
    const struct ring_space *s = &r->spaces[rule];
    struct ring_chunk *c;

    if (used_bytes(s) + bytes > s->usage.rule.size &&
        (c = oldest_chunk(r, rule)) != NULL) {
        *excess = used_bytes(s) + bytes - s->usage.rule.size;
        return c;
    }
    if (d->used + bytes > d->allowed) {
        *excess = d->used + bytes - d->allowed;
        return common_victim(r, false);
    }
    *excess = UINT64_MAX;
    return r->chunk_count > RING_CHUNKS_MAX ? common_victim(r, true) : NULL;
}

static bool has_arrivals(const struct ring *r, const struct ring_chunk *c)
{
    for (size_t at = 0; at < r->arrived.len; at += sizeof(uint64_t)) {
        if (load_u64(r->arrived.data + at) / RING_SLOTS == c->head.number) {
            return true;
        }
    }
    return false;
}

/* If only asked objects are left, the newest one may exceed the rule's size,
 * because they must not stop the recording. */
int ring_make_space(struct ring *r, unsigned rule, uint64_t bytes,
                    struct err *err)
{
    struct disk_space d = measure(r);

    r->running = true;
    for (unsigned step = 0; step < STEPS_MAX; step++) {
        uint64_t excess = 0, before = d.used;
        struct ring_chunk *c = find_victim(r, rule, bytes, &d, &excess);
        int code;
        /* The observer may yet ask for the objects that have just arrived. */
        if (c == NULL || has_arrivals(r, c)) {
            break;
        }
        code = evict_from(r, c, excess, err);
        if (code != 0) {
            return code;
        }
        d = measure(r);
        if (d.used + bytes <= before && d.free_bytes >= bytes + FREE_MIN) {
            break;
        }
    }
    if (d.free_bytes < bytes + FREE_MIN) {
        return err_set(err, ERR_FULL, "the disk is full");
    }
    return 0;
}

/* ---- ageing ---- */

static bool has_expired(const struct ring *r, const struct ring_head *h,
                        int64_t end_ms)
{
    uint64_t age_ms = r->spaces[h->rule].usage.rule.age_ms;
    const struct stamp end = {h->epoch, end_ms, end_ms};

    return age_ms > 0 && timebase_age_ms(r->timebase, &end) > age_ms;
}

/* Returns true if it has marked objects. */
static bool mark_expired(struct ring *r, struct ring_chunk *c)
{
    const struct ring_head *h = &c->head;
    uint64_t count = 0, files = 0;

    if (h->summary.objects == h->summary.asked ||
        !has_expired(r, h, h->summary.oldest_ms) || ring_init_is_needed(r, c) ||
        ring_load(r, c, NULL) != 0) {
        return false;
    }
    for (unsigned i = 0; i < h->count && files < STEP_FILES_MAX; i++) {
        const struct ring_slot *s = &c->table->slots[i];
        if (may_evict(c->table, i) && has_expired(r, h, s->end_ms)) {
            c->table->states[i] = SLOT_EVICTED;
            c->table->dirty = true;
            files += ring_slot_bytes(s) > 0;
            count++;
        }
    }
    r->counters.expired_objects += count;
    return count > 0;
}

/* Sets *@more if it has removed something. */
static int upkeep_step(struct ring *r, bool *more, struct err *err)
{
    int code = ring_sync(r, err);
    struct disk_space d = measure(r);

    if (code != 0 && code != ERR_FULL) {
        return code;
    }
    for (size_t i = 0; i < r->chunk_count; i++) {
        if (mark_expired(r, r->chunks[i])) {
            *more = true;
            return ring_sync(r, err);
        }
    }
    for (unsigned rule = 0; rule < RING_RULES_MAX; rule++) {
        uint64_t excess = 0;
        struct ring_chunk *c = find_victim(r, rule, 0, &d, &excess);
        /* The newest object stays until the next one comes. */
        if (c != NULL && r->spaces[c->head.rule].usage.objects >
                             r->spaces[c->head.rule].usage.asked_objects + 1) {
            *more = true;
            return evict_from(r, c, excess, err);
        }
    }
    return ring_manifest_save(r, err);
}

static uint64_t pause_ms(const struct ring *r)
{
    uint64_t ms = TICK_MS;

    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        uint64_t age_ms = r->spaces[i].usage.rule.age_ms;
        if (age_ms > 0 && r->spaces[i].prefix != NULL) {
            ms = smaller_u64(ms, age_ms / AGE_PARTS + 1);
        }
    }
    return ms;
}

uint64_t ring_tick(struct ring *r)
{
    struct err err = {{0}};
    bool more = false;
    uint64_t now_ms;
    int code;

    if (!ring_in_use(r)) {
        return UINT64_MAX;
    }
    CHECK(!r->options.look_only);
    now_ms = clock_mono_ms();
    (void)timebase_now(r->timebase);
    r->manifest_dirty |=
        r->counters.flash_bytes - r->saved_flash_bytes > UNSAVED_FLASH_MAX;
    if (!r->failing && ring_manifest_save(r, NULL) != 0) {
        r->tick_ms = 0;
    }
    if (now_ms < r->tick_ms) {
        return r->tick_ms - now_ms;
    }
    if (r->arrived.len > 0) {
        ring_commit(r); /* The observer may yet ask for them. */
    }
    r->running = true;
    code = upkeep_step(r, &more, &err);
    if (code != 0 && !r->failing) {
        log_line(LOG_ERROR, "the ring's disk failed", "err", err.text, NULL);
    }
    r->failing = code != 0;
    r->tick_ms = now_ms + (more && code == 0 ? 0 : pause_ms(r));
    return r->tick_ms - now_ms;
}
