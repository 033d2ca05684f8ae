#include "edge-agent/keep/erase_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/units.h"
#include "base/wire.h"

void erase_list_free(struct erase_list *l)
{
    free(l->items);
    free(l->rules);
    *l = (struct erase_list){0};
}

/* ---- changes ---- */

static bool same_selector(const struct keep_selector *a,
                          const struct keep_selector *b)
{
    return a->kind == b->kind && memcmp(a->digest, b->digest, KEEP_DIGEST) == 0;
}

static bool has_rules(const struct erase_list *l, const struct keep_erasures *o)
{
    if (l->rule_count != o->retention_count) {
        return false;
    }
    for (size_t i = 0; i < l->rule_count; i++) {
        const struct keep_retention *a = &l->rules[i], *b = &o->retentions[i];

        if (!same_selector(&a->selector, &b->selector) || a->hold != b->hold ||
            a->minimum_ms != b->minimum_ms || a->maximum_ms != b->maximum_ms) {
            return false;
        }
    }
    return true;
}

/* A device that has changed its cluster may meet the same id again. The times
 * of one erasure differ a little, because they are corrected. */
static bool has_erasure(const struct erase_list *l,
                        const struct keep_erasure *e)
{
    for (size_t i = 0; i < l->count; i++) {
        const struct keep_erasure *known = &l->items[i].order;

        if (known->id == e->id && known->time_ms + 1000 >= e->time_ms &&
            same_selector(&known->selector, &e->selector)) {
            return true;
        }
    }
    return false;
}

static void drop(struct erase_list *l, size_t index)
{
    CHECK(index < l->count);
    memmove(l->items + index, l->items + index + 1,
            (--l->count - index) * sizeof *l->items);
    l->dirty = true;
}

static int add(struct erase_list *l, struct erase_item item, struct err *err)
{
    if (l->count == ERASE_LIST_MAX) {
        return err_set(err, ERR_LIMIT, "%d erasures wait for locked recordings",
                       ERASE_LIST_MAX);
    }
    l->items = mem_realloc(l->items, (l->count + 1) * sizeof *l->items);
    l->items[l->count++] = item;
    l->dirty = true;
    return 0;
}

int erase_list_take(struct erase_list *l, const struct keep_erasures *orders,
                    struct stamp now, int64_t ahead_ms, bool *sweep,
                    struct err *err)
{
    if (!has_rules(l, orders)) {
        free(l->rules);
        l->rule_count = orders->retention_count;
        l->rules = mem_calloc(l->rule_count + 1, sizeof *l->rules);
        memcpy(l->rules, orders->retentions, l->rule_count * sizeof *l->rules);
        l->dirty = *sweep = true;
    }
    for (size_t i = 0; i < l->count; i++) {
        struct erase_item *e = &l->items[i];

        if (e->state == ERASE_INHERITED) {
            e->order.time_ms += (uint64_t)ahead_ms;
            e->received = now;
            e->state = ERASE_PENDING;
            l->dirty = *sweep = true;
        }
    }
    for (size_t i = 0; i < orders->cancelled_count; i++) {
        for (size_t j = l->count; j-- > 0;) {
            if (l->items[j].order.id == orders->cancelled[i]) {
                drop(l, j);
            }
        }
    }
    for (size_t i = 0; i < orders->count; i++) {
        struct keep_erasure e = orders->items[i];

        if (l->began_empty && e.time_ms < orders->created_ms) {
            continue;
        }
        e.time_ms += (uint64_t)ahead_ms;
        if (has_erasure(l, &e)) {
            continue;
        }
        if (add(l, (struct erase_item){.order = e, .received = now}, err) !=
            0) {
            return ERR_LIMIT;
        }
        *sweep = true;
    }
    return 0;
}

int erase_list_inherit(struct erase_list *l, const struct keep_erasures *former,
                       struct err *err)
{
    for (size_t i = 0; i < former->count; i++) {
        struct erase_item e = {.order = former->items[i],
                               .state = ERASE_INHERITED};

        e.order.id = 0;
        if (add(l, e, err) != 0) {
            return ERR_LIMIT;
        }
    }
    return 0;
}

void erase_list_prune(struct erase_list *l, const struct timebase *t)
{
    size_t done = 0;

    for (size_t i = l->count; i-- > 0;) {
        const struct erase_item *e = &l->items[i];

        if (e->state == ERASE_DONE &&
            (++done > ERASE_LIST_DONE_MAX ||
             timebase_age_ms(t, &e->received) >= DAY_MS)) {
            drop(l, i);
        }
    }
}

bool erase_list_has(const struct erase_list *l, enum erase_state state)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->items[i].state == state) {
            return true;
        }
    }
    return false;
}

struct keep_mark erase_list_mark(const struct erase_list *l, uint64_t upto)
{
    struct keep_mark mark = {.upto = upto};

    for (size_t i = 0; i < l->count; i++) {
        uint64_t id = l->items[i].order.id;

        if (id == 0) {
            continue;
        }
        if (l->items[i].state == ERASE_PENDING) {
            mark.upto = smaller_u64(mark.upto, id - 1);
        } else if (l->items[i].state == ERASE_LOCKED) {
            mark.locked_from =
                mark.locked_to == 0 ? id : smaller_u64(mark.locked_from, id);
            mark.locked_to = larger_u64(mark.locked_to, id);
        }
    }
    return mark;
}

