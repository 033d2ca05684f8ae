#include "edge-agent/sync/sync_plan.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/number.h"
#include "base/units.h"
#include "edge-agent/spool/spool_reference.h"
#include "fleet/edge_policy.h"

static void begin_anew(struct sync_plan *p, size_t c)
{
    p->at[c] = p->order.newest_first[c] ? UINT64_MAX : 0;
    p->skipped[c] = false;
}

static void search_anew(struct sync_plan *p)
{
    for (size_t c = 0; c < SPOOL_CLASSES; c++) {
        begin_anew(p, c);
    }
}

void sync_plan_order(struct sync_plan *p, const struct sync_order *order)
{
    size_t n = 0;

    p->order = *order;
    for (int priority = UINT8_MAX; priority >= 0; priority--) {
        for (uint8_t c = SPOOL_CLASSES; c-- > 0;) {
            if (order->priority[c] == priority) {
                p->classes[n++] = c;
            }
        }
    }
    search_anew(p);
}

void sync_plan_init(struct sync_plan *p, bool newest_first)
{
    struct sync_order order;

    memset(p, 0, sizeof *p);
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        order.newest_first[c] = newest_first;
        order.priority[c] = c;
    }
    sync_plan_order(p, &order);
}

void sync_plan_batch(struct sync_plan *p)
{
    p->skips = 0;
    p->begun = false;
}

void sync_plan_more(struct sync_plan *p)
{
    /* What is newer than all is found by who goes up anyway. */
    for (size_t c = 0; c < SPOOL_CLASSES; c++) {
        if (p->order.newest_first[c]) {
            begin_anew(p, c);
        }
    }
}

void sync_plan_note_rival(struct sync_plan *p, uint8_t priority)
{
    p->rival_priority =
        priority > p->rival_priority ? priority : p->rival_priority;
}

void sync_plan_anew(struct sync_plan *p)
{
    p->rival_priority = 0;
    search_anew(p);
}

/* ---- suspects ---- */

static size_t find_suspect(const struct sync_plan *p, uint64_t id)
{
    size_t i = 0;

    while (i < p->suspect_count && p->suspects[i].id != id) {
        i++;
    }
    return i;
}

static void remove_suspect(struct sync_plan *p, size_t i)
{
    CHECK(i < p->suspect_count); /* Or the count would wrap. */
    p->suspect_count--;
    memmove(&p->suspects[i], &p->suspects[i + 1],
            (p->suspect_count - i) * sizeof p->suspects[0]);
}

void sync_plan_step_back(struct sync_plan *p, struct sync_suspect suspect)
{
    size_t i = find_suspect(p, suspect.id);

    if (i < p->suspect_count) {
        suspect.was_lost |= p->suspects[i].was_lost;
        remove_suspect(p, i);
    } else if (p->suspect_count == SYNC_SUSPECTS_MAX) {
        remove_suspect(p, 0);
    }
    suspect.steps_back = true;
    p->suspects[p->suspect_count++] = suspect;
    search_anew(p);
}

struct sync_suspect sync_plan_suspect(const struct sync_plan *p, uint64_t id)
{
    size_t i = find_suspect(p, id);

    return i < p->suspect_count ? p->suspects[i] : (struct sync_suspect){};
}

void sync_plan_note_passed(struct sync_plan *p, uint64_t id)
{
    for (size_t i = 0; i < p->suspect_count; i++) {
        struct sync_suspect *suspect = &p->suspects[i];

        suspect->others_passed = suspect->id != id;
        if (suspect->steps_back && !suspect->was_lost) {
            suspect->steps_back = false;
            search_anew(p);
        }
    }
}

/* Forgets those that are gone. Returns true if one steps back, and raises
 * *@priority_min to that of the objects that may pass. */
static bool review_suspects(struct sync_plan *p, struct spool_index *x,
                            uint8_t *priority_min)
{
    bool some_step_back = false;

    for (size_t i = p->suspect_count; i-- > 0;) {
        const struct sync_suspect *suspect = &p->suspects[i];
        const struct index_entry *e = spool_index_get(x, suspect->id);

        if (e == nullptr) {
            remove_suspect(p, i);
            search_anew(p);
        } else if (suspect->steps_back && !e->resting) {
            some_step_back = true;
            if (suspect->was_lost && suspect->priority > *priority_min) {
                *priority_min = suspect->priority;
            }
        }
    }
    return some_step_back;
}

