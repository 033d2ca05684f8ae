/* keep_queue.c: puts references to the objects that are asked for into the
 * spool, and serves their bytes from the ring. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "edge-agent/keep/keep_eraser.h"
#include "edge-agent/keep/keep_internal.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/sync/sync_reference.h"
#include "fleet/keep_orders.h"

#define PREPAID_SHARE 50 /* A crash wastes at most 2% of the day's limit. */

/* ---- reading ---- */

/* An object that is asked for vanishes only by damage. */
static int as_damage(int code)
{
    return code == ERR_NOT_FOUND ? ERR_CORRUPT : code;
}

static void append_meta(const struct ring_object *o,
                        const struct spool_reference *r, struct buf *out)
{
    /* The reference ends at the agent's own time, which the store needs. */
    uint64_t delay_ms =
        (uint64_t)(o->entry.stamp.end_ms - ring_recorded(&o->entry).end_ms);
    char begin[TEXT_TIME_MAX], end[TEXT_TIME_MAX];
    char *period = mem_printf(
        "%s/%s", text_iso8601(r->begin_ms, begin),
        text_iso8601(r->end_ms - smaller_u64(delay_ms, r->end_ms), end));
    struct wire_reader in;
    char *content_type;

    wire_init(&in, o->meta, o->meta_len);
    content_type = get_text(&in, SPOOL_META_MAX);
    put_text(out, content_type);
    put_u16(out, (uint16_t)(get_u16(&in) + 1));
    put_text(out, KEEP_RECORDED);
    put_text(out, r->dated ? period : "unknown");
    buf_append(out, in.p, in.left);
    free(content_type);
    free(period);
}

static int on_get(void *arg, const struct spool_reference *r,
                  struct spool_object *out, struct buf *text, struct err *err)
{
    struct keep *k = arg;
    struct ring_object o = {0};
    struct buf stored = {0};
    int code = ring_get(k->ring, r->object, &o, &stored, err);

    if (code == 0) {
        buf_clear(text);
        if (r->renamed) {
            keep_plan_other_key(&o, text);
            o.key_len = (uint16_t)text->len;
        } else {
            buf_append(text, o.key, o.key_len);
        }
        append_meta(&o, r, text);
        *out = (struct spool_object){
            .id = r->id,
            .time_ms = r->end_ms,
            .plain_size = o.entry.plain_size,
            .stored_size = o.entry.stored_size,
            .kind = SPOOL_OBJECT,
            .class_id = r->class_id,
            .flags = SPOOL_FLAG_ENVELOPE,
            .key = (const char *)text->data,
            .key_len = o.key_len,
            .meta = text->data + o.key_len,
            .meta_len = (uint16_t)(text->len - o.key_len),
        };
    }
    buf_free(&stored);
    return as_damage(code);
}

static int on_read(void *arg, const struct spool_reference *r, uint64_t *at,
                   struct buf *out, bool *more, struct err *err)
{
    struct keep *k = arg;

    return as_damage(ring_read(k->ring, r->object, at, out, more, err));
}

/* ---- sending ---- */

void keep_queue_set_allowance(struct keep *k)
{
    k->references.allowance_bytes =
        k->fetch_limit == 0
            ? UINT64_MAX
            : k->fetch_limit - smaller_u64(k->fetch_limit, k->quota.used_bytes);
}

static void on_charge(void *arg, struct spool_reference *r, uint64_t bytes,
                      bool completes)
{
    struct keep *k = arg;

    if (completes && !r->in_doubt) {
        r->in_doubt = k->must_save = true;
    }
    if (!r->limited || k->fetch_limit == 0) {
        return;
    }
    k->quota.used_bytes += bytes;
    keep_queue_set_allowance(k);
    if (k->quota.used_bytes > k->prepaid_bytes) {
        k->prepaid_bytes =
            k->quota.used_bytes + smaller_u64(k->fetch_limit / PREPAID_SHARE,
                                              k->references.allowance_bytes);
        k->must_save = true;
    }
}