/* ---- decisions ---- */

/* This needs no clock that could be wrong. */
static bool began_after(const struct timebase *t, const struct stamp *period,
                        const struct stamp *moment)
{
    if (timebase_same_boot(t, period->epoch, moment->epoch)) {
        return period->begin_ms > moment->end_ms;
    }
    return period->epoch > moment->epoch;
}

/* A recording of unknown date goes if it may be older than the erasure, which
 * could otherwise never be confirmed. That does not hold for one that arrives
 * afterwards, or a camera without a clock would lose all its new files. */
bool erase_item_reaches(const struct erase_item *e, const struct timebase *t,
                        const struct stamp *period)
{
    const struct dated date = timebase_date(t, period);

    return e->state != ERASE_INHERITED &&
           date.begin_ms <= (int64_t)e->order.time_ms &&
           (date.certainty != TIME_UNKNOWN || e->state != ERASE_DONE) &&
           !began_after(t, period, &e->received);
}

/* An inherited erasure knows an object by its old name. */
static bool selects(const struct keep_erasure *e, struct keep_candidate *c)
{
    return keep_selects(&e->selector, c) ||
           (e->id == 0 && c->unmoved != NULL &&
            keep_selects(&e->selector, c->unmoved));
}

enum erase_action erase_list_decide(struct erase_list *l,
                                    const struct timebase *t,
                                    const struct stamp *period,
                                    struct keep_candidate *c)
{
    enum keep_verdict verdict = keep_retention_verdict(
        l->rules, l->rule_count, c, timebase_age_ms(t, period));

    for (size_t i = 0; i < l->count; i++) {
        struct erase_item *e = &l->items[i];

        if (!selects(&e->order, c) || !erase_item_reaches(e, t, period)) {
            continue;
        }
        if (verdict != KEEP_LOCKED) {
            return ERASE_AS_ORDERED;
        }
        e->met_lock = true;
        if (e->state == ERASE_DONE) {
            e->state = ERASE_LOCKED;
            l->dirty = true;
        }
    }
    return verdict == KEEP_EXPIRED ? ERASE_AS_EXPIRED : ERASE_NOTHING;
}

/* ---- the file ---- */

static void put_selector(struct buf *out, const struct keep_selector *s)
{
    put_u8(out, (uint8_t)s->kind);
    put_u16(out, s->length);
    put_bytes(out, s->digest, KEEP_DIGEST);
}

void erase_list_encode(const struct erase_list *l, struct buf *out)
{
    put_u16(out, (uint16_t)l->rule_count);
    put_u16(out, (uint16_t)l->count);
    for (size_t i = 0; i < l->rule_count; i++) {
        put_selector(out, &l->rules[i].selector);
        put_u64(out, l->rules[i].minimum_ms);
        put_u64(out, l->rules[i].maximum_ms);
        put_u8(out, l->rules[i].hold);
    }
    for (size_t i = 0; i < l->count; i++) {
        const struct erase_item *e = &l->items[i];

        put_selector(out, &e->order.selector);
        put_u64(out, e->order.id);
        put_u64(out, e->order.time_ms);
        put_u32(out, e->received.epoch);
        put_u64(out, (uint64_t)e->received.end_ms);
        put_u8(out, (uint8_t)e->state);
    }
}

static void get_selector(struct wire_reader *in, struct keep_selector *s)
{
    s->kind = (enum keep_selector_kind)get_u8(in);
    s->length = get_u16(in);
    for (size_t i = 0; i < KEEP_DIGEST; i++) {
        s->digest[i] = get_u8(in);
    }
    if (s->kind >= KEEP_SELECTOR_KINDS) {
        wire_fail(in);
    }
}

static void get_item(struct wire_reader *in, struct erase_item *e)
{
    get_selector(in, &e->order.selector);
    e->order.id = get_u64(in);
    e->order.time_ms = get_u64(in);
    e->received.epoch = get_u32(in);
    e->received.begin_ms = e->received.end_ms = timebase_get_ms(in);
    e->state = (enum erase_state)get_u8(in);
    if (e->state > ERASE_INHERITED) {
        wire_fail(in);
    }
}

int erase_list_decode(struct erase_list *l, const struct buf *body)
{
    struct wire_reader in;

    CHECK(l->items == NULL && l->rules == NULL);
    wire_init(&in, body->data, body->len);
    l->rule_count = (size_t)smaller_u64(get_u16(&in), KEEP_RETENTIONS_MAX);
    l->count = (size_t)smaller_u64(get_u16(&in), ERASE_LIST_MAX);
    l->rules = mem_calloc(l->rule_count + 1, sizeof *l->rules);
    l->items = mem_calloc(l->count + 1, sizeof *l->items);
    for (size_t i = 0; i < l->rule_count; i++) {
        get_selector(&in, &l->rules[i].selector);
        l->rules[i].minimum_ms = get_u64(&in);
        l->rules[i].maximum_ms = get_u64(&in);
        l->rules[i].hold = get_u8(&in) != 0;
    }
    for (size_t i = 0; i < l->count; i++) {
        get_item(&in, &l->items[i]);
    }
    if (!wire_done(&in)) {
        erase_list_free(l);
        return ERR_CORRUPT;
    }
    return 0;
}