/* ---- what is under way ---- */

static bool hash_busy(const struct sync_plan *p, uint32_t hash)
{
    for (size_t i = 0; p->avoids_suspects && i < p->suspect_count; i++) {
        if (p->suspects[i].steps_back && p->suspects[i].hash == hash) {
            return true;
        }
    }
    if (p->filter[hash % SYNC_FILTER] == 0) {
        return false;
    }
    for (size_t i = 0; i < p->busy_count; i++) {
        if (p->busy[i].hash == hash) {
            return true;
        }
    }
    return false;
}

static const struct index_entry *take(struct sync_plan *p,
                                      const struct index_entry *e)
{
    CHECK(p->busy_count < SYNC_BUSY_MAX);
    p->busy[p->busy_count++] = (struct sync_busy){e->id, e->hash};
    p->filter[e->hash % SYNC_FILTER]++;
    return e;
}

static bool forget(struct sync_plan *p, uint64_t id)
{
    for (size_t i = p->busy_count; i-- > 0;) {
        if (p->busy[i].id == id) {
            p->filter[p->busy[i].hash % SYNC_FILTER]--;
            p->busy[i] = p->busy[--p->busy_count];
            return true;
        }
    }
    return false;
}

bool sync_plan_end(struct sync_plan *p, uint64_t id, bool again)
{
    if (!forget(p, id)) {
        return false;
    }
    /* Whoever waited for it, or it itself, may go now. */
    for (size_t c = 0; c < SPOOL_CLASSES; c++) {
        if (again || p->skipped[c]) {
            begin_anew(p, c);
        }
    }
    return true;
}

void sync_plan_put_back(struct sync_plan *p, uint64_t id)
{
    sync_plan_end(p, id, true);
}

/* ---- choosing ---- */

static const struct index_entry *step(const struct sync_plan *p,
                                      struct spool_index *x, uint8_t c)
{
    const struct index_entry *e;
    uint64_t at = p->at[c];

    do {
        e = p->order.newest_first[c] ? spool_index_before(x, at)
                                     : spool_index_after(x, at);
        at = e != NULL ? e->id : at;
    } while (e != NULL && e->class_id != c);
    return e;
}

/* The search ends early at a resting object, behind which @e must wait. */
static const struct index_entry *oldest_of_key(struct spool_index *x,
                                               const struct index_entry *e)
{
    for (const struct index_entry *older;
         !e->resting &&
         (older = spool_index_find_sendable(x, e->hash, e->id)) != NULL;) {
        e = older;
    }
    return e;
}

/* Of one class; NULL when none may go now. */
static const struct index_entry *next_of(struct sync_plan *p,
                                         struct spool_index *x, uint8_t c,
                                         uint32_t size_max)
{
    const struct index_entry *e;

    while (p->skips < SYNC_SKIP_MAX && (e = step(p, x, c)) != NULL) {
        const struct index_entry *first = e;
        /* One class from its oldest on, none left out: nothing is older. */
        bool in_order = !p->order.newest_first[c] && !p->skipped[c] &&
                        !p->some_rest &&
                        spool_index_class_count(x, c) == spool_index_count(x);
        if (e->withheld || e->resting) {
            p->at[c] = e->id;
            continue;
        }
        if (!hash_busy(p, e->hash)) {
            first = in_order ? e : oldest_of_key(x, e);
            if (first->resting) {
                spool_index_rest(x, e->hash, first->id);
                continue;
            }
            if (first->stored_size <= size_max && !first->withheld) {
                if (first != e) {
                    p->skipped[c] = true; /* it comes after the older ones */
                }
                p->at[c] = e->id;
                return first;
            }
            if (!first->withheld) {
                sync_plan_note_rival(p, p->order.priority[c]);
            }
        }
        p->at[c] = e->id;
        p->skipped[c] = true;
        p->skips++;
    }
    return NULL;
}

