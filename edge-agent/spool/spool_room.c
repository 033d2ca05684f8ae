/* spool_room.c: who may have room, and who gives way for it.
 *
 * First what is past its deadline, whatever the policy; then as the policy has
 * it. What a class has reserved is for it alone: others neither take the room
 * nor, while it holds no more than that, shed its objects.
 *
 * Room comes in whole segments, and one important object keeps its segment in
 * use. So the shedding is rehearsed first, until a segment would be free. Only
 * the objects in that segment are then shed, because the others free nothing.
 * The same rehearsal tells which objects must move out of it beforehand.
 *
 * All classes share the segments. Segments for each class would cost a flush
 * for each class in a round, and a small spool has fewer segments than classes.
 * Objects would have to move all the same, because every start, refusal and
 * gathered reading leaves a segment partly empty.
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/spool/spool_state.h"

/* A clock below this is not set, and tells no age: 2020-01-01. */
#define CLOCK_SET_MS 1577836800000ull

/* A segment is packed only if that frees this much. */
#define PACK_GAIN_MIN (64U * 1024)
/* But it is rewritten for this share of it to get rid of a lower class. Each
 * rewrite leaves less of that class, so a segment needs only a few. */
#define PURGE_SHARE 96
#define PURGE_TRIES 4 /* each walks the index */
/* From this size on, a whole segment is at most a sixteenth of the spool. */
#define HALVE_BELOW (16 * SPOOL_SEGMENT)
#define PACK_MORE_MAX 4 /* each further segment means reading all again */
/* In segments. A move cannot foresee what the newest segment will hold. */
#define PASSED_MAX 2
#define MOVE_OBJECT_MAX (SPOOL_SEGMENT / 2)
/* Segments from a movable object's part to its end. */
#define MOVE_SPREAD_MAX 8
#define KEY_GUESS 48 /* the index does not know the length of keys */
#define ANY_CLASS SPOOL_CLASSES
#define PART_BYTES (64U * 1024) /* large objects arrive in such parts */
/* What the records of one object need in a segment beside its bytes. */
#define RECORDS_BYTES (4 * SPOOL_BLOCK)

bool spool_can_move(uint64_t stored_size)
{
    return stored_size <= MOVE_OBJECT_MAX;
}

uint64_t spool_weight(const struct index_entry *e)
{
    if (!spool_can_move(e->stored_size)) {
        return SPOOL_SEGMENT;
    }
    return SPOOL_RECORD + SPOOL_ENTRY + KEY_GUESS +
           (e->parts ? 0 : e->stored_size);
}

uint64_t spool_part_weight(const struct spool_part *p, uint64_t stored_size)
{
    return spool_can_move(stored_size) ? SPOOL_RECORD + p->len : SPOOL_SEGMENT;
}

static uint64_t reserved_bytes(const struct spool *s, uint8_t class_id)
{
    return (uint64_t)s->slot_max * s->segment / 100 *
           s->rules.reserved[class_id];
}

/* ---- whose time is over ---- */

/* When the oldest of a class was taken; 0: not known. */
static uint64_t oldest_time(struct spool *s, const struct index_entry *e)
{
    struct spool_age *a = &s->ages[e->class_id];
    struct spool_record r;

    if (a->id != e->id) {
        a->id = e->id;
        a->time_ms =
            spool_peek(s, e->slot, e->at, &r, NULL) == 0 ? r.time_ms : 0;
    }
    return a->time_ms;
}

/* @e may be NULL. */
static bool is_expired(struct spool *s, const struct index_entry *e)
{
    uint64_t now = clock_real_ms(), then;

    if (e == NULL || s->rules.deadline_ms[e->class_id] == 0) {
        return false;
    }
    then = oldest_time(s, e);
    return then >= CLOCK_SET_MS && now > then &&
           now - then > s->rules.deadline_ms[e->class_id];
}

static const struct index_entry *find_expired(struct spool *s)
{
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        const struct index_entry *e = s->rules.deadline_ms[c] > 0
                                          ? spool_index_oldest(s->index, c)
                                          : NULL;
        if (is_expired(s, e)) {
            return e;
        }
    }
    return NULL;
}