static int on_commit(void *arg, struct err *err)
{
    struct keep *k = arg;

    return k->must_save ? keep_file_save(k, err) : 0;
}

static void unlist(struct keep *k, struct spool_reference *r)
{
    const struct spool_reference *end =
        k->references.items + k->references.count--;

    CHECK(r < end);
    memmove(r, r + 1, (size_t)(end - r - 1) * sizeof *r);
    k->dirty = true;
}

static int note_delivery(struct keep *k, uint64_t object)
{
    struct ring_entry e = {0};
    int code = ring_entry(k->ring, object, &e, NULL);

    if (code == 0) {
        code = ring_set_state(k->ring, object, RING_DELIVERED, false, NULL);
    }
    if (code == 0) {
        keep_survey_credit(k, &e);
    }
    return code;
}

static bool on_drop(void *arg, struct spool_reference *r, enum spool_fate fate)
{
    struct keep *k = arg;
    int code = 0;

    if (fate == SPOOL_DELIVERED) {
        code = note_delivery(k, r->object);
    } else if (fate != SPOOL_REPLACED) {
        /* It is damaged, or the owner has dropped it after a refusal. */
        code = fate == SPOOL_DAMAGED ? ring_give_up(k->ring, r->object, NULL)
                                     : ring_remove(k->ring, r->object, NULL);
        k->must_save = true;
    }
    if (code != 0 && as_damage(code) != ERR_CORRUPT) {
        return false;
    }
    if (code != 0 || fate != SPOOL_DELIVERED) {
        keep_survey_invalidate(k);
    }
    unlist(k, r);
    keep_schedule(k, 0);
    return true;
}

/* ---- the list ---- */

static size_t queue_of(bool urgent, bool limited)
{
    return (urgent ? 0u : 2u) + limited;
}

static size_t queue_length(const struct keep *k, size_t queue)
{
    size_t count = 0;

    for (size_t i = 0; i < k->references.count; i++) {
        const struct spool_reference *r = &k->references.items[i];

        count += queue_of(r->urgent, r->limited) == queue;
    }
    return count;
}

bool keep_queue_is_idle(const struct keep *k, bool urgent, bool limited)
{
    size_t queue = queue_of(urgent, limited);

    return k->queues[queue].drained && queue_length(k, queue) == 0;
}

struct spool_reference *keep_queue_find(const struct keep *k, uint64_t id)
{
    for (size_t i = 0; i < k->references.count; i++) {
        if (k->references.items[i].object == id) {
            return &k->references.items[i];
        }
    }
    return NULL;
}

bool keep_queue_in_doubt(const struct keep *k, uint64_t id)
{
    const struct spool_reference *r = keep_queue_find(k, id);
    const struct index_entry *e;

    if (r == NULL || !r->in_doubt) {
        return false;
    }
    e = spool_index_get(spool_held(k->spool), r->id);
    return e->refusal == 0 || !e->resting;
}

static void follow_state(struct spool_reference *r, const struct ring_entry *e)
{
    r->urgent = e->urgent;
    r->limited = e->state != RING_TRIGGERED;
    r->withdrawn = e->state == RING_KEPT;
}

void keep_queue_update(struct keep *k, const struct ring_entry *e)
{
    struct spool_reference *r = keep_queue_find(k, e->id);
    struct keep_queue *q =
        &k->queues[queue_of(e->urgent, e->state != RING_TRIGGERED)];

    if (r != NULL) {
        k->must_save |= r->withdrawn;
        follow_state(r, e);
        sync_wake(k->sync);
    } else if (e->state != RING_KEPT) {
        q->after = q->drained ? e->id - 1 : smaller_u64(q->after, e->id - 1);
        q->drained = false;
    }
}

/* The cluster takes no id that is far above the floor, so a reference that
 * waits for weeks would stop all other objects. */