const struct index_entry *sync_plan_oldest(struct sync_plan *p,
                                           struct spool_index *x)
{
    const struct index_entry *e;

    while ((e = spool_index_after(x, p->stranded_through)) != NULL &&
           e->stranded) {
        p->stranded_through = e->id;
    }
    return e;
}

/* Rule 3. */
static const struct index_entry *or_oldest(struct sync_plan *p,
                                           struct spool_index *x,
                                           const struct index_entry *e,
                                           uint32_t size_max)
{
    const struct index_entry *oldest = sync_plan_oldest(p, x);

    if (e->id - oldest->id < SYNC_WINDOW || hash_busy(p, oldest->hash) ||
        oldest->stored_size > size_max || oldest->withheld || oldest->resting) {
        return e;
    }
    /* References are listed in the order of their ids. */
    if (oldest->class_id == SPOOL_REFERENCE_CLASS &&
        !sync_plan_admits(p, p->references->items[0].class_id,
                          &p->references->items[0], 0)) {
        return e;
    }
    p->skipped[e->class_id] = true; /* it comes later */
    return oldest;
}

/* Returns the next object that is no reference. */
static const struct index_entry *next_record(struct sync_plan *p,
                                             struct spool_index *x,
                                             unsigned priority_min,
                                             uint32_t size_max)
{
    for (size_t i = 0; i < SPOOL_CLASSES; i++) {
        const struct index_entry *e = NULL;
        uint8_t c = p->classes[i];
        if (priority_min > UINT8_MAX ||
            !sync_plan_admits(p, c, nullptr, (uint8_t)priority_min)) {
            break;
        }
        if (spool_index_class_count(x, c) > 0) {
            e = next_of(p, x, c, size_max);
        }
        if (e != NULL) {
            return or_oldest(p, x, e, size_max);
        }
    }
    return NULL;
}

static uint8_t priority_of(const struct sync_plan *p,
                           const struct spool_reference *r)
{
    return r->urgent ? SYNC_URGENT : p->order.priority[r->class_id];
}

bool sync_plan_admits(const struct sync_plan *p, uint8_t class_id,
                      const struct spool_reference *r, uint8_t priority_min)
{
    if (r == nullptr) {
        return p->order.priority[class_id] >= priority_min;
    }
    return !p->references->paused && !r->withdrawn &&
           priority_of(p, r) >= priority_min &&
           (!r->limited || p->references->allowance_bytes >= SYNC_REQUEST_MIN);
}

/* Rule 1, for references that wait for the same things. */
static bool follows_large(struct spool_index *x, const struct index_entry *e,
                          uint32_t size_max)
{
    while (size_max < UINT32_MAX &&
           (e = spool_index_find(x, e->hash, e->id)) != NULL) {
        if (e->stored_size > size_max) {
            return true;
        }
    }
    return false;
}

/* Returns the oldest reference of the highest *@priority that may go. Those of
 * triggers come first. */
static const struct index_entry *next_reference(struct sync_plan *p,
                                                struct spool_index *x,
                                                uint8_t *priority,
                                                uint32_t size_max)
{
    const struct index_entry *best = NULL;
    bool is_triggered = false;

    for (size_t i = 0; p->references != NULL && i < p->references->count; i++) {
        const struct spool_reference *r = &p->references->items[i];
        const struct index_entry *e;

        if (!sync_plan_admits(p, r->class_id, r, *priority) ||
            (best != NULL && priority_of(p, r) == *priority &&
             (r->limited || is_triggered))) {
            continue;
        }
        e = spool_index_get(x, r->id);
        if (e->resting || hash_busy(p, e->hash)) {
            continue;
        }
        /* What exceeds the allowance goes in parts, like a large object. */
        if (e->stored_size > size_max ||
            (size_max < UINT32_MAX && r->limited &&
             r->stored_size > p->references->allowance_bytes)) {
            sync_plan_note_rival(p, priority_of(p, r));
        } else if (!follows_large(x, e, size_max)) {
            best = e;
            *priority = priority_of(p, r);
            is_triggered = !r->limited;
        }
    }
    return best;
}