/* ---- who gives way ---- */

/* The order in which objects are shed for one of @class_id, or of ANY_CLASS. */
struct order {
    uint8_t class_id;
    /* The next of each class, or NULL, as it always is for references. Refused
     * objects go before all that may still be delivered. */
    const struct index_entry *refused[SPOOL_INDEX_CLASSES];
    const struct index_entry *oldest[SPOOL_INDEX_CLASSES];
    uint64_t bytes[SPOOL_CLASSES]; /* not yet shed */
    /* Of a rehearsal's walks through the index, for oldest and for refused. */
    uint32_t step[2][SPOOL_CLASSES];
    unsigned purges; /* that a rehearsal has considered */
};

static void order_init(struct spool *s, uint8_t class_id, struct order *o)
{
    *o = (struct order){.class_id = class_id};
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        o->refused[c] = spool_refused_oldest(s, c);
        o->oldest[c] = spool_index_oldest(s->index, c);
        o->bytes[c] = spool_index_class_bytes(s->index, c);
    }
}

static bool gives_way(const struct spool *s, const struct order *o, uint8_t c)
{
    const struct spool_rules *r = &s->rules;

    if (r->when_full == SPOOL_REFUSE ||
        (r->when_full == SPOOL_LOWEST && o->class_id != ANY_CLASS &&
         r->priority[c] > r->priority[o->class_id])) {
        return false;
    }
    return c == o->class_id || r->reserved[c] == 0 ||
           o->bytes[c] > reserved_bytes(s, c);
}

/* Returns the one of @oldest, an object or NULL for each class, that is shed
 * first; NULL if none gives way. */
static const struct index_entry *choose(const struct spool *s,
                                        const struct order *o,
                                        const struct index_entry *const *oldest)
{
    const uint8_t *priority = s->rules.priority;
    const struct index_entry *first = NULL;

    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        const struct index_entry *e = gives_way(s, o, c) ? oldest[c] : NULL;
        if (e != NULL && (first == NULL ||
                          (s->rules.when_full == SPOOL_OLDEST
                               ? e->id < first->id
                               : priority[c] < priority[first->class_id]))) {
            first = e;
        }
    }
    return first;
}

/* Returns the next object to shed, or NULL if none gives way. */
static const struct index_entry *order_first(const struct spool *s,
                                             const struct order *o)
{
    const struct index_entry *e = choose(s, o, o->refused);

    return e != nullptr ? e : choose(s, o, o->oldest);
}

/* Returns true if the rehearsal has not shed @e. */
static bool survives(const struct order *o, const struct index_entry *e)
{
    const struct index_entry *next =
        e->refusal != 0 ? o->refused[e->class_id] : o->oldest[e->class_id];

    return next != nullptr && e->id >= next->id;
}

/* Returns the object of its class after @e that is @refused, or that is not. */
static const struct index_entry *next_of_class(struct spool *s, struct order *o,
                                               const struct index_entry *e,
                                               bool refused)
{
    const struct index_entry *next;

    do {
        next = spool_index_walk(s->index, &o->step[refused][e->class_id]);
    } while (next != nullptr &&
             (next->class_id != e->class_id || next->id <= e->id ||
              (next->refusal != 0) != refused));
    return next;
}

/* Rehearses shedding @e, the next of its class, on a copy of the slots. */
static void rehearse(struct spool *s, struct order *o,
                     const struct index_entry *e, struct spool_slot *slots)
{
    uint8_t c = e->class_id;

    CHECK(survives(o, e)); /* or its records would be released twice */
    spool_release_object(s, e, slots);
    o->bytes[c] -= e->stored_size;
    if (e == o->refused[c]) {
        o->refused[c] = next_of_class(s, o, e, true);
    }
    if (e == o->oldest[c]) {
        o->oldest[c] = next_of_class(s, o, e, false);
    }
}