void keep_queue_renew(struct keep *k)
{
    if (sync_is_flushing(k->sync)) {
        return;
    }
    for (size_t i = 0; i < k->references.count; i++) {
        struct spool_reference *r = &k->references.items[i];

        if (spool_coming_id(k->spool) - r->id > SYNC_WINDOW / 2 &&
            !keep_queue_in_doubt(k, r->object)) {
            r->withdrawn = true;
            memset(k->queues, 0, sizeof k->queues);
        }
    }
}

void keep_queue_withdraw(struct keep *k)
{
    bool saved = false;

    for (size_t i = k->references.count; i-- > 0;) {
        if (!k->references.items[i].withdrawn) {
            continue;
        }
        if (!saved && keep_file_save(k, NULL) != 0) {
            return;
        }
        saved = true;
        spool_drop(k->spool, k->references.items[i].id, SPOOL_REPLACED);
    }
    if (saved) {
        sync_reference_withdrawn(k->sync);
    }
}

void keep_withdraw_erased(struct keep *k)
{
    for (size_t i = 0; i < k->references.count; i++) {
        struct spool_reference *r = &k->references.items[i];
        struct ring_entry e = {0};

        r->withdrawn |=
            ring_entry(k->ring, r->object, &e, NULL) == ERR_NOT_FOUND;
    }
    keep_queue_withdraw(k);
    k->holdings_gap_ms = 0;
    keep_survey_invalidate(k);
    keep_schedule(k, 0);
}

/* Returns false if a saved reference has no more use. */
static bool recover(struct keep *k, struct spool_reference *r)
{
    struct ring_entry e = {0};
    int code = ring_entry(k->ring, r->object, &e, NULL);

    if (r->id >= spool_coming_id(k->spool) ||
        spool_index_get(spool_held(k->spool), r->id) != NULL) {
        return false; /* The spool was replaced. */
    }
    if (code != 0) {
        return as_damage(code) != ERR_CORRUPT;
    }
    if (e.state == RING_DELIVERED) {
        keep_survey_credit(k, &e);
        return false;
    }
    follow_state(r, &e);
    return true;
}

void keep_queue_attach(struct keep *k)
{
    struct spool_references *list = &k->references;

    for (size_t i = list->count; i-- > 0;) {
        if (!recover(k, &list->items[i])) {
            unlist(k, &list->items[i]);
            k->must_save = true;
        }
    }
    list->get = on_get;
    list->read = on_read;
    list->charge = on_charge;
    list->commit = on_commit;
    list->drop = on_drop;
    list->arg = k;
    keep_queue_set_allowance(k);
    spool_reference_attach(k->spool, list);
}

/* ---- new references ---- */

/* Waiting until half of the places are free lets many objects share a write. */
static bool has_places(const struct keep *k, size_t queue)
{
    return !k->queues[queue].drained &&
           queue_length(k, queue) <= KEEP_QUEUE_MAX / 2 &&
           k->references.count < KEEP_REFERENCES_MAX;
}

bool keep_queue_can_fill(const struct keep *k)
{
    bool places = false;

    for (size_t i = 0; i < k->count; i++) {
        const struct keep_request *r = k->requests[i];

        if (r->order.again || (r->order.cancelled && keep_is_walking(r))) {
            return false;
        }
    }
    for (size_t queue = 0; queue < KEEP_QUEUES; queue++) {
        places |= has_places(k, queue);
    }
    /* A reference fixes its object's date, and any answer tells the time. */
    return places && !k->references.paused && !k->era.reverting &&
           keep_now(k).certainty == TIME_CONFIRMED;
}

/* The cluster tells recordings apart by their times, so no two get the same. */
static uint64_t substitute_date(struct keep *k)
{
    k->substitute_ms =
        larger_u64((uint64_t)keep_now(k).end_ms, k->substitute_ms + 1);
    return k->substitute_ms;
}