static const struct index_entry *choose(struct sync_plan *p,
                                        struct spool_index *x,
                                        uint8_t priority_min, uint32_t size_max)
{
    bool *led = &p->reference_led[size_max == UINT32_MAX];
    const struct index_entry *e, *reference;
    uint8_t priority = priority_min;

    if (p->busy_count == SYNC_BUSY_MAX) {
        return NULL;
    }
    if (!p->begun) {
        p->references_first = !*led;
    }
    reference = next_reference(p, x, &priority, size_max);
    e = next_record(
        p, x,
        reference != NULL && p->references_first ? priority + 1u : priority_min,
        size_max);
    if (e == NULL) {
        e = reference;
    }
    if (e == NULL) {
        return NULL;
    }
    if (!p->begun) {
        *led = e == reference;
        p->begun = true;
    }
    return take(p, e);
}

const struct index_entry *sync_plan_next(struct sync_plan *p,
                                         struct spool_index *x,
                                         uint8_t priority_min,
                                         uint32_t size_max)
{
    const struct index_entry *e;
    uint8_t passing_min = priority_min;

    if (!review_suspects(p, x, &passing_min)) {
        return choose(p, x, priority_min, size_max);
    }
    p->avoids_suspects = true;
    e = choose(p, x, passing_min, size_max);
    p->avoids_suspects = false;
    if (e != nullptr) {
        return e;
    }
    search_anew(p);
    e = choose(p, x, priority_min, size_max);
    if (e != nullptr && find_suspect(p, e->id) < p->suspect_count) {
        p->suspects[find_suspect(p, e->id)].steps_back = false;
    }
    return e;
}

/* ---- when ---- */

size_t sync_request_size(size_t now, size_t max, size_t sent, uint64_t ms,
                         bool answered)
{
    uint64_t next = now;

    if (ms > SYNC_REQUEST_MS) {
        next = (uint64_t)sent * SYNC_REQUEST_MS / ms;
        next = answered ? next : next / 2; /* not all of it went */
        next = next > now / 8 || sent > now / 2
                   ? next
                   : now / 8; /* or the server is busy */
        next = next < now ? next : now;
    } else if (answered && ms < SYNC_REQUEST_MS / 4 && sent >= now / 2) {
        next = 2 * (uint64_t)now;
    }
    next = next > SYNC_REQUEST_MIN ? next : SYNC_REQUEST_MIN;
    return next < max ? (size_t)next : max;
}

size_t sync_request_adapt(struct sync_breaks *b, size_t now, size_t max,
                          size_t sent, uint64_t ms, bool answered)
{
    uint64_t next = sync_request_size(now, max, sent, ms, answered);
    uint64_t limit = max;

    if (answered) {
        b->broken = sent >= b->broken ? 0 : b->broken;
        if (b->wary > 0) {
            b->wary--;
            limit = now;
        }
    } else if (sent > SYNC_REQUEST_MIN) {
        if (b->broken > 0) {
            b->wary = SYNC_WARY_REQUESTS;
            limit = larger_u64(smaller_u64(now, sent) / 2, SYNC_REQUEST_MIN);
        }
        b->broken = sent;
    }
    return (size_t)smaller_u64(next, limit);
}

int sync_hours_parse(const char *text, struct sync_hours *out, struct err *err)
{
    unsigned from, to;

    if (text == NULL || *text == '\0') {
        *out = (struct sync_hours){0};
        return 0;
    }
    if (!edge_hours(text, &from, &to)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--hours \"%s\": must be two hours of the day, such as 22-6", text);
    }
    *out = (struct sync_hours){true, from, to};
    return 0;
}

bool sync_hours_open(const struct sync_hours *h, uint64_t time_ms)
{
    unsigned hour = (unsigned)(time_ms / HOUR_MS % 24);

    if (!h->set) {
        return true;
    }
    return h->from < h->to ? hour >= h->from && hour < h->to
                           : hour >= h->from || hour < h->to;
}