static void shed(struct spool *s, const struct index_entry *e, bool expired)
{
    struct spool_object object;
    struct buf text = {0};
    uint64_t id = e->id;

    if (s->options.shed != NULL) {
        if (spool_get(s, id, &object, &text, NULL) != 0) {
            object = (struct spool_object){.id = id, .class_id = e->class_id};
        }
        s->options.shed(s->options.arg, &object,
                        expired ? "its deadline" : "room");
        buf_free(&text);
    }
    s->expired += expired ? 1 : 0;
    spool_drop(s, id, SPOOL_SHED);
}

bool spool_shed_one(struct spool *s, uint8_t class_id)
{
    const struct index_entry *e = find_expired(s);
    bool expired = e != NULL;
    struct order order;

    if (e == NULL && !s->unsized) {
        order_init(s, class_id, &order);
        e = order_first(s, &order);
    }
    if (e == NULL) {
        return false;
    }
    shed(s, e, expired);
    return true;
}

/* Returns the slot with the least weight that is in use and not active, among
 * those that shedding @e changes (all if @e is NULL); SPOOL_NONE if none is. */
static uint32_t lightest(const struct spool *s, const struct spool_slot *slots,
                         const struct index_entry *e)
{
    bool all = e == NULL || e->parts;
    uint32_t end = all ? s->slot_count : e->slot + 1u;
    uint32_t best = SPOOL_NONE;

    for (uint32_t i = all ? 0 : e->slot; i < end; i++) {
        if (s->slots[i].live > 0 && i != s->active && slots[i].sequence != 0 &&
            (best == SPOOL_NONE || slots[i].weight < slots[best].weight)) {
            best = i;
        }
    }
    return best;
}

/* Packing a segment that is more than half full writes more than it frees. That
 * pays only for records that would otherwise waste most of their blocks. */
static bool has_small_records(const struct spool_slot *slot)
{
    return slot->weight <= (uint64_t)slot->live * (SPOOL_BLOCK / 2);
}

static bool is_worth_moving(const struct spool *s,
                            const struct spool_slot *slot, uint64_t limit)
{
    return slot->weight <= limit &&
           (slot->weight <= s->segment / 2 || has_small_records(slot));
}

/* Objects are shed for a move only if that frees a quarter of the segment. */
static uint64_t shed_limit(const struct spool *s)
{
    return s->segment / 4 * 3;
}

/* Returns the bytes that a rehearsal has passed over in segments which stay in
 * use, but which a move could have freed. */
static uint64_t passed_over(const struct spool *s,
                            const struct spool_slot *slots)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (slots[i].live > 0 && is_worth_moving(s, &slots[i], shed_limit(s))) {
            bytes +=
                smaller_u64(s->slots[i].weight - slots[i].weight, s->segment);
        }
    }
    return bytes;
}

/* What it takes to free a segment by shedding objects in their order. */
struct cost {
    uint32_t slot;   /* that becomes free; SPOOL_NONE if none does */
    bool unprepared; /* after a move, less important objects would free one */
};

static struct cost cost_of_segment(struct spool *s, uint8_t class_id)
{
    struct spool_slot *slots =
        mem_dup(s->slots, s->slot_count * sizeof slots[0]);
    struct cost cost = {.slot = SPOOL_NONE};
    const struct index_entry *e;
    struct order order;
    uint64_t last = 0;

    order_init(s, class_id, &order);
    while (cost.slot == SPOOL_NONE && (e = order_first(s, &order)) != NULL) {
        uint32_t slot;
        rehearse(s, &order, e, slots);
        slot = lightest(s, slots, e);
        if (slot != SPOOL_NONE && slots[slot].live == 0) {
            cost.slot = slot;
        }
        last = e->stored_size;
    }
    /* The last object may be a large one, which can only go as a whole. */
    cost.unprepared =
        passed_over(s, slots) > (uint64_t)PASSED_MAX * s->segment + last;
    free(slots);
    return cost;
}