/* Lists a reference that has no id yet. */
static int list_object(struct keep *k, const struct ring_entry *e)
{
    const struct timebase *t = ring_timebase(k->ring);
    const struct stamp stamp = {e->stamp.epoch, ring_recorded(e).begin_ms,
                                e->stamp.end_ms};
    const struct period p = keep_survey_period(timebase_date(t, &stamp));
    struct spool_references *list = &k->references;
    struct ring_object o = {0};
    struct buf text = {0};
    int code = ring_get(k->ring, e->id, &o, &text, NULL);

    if (code == 0) {
        list->items =
            mem_realloc(list->items, (list->count + 1) * sizeof list->items[0]);
        list->items[list->count] = (struct spool_reference){
            .id = UINT64_MAX,
            .object = e->id,
            .stored_size = e->stored_size,
            .begin_ms = p.from_ms,
            .end_ms = p.to_ms > 0 ? p.to_ms - 1 : substitute_date(k),
            .dated = p.to_ms > 0,
            .hash = spool_hash(o.key, o.key_len),
            .class_id = e->class_id,
        };
        follow_state(&list->items[list->count++], e);
    }
    if (code == 0 && k->flush_objects > 0 &&
        (!timebase_same_boot(t, e->stamp.epoch, k->flush_begin.epoch) ||
         e->stamp.end_ms <= k->flush_begin.end_ms)) {
        k->flush_objects--;
    }
    buf_free(&text);
    return code;
}

static void fill_queue(struct keep *k, size_t queue, uint64_t deadline_ms)
{
    struct keep_queue *q = &k->queues[queue];
    struct ring_walk walk = {.only_asked = true,
                             .only_urgent = queue <= queue_of(true, true),
                             .after = q->after};
    size_t end = (size_t)smaller_u64(
        k->references.count + KEEP_QUEUE_MAX - queue_length(k, queue),
        KEEP_REFERENCES_MAX);

    do {
        struct ring_entry e = {0};
        enum ring_step step = ring_next(k->ring, &walk, &e);

        q->drained = step == RING_END;
        q->skipped |= step == RING_FAILED;
        if (step == RING_FOUND &&
            queue_of(e.urgent, e.state != RING_TRIGGERED) == queue &&
            keep_queue_find(k, e.id) == NULL &&
            !keep_eraser_intercept(k->eraser, &e) && list_object(k, &e) != 0) {
            q->skipped = true;
            keep_survey_invalidate(k);
        }
    } while (!q->drained && k->references.count < end &&
             clock_elapsed_ms() < deadline_ms);
    q->after = walk.after;
    if (q->drained && q->skipped) {
        *q = (struct keep_queue){0};
        k->feed_failed = true;
    }
}

/* Gives ids to the references from @first on, and saves them. */
static int number(struct keep *k, size_t first)
{
    struct spool_references *list = &k->references;
    uint64_t id = 0;
    int code = spool_take_ids(k->spool, list->count - first, &id, NULL);

    if (code != 0) {
        return code;
    }
    for (size_t i = first; i < list->count; i++) {
        list->items[i].id = id++;
    }
    return keep_file_save(k, NULL);
}

void keep_queue_fill(struct keep *k, uint64_t deadline_ms)
{
    struct spool_references *list = &k->references;
    uint64_t flush_objects = k->flush_objects;
    size_t first = list->count;
    int code;

    k->feed_failed = false;
    for (size_t queue = 0; queue < KEEP_QUEUES; queue++) {
        if (has_places(k, queue)) {
            fill_queue(k, queue, deadline_ms);
        }
    }
    if (list->count == first) {
        return;
    }
    code = number(k, first);
    k->is_read_only = code == ERR_READ_ONLY;
    if (code != 0) {
        list->count = first;
        memset(k->queues, 0, sizeof k->queues);
        k->flush_objects = flush_objects;
        k->feed_failed = k->must_save = true;
        return;
    }
    for (size_t i = first; i < list->count; i++) {
        spool_reference_add(k->spool, &list->items[i]);
    }
    sync_wake(k->sync);
    for (size_t queue = 0; queue < KEEP_QUEUES; queue++) {
        if (!k->queues[queue].drained) {
            return;
        }
    }
    /* It has caught up with the recording, so the next objects share a write.
     */
    k->fill_due_ms = clock_elapsed_ms() + KEEP_TICK_MS / 2;
}