/* Sheds those objects of the order that have a record in @slot. */
static void shed_slot(struct spool *s, uint8_t class_id, uint32_t slot)
{
    struct spool_slot *slots =
        mem_dup(s->slots, s->slot_count * sizeof slots[0]);
    uint64_t *ids = mem_calloc(slots[slot].live, sizeof ids[0]);
    const struct index_entry *e;
    struct order order;
    size_t count = 0;

    order_init(s, class_id, &order);
    while (slots[slot].live > 0 && (e = order_first(s, &order)) != NULL) {
        uint32_t live = slots[slot].live;
        rehearse(s, &order, e, slots);
        if (slots[slot].live < live) {
            CHECK(count < s->slots[slot].live);
            ids[count++] = e->id;
        }
    }
    for (size_t i = 0; i < count; i++) {
        shed(s, spool_index_get(s->index, ids[i]), false);
    }
    free(ids);
    free(slots);
}

enum spool_shed spool_shed_segment(struct spool *s, uint8_t class_id,
                                   bool can_move)
{
    const struct index_entry *expired = find_expired(s);
    uint32_t used = spool_slots_used(s);

    if (expired != NULL) {
        shed(s, expired, true);
    } else if (s->unsized || s->slot_count == 0 ||
               (s->hopeless >> class_id & 1) != 0) {
        return SHED_NONE;
    } else {
        struct cost cost = cost_of_segment(s, class_id);
        bool waits = can_move && cost.unprepared;

        if (waits || cost.slot == SPOOL_NONE) {
            s->hopeless |= 1u << class_id;
            return waits ? SHED_MOVE_FIRST : SHED_NONE;
        }
        shed_slot(s, class_id, cost.slot);
    }
    s->shed_slots += used - spool_slots_used(s);
    return SHED_SOME;
}

/* ---- what is reserved ---- */

uint32_t spool_slots_used(const struct spool *s)
{
    uint32_t used = 0;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        used += s->slots[i].live > 0 || i == s->active ? 1 : 0;
    }
    return used;
}

/* Bytes that a record of this class may not take: what others have reserved
 * and do not use. */
static uint64_t kept_from(const struct spool *s, uint8_t class_id)
{
    uint64_t kept = 0;

    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        uint64_t mine = c != class_id ? reserved_bytes(s, c) : 0;
        uint64_t used = mine > 0 ? spool_index_class_bytes(s->index, c) : 0;
        kept += mine > used ? mine - used : 0;
    }
    return kept;
}

bool spool_may_take(const struct spool *s, uint8_t class_id, size_t need)
{
    uint64_t kept = kept_from(s, class_id);
    uint32_t used;
    uint64_t left;

    if (kept == 0) {
        return true;
    }
    used = spool_slots_used(s);
    /* Above a bound that was lowered, keeping the reserve free would cost all
     * that is beyond the bound. */
    if (used + s->shed_slots > s->slot_max) {
        return true;
    }
    left = (uint64_t)(s->slot_max - used) * s->segment;
    if (s->active != SPOOL_NONE) {
        left += s->segment - s->at - s->round_len;
    }
    return left >= kept + need;
}

/* ---- who moves ---- */

/* Returns how many records of @e are in @slot. */
static uint32_t records_in(struct spool *s, const struct index_entry *e,
                           uint32_t slot)
{
    uint64_t distance = s->slots[e->slot].sequence - s->slots[slot].sequence;
    uint32_t records = e->slot == slot;
    struct spool_part *parts = NULL;
    size_t count = 0;

    if (e->parts && distance <= MOVE_SPREAD_MAX &&
        spool_parts(s, e->slot, e->at, &parts, &count, NULL) == 0) {
        for (size_t i = 0; i < count; i++) {
            records += parts[i].slot == slot;
        }
        free(parts);
    }
    return records;
}

/* Adds to @m the objects in @slot that outlive the rehearsal, which has left
 * @live records there. Returns false, with none added, if they cannot all move.
 */
static bool add_survivors(struct spool *s, const struct order *o, uint32_t slot,
                          uint32_t live, struct spool_move *m)
{
    struct spool_move all = {mem_calloc(m->count + live + 1, sizeof all.ids[0]),
                             0, m->room, m->tight};
    const struct index_entry *e;
    uint32_t step = 0, found = 0;
    size_t kept = 0;

    while ((found < live || kept < m->count) &&
           (e = spool_index_walk(s->index, &step)) != NULL) {
        bool listed = kept < m->count && m->ids[kept] == e->id;
        uint32_t records =
            found < live && survives(o, e) ? records_in(s, e, slot) : 0;
        if (listed || records > 0) {
            all.ids[all.count++] = e->id;
        }
        kept += listed;
        found += records;
    }
    if (found != live || !spool_move_fits(s, &all)) {
        free(all.ids);
        return false;
    }
    free(m->ids);
    *m = all;
    return true;
}

/* Returns how many segments must become free before the one after next can
 * begin. With reserved room that may be several. */
static uint64_t segments_short(const struct spool *s, uint32_t slots_max)
{
    uint64_t wanted = (uint64_t)spool_slots_used(s) + 2 +
                      (kept_from(s, ANY_CLASS) + s->segment - 1) / s->segment;

    return wanted > slots_max ? wanted - slots_max : 0;
}

/* Adds further segments to a move of @weight while they fit. One full segment
 * is cheaper to write than several that are packed again and again, and it
 * keeps objects of one age together, which are shed together. */
static void pack_more(struct spool *s, const struct order *o,
                      struct spool_slot *slots, uint64_t weight,
                      struct spool_move *m)
{
    for (int i = 0; i < PACK_MORE_MAX; i++) {
        uint32_t slot = lightest(s, slots, NULL);
        if (slot == SPOOL_NONE || !has_small_records(&slots[slot]) ||
            weight + slots[slot].weight > s->segment - PACK_GAIN_MIN ||
            !add_survivors(s, o, slot, slots[slot].live, m)) {
            return;
        }
        weight += slots[slot].weight;
        slots[slot].sequence = 0;
    }
}

/* Returns true if it pays to rewrite @slot without the lower class that a
 * rehearsal has taken from it. Large records are rewritten only once, or a
 * stream of the lower class would carry them from segment to segment for ever.
 */
static bool is_worth_purging(const struct spool *s,
                             const struct spool_slot *slots, uint32_t slot)
{
    uint64_t gain = s->slots[slot].weight - slots[slot].weight;

    if (s->rules.when_full != SPOOL_LOWEST) {
        return false;
    }
    if (has_small_records(&slots[slot])) {
        return gain >= s->segment / PURGE_SHARE;
    }
    return !slots[slot].moved && gain >= PACK_GAIN_MIN &&
           slots[slot].weight < s->segment;
}

/* Returns true if the rehearsal has just taken a noticeable share from the
 * segment of @e, and has left only objects of higher priority there. */
static bool is_purged(struct spool *s, struct order *o,
                      const struct spool_slot *slots,
                      const struct index_entry *e)
{
    const uint8_t *priority = s->rules.priority;
    const struct index_entry *other;
    uint32_t step = 0;

    if (o->purges == PURGE_TRIES || (s->features & SPOOL_FEATURE_TAILS) == 0 ||
        !is_worth_purging(s, slots, e->slot)) {
        return false;
    }
    o->purges++;
    while ((other = spool_index_walk(s->index, &step)) != NULL) {
        if (other->slot == e->slot && survives(o, other) &&
            priority[other->class_id] <= priority[e->class_id]) {
            return false;
        }
    }
    return true;
}

void spool_plan_move(struct spool *s, uint32_t slots_max, size_t room,
                     struct spool_move *out)
{
    uint64_t wanted = segments_short(s, slots_max);
    uint64_t limit = s->segment - PACK_GAIN_MIN, weight = 0;
    const struct index_entry *e = NULL;
    struct spool_slot *slots;
    struct order order;
    bool sheds = false;

    *out = (struct spool_move){.room = room};
    if (wanted == 0) {
        return;
    }
    slots = mem_dup(s->slots, s->slot_count * sizeof slots[0]);
    order_init(s, ANY_CLASS, &order);
    while (wanted > 0) {
        uint32_t slot = lightest(s, slots, e);
        const struct index_entry *next = order_first(s, &order);
        /* Once objects must be shed, do not move those that would go next. */
        bool left = slot != SPOOL_NONE && (e == NULL || next == NULL ||
                                           records_in(s, next, slot) == 0);
        bool ready = left && is_worth_moving(s, &slots[slot], limit);
        if (left && !ready && e != NULL && slot == e->slot && out->count == 0) {
            ready = out->tight = is_purged(s, &order, slots, e);
        }
        if (ready && add_survivors(s, &order, slot, slots[slot].live, out)) {
            slots[slot].sequence = 0; /* lightest passes over it */
            weight += slots[slot].weight;
            wanted--;
            e = NULL;
            continue;
        }
        if (ready && (!out->tight || out->count > 0)) {
            limit = slots[slot].weight / 2; /* bounds the number of attempts */
        }
        out->tight = out->tight && out->count > 0;
        if (next == NULL) {
            break;
        }
        sheds = true;
        limit = smaller_u64(limit, shed_limit(s));
        e = next;
        rehearse(s, &order, e, slots);
    }
    if (wanted == 0 && !sheds) {
        pack_more(s, &order, slots, weight, out);
    }
    free(slots);
}

/* ---- whether an object fits ---- */

/* Heads and the footer cost each segment one part. */
static int64_t payload_bytes(const struct spool *s)
{
    return s->segment - PART_BYTES;
}

uint64_t spool_object_max(const struct spool *s)
{
    return (uint64_t)(s->slot_max * payload_bytes(s));
}

uint32_t spool_slots_on_disk(const struct spool *s)
{
    if (s->disk.free_bytes == NULL) {
        return SPOOL_SLOTS_MAX;
    }
    return (uint32_t)smaller_u64(s->disk.free_bytes(s->disk.data) / s->segment,
                                 SPOOL_SLOTS_MAX);
}

bool spool_has_deadline(const struct spool *s, uint8_t class_id)
{
    return s->rules.deadline_ms[class_id] > 0;
}

bool spool_sheds(const struct spool *s)
{
    return s->rules.when_full != SPOOL_REFUSE;
}

/* Returns the room in segments that do not exist yet. It is negative if the
 * class may not even use all that exist. */
static int64_t room_to_grow(const struct spool *s, uint8_t class_id)
{
    int64_t kept =
        (int64_t)kept_from(s, class_id) * payload_bytes(s) / s->segment;
    int64_t allowed =
        ((int64_t)s->slot_max - s->slot_count) * payload_bytes(s) - kept;
    int64_t on_disk = spool_slots_on_disk(s) * payload_bytes(s);

    return allowed < on_disk ? allowed : on_disk;
}

/* Returns how many of @bytes go into the rest of the active segment. */
static int64_t room_in_active(const struct spool *s, uint64_t bytes)
{
    uint64_t used = s->at + s->round_len + RECORDS_BYTES +
                    spool_end_room(s, s->entry_count + 1);
    uint64_t rest = s->segment - smaller_u64(used, s->segment);

    if (s->active == SPOOL_NONE) {
        return 0;
    }
    return (int64_t)(bytes <= rest ? rest : rest - rest % PART_BYTES);
}

/* Returns the room in the other segments. Packing gains some only if there is a
 * free one to pack into. */
static int64_t room_in_others(const struct spool *s,
                              const struct spool_slot *slots, bool may_grow)
{
    int64_t whole = 0, packed = 0;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (i != s->active && slots[i].live == 0) {
            whole += payload_bytes(s);
        } else if (i != s->active &&
                   is_worth_moving(s, &slots[i], s->segment / 2)) {
            packed += payload_bytes(s) - (int64_t)slots[i].weight;
        }
    }
    return whole > 0 || may_grow ? whole + packed : 0;
}

static const struct index_entry *next_to_go(struct spool *s,
                                            const struct order *o,
                                            bool may_shed)
{
    if (!may_shed) {
        return NULL;
    }
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        if (is_expired(s, o->oldest[c])) {
            return o->oldest[c];
        }
    }
    return order_first(s, o);
}

/* Rehearses shedding about a segment's worth. Returns false if none gives way.
 */
static bool rehearse_some(struct spool *s, struct order *o, bool may_shed,
                          struct spool_slot *slots)
{
    const struct index_entry *e;
    uint64_t weight = 0;

    while (weight < s->segment && (e = next_to_go(s, o, may_shed)) != NULL) {
        weight += SPOOL_RECORD + (uint64_t)e->stored_size;
        rehearse(s, o, e, slots);
    }
    return weight > 0;
}

enum room { ROOM_NONE, ROOM_FOUND, ROOM_IF_SEGMENT_ENDS };

static enum room find_room(struct spool *s, uint64_t bytes, uint8_t class_id,
                           bool may_shed)
{
    int64_t growth = room_to_grow(s, class_id);
    int64_t need = (int64_t)(bytes + s->promised) - growth;
    int64_t rest = room_in_active(s, bytes), lack;
    struct spool_slot *slots;
    struct order order;
    bool ending_helps;

    order_init(s, class_id, &order);
    if (spool_record_count(s) + s->pending_count >= s->rules.max_objects &&
        next_to_go(s, &order, may_shed) == NULL) {
        return ROOM_NONE;
    }
    if (need <= rest) {
        return ROOM_FOUND;
    }
    slots = mem_dup(s->slots, s->slot_count * sizeof slots[0]);
    do {
        lack = need - room_in_others(s, slots, growth > 0);
        ending_helps = s->active != SPOOL_NONE && slots[s->active].live == 0 &&
                       lack <= payload_bytes(s);
    } while (lack > rest && !ending_helps &&
             rehearse_some(s, &order, may_shed, slots));
    free(slots);
    if (lack <= rest) {
        return ROOM_FOUND;
    }
    return ending_helps ? ROOM_IF_SEGMENT_ENDS : ROOM_NONE;
}

enum spool_fit spool_fit(struct spool *s, uint64_t bytes, uint8_t class_id,
                         bool may_shed)
{
    if ((int64_t)bytes >
        s->slot_count * payload_bytes(s) + room_to_grow(s, class_id)) {
        return SPOOL_FITS_NEVER;
    }
    return find_room(s, bytes, class_id, may_shed) != ROOM_NONE
               ? SPOOL_FITS
               : SPOOL_FITS_LATER;
}

int spool_reserve(struct spool *s, struct spool_upload *u, uint64_t bytes,
                  uint8_t class_id, struct err *err)
{
    enum room room;

    CHECK(!u->unsized);
    s->promised -= u->promised;
    u->promised = 0;
    room = find_room(s, bytes, class_id, true);
    if (room == ROOM_NONE) {
        return err_set(
            err, ERR_FULL, "the spool is full%s",
            kept_from(s, class_id) > 0
                ? "; its remaining space is reserved for other classes"
                : "");
    }
    u->promised = bytes;
    u->grows = s->slot_count < s->slot_max && spool_slots_on_disk(s) > 0;
    s->promised += bytes;
    return room == ROOM_IF_SEGMENT_ENDS ? spool_end_segment(s, err) : 0;
}

/* ---- rules ---- */

void spool_set_size(struct spool *s)
{
    uint64_t slots;

    if (s->sequence == 0) {
        s->segment = s->options.may_halve && s->rules.max_bytes < HALVE_BELOW &&
                             s->rules.when_full != SPOOL_REFUSE
                         ? SPOOL_SEGMENT / 2
                         : SPOOL_SEGMENT;
    }
    slots = s->rules.max_bytes / s->segment;
    s->slot_max = slots < SPOOL_SLOTS_MAX ? (uint32_t)slots : SPOOL_SLOTS_MAX;
}

void spool_set_rules(struct spool *s, const struct spool_rules *rules)
{
    bool resize = rules->max_bytes != s->rules.max_bytes || s->sequence == 0;

    CHECK(rules->max_bytes >= SPOOL_BYTES_MIN &&
          rules->max_bytes <= SPOOL_BYTES_MAX && rules->max_objects > 0);
    s->rules = *rules;
    if (resize) {
        spool_set_size(s);
    }
    s->planned = false;
    s->hopeless = 0;
}
