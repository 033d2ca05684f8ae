#include "edge-agent/sync/sync_reference.h"

#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/sync/sync_upload.h"

void sync_reference_withdrawn(struct sync *s)
{
    s->slots_to_check = UPLOAD_SLOTS;
    sync_wake(s);
}

bool sync_reference_seals_names(const struct sync *s)
{
    return s->sealed_names;
}

bool sync_reference_is_after_handover(const struct sync *s, uint64_t id)
{
    const struct device_handover *h = &s->id.handover;

    return h->serial != 0 && id >= h->first_ring_end;
}

int sync_reference_name(const struct sync *s, const struct spool_object *o,
                        struct buf *out, struct err *err)
{
    return sync_object_name(s, o, out, err);
}

bool sync_reference_unmoved_name(const struct sync *s, const char *key,
                                 size_t len, struct buf *out)
{
    return s->id.moved_to != NULL &&
           sync_cloud_name(s, key, len, out, NULL) == 0;
}

bool sync_reference_sends_since(const struct sync *s, uint64_t mono_ms)
{
    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        const struct flight *f = &s->flights[i];

        if ((f->kind == FLIGHT_BATCH || f->kind == FLIGHT_LARGE) &&
            f->begun_ms <= mono_ms) {
            return true;
        }
    }
    return false;
}

void sync_reference_report_soon(struct sync *s)
{
    s->reports.sent = false;
    sync_wake(s);
}

uint64_t sync_reference_allowance(const struct sync *s, uint64_t id)
{
    const struct spool_reference *r = spool_reference_find(s->spool, id);

    if (r == NULL || !r->limited) {
        return UINT64_MAX;
    }
    return spool_reference_list(s->spool)->allowance_bytes;
}

size_t sync_reference_request_max(const struct sync *s, uint64_t id, size_t max)
{
    const struct spool_reference *r = spool_reference_find(s->spool, id);

    return r != NULL && r->urgent ? max : sync_request_max(s, max);
}

void sync_reference_charge(struct sync *s, uint64_t id, uint64_t bytes,
                           bool completes)
{
    const struct spool_references *list = spool_reference_list(s->spool);
    struct spool_reference *r = spool_reference_find(s->spool, id);

    if (r != NULL) {
        list->charge(list->arg, r, bytes, completes);
    }
}

int sync_reference_commit(struct sync *s, struct err *err)
{
    const struct spool_references *list = spool_reference_list(s->spool);

    return list != NULL ? list->commit(list->arg, err) : 0;
}

void sync_reference_rename(struct sync *s, uint64_t id)
{
    struct spool_reference *r = spool_reference_find(s->spool, id);

    if (r == NULL || r->renamed) {
        sync_rejected(s, id, "another object has its name");
        return;
    }
    r->renamed = true;
    r->in_doubt = false; /* So it is saved before it can be stored. */
    sync_plan_put_back(&s->plan, id);
}

static bool has_urgent(const struct sync *s)
{
    const struct spool_references *list = s->plan.references;

    for (size_t i = 0; list != NULL && i < list->count; i++) {
        if (sync_plan_admits(&s->plan, list->items[i].class_id, &list->items[i],
                             SYNC_URGENT)) {
            return true;
        }
    }
    return false;
}

/* Returns true if a more important object waits for the place of s->large. */
static bool has_rival(const struct sync *s)
{
    const struct spool_reference *r =
        spool_reference_find(s->spool, s->large->id);

    return s->plan.rival_priority >
           (r != NULL && r->urgent
                ? SYNC_URGENT
                : s->plan.order.priority[s->large->class_id]);
}

static bool is_short_step(const struct large *l)
{
    return l->step == ASK || l->step == COMPLETE || l->step == ABORT;
}

bool sync_reference_large_may_go(const struct sync *s)
{
    const struct large *l = s->large;
    const struct spool_reference *r = spool_reference_find(s->spool, l->id);

    /* One that was withdrawn has only its abort left. */
    if (l->is_reference && (r == NULL || l->step == ABORT)) {
        return true;
    }
    if (sync_plan_admits(&s->plan, sync_large_class(s), r, s->priority_min)) {
        return true;
    }
    /* These short steps free the place for a more important object. */
    return !l->is_reference && is_short_step(l) &&
           (has_urgent(s) || has_rival(s));
}

/* The plan may choose the same object again, as the oldest of a key or of its
 * window. So an upload that may go sends one part first, and a paused one
 * stays if the window has forced it. */
bool sync_reference_yield(struct sync *s)
{
    const struct large *l = s->large;
    bool yields =
        sync_large_idle(s) && has_rival(s) && !is_short_step(l) &&
        (l->advanced || (!sync_reference_large_may_go(s) &&
                         l->id + SYNC_WINDOW > spool_coming_id(s->spool)));

    if (yields) {
        sync_large_interrupt(s);
    }
    return yields;
}

static void abort_withdrawn(struct sync *s)
{
    while (s->large == NULL && s->slots_to_check > 0) {
        struct large *l = sync_upload_find(s, s->slots_to_check--);

        if (l != NULL && spool_index_get(spool_held(s->spool), l->id) == NULL &&
            (s->suspended == NULL || s->suspended->slot != l->slot)) {
            l->class_id = SPOOL_CLASSES - 1;
            l->step = ABORT;
            s->large = l;
        } else {
            sync_upload_free(l);
        }
    }
}

void sync_reference_preempt(struct sync *s)
{
    s->plan.references = spool_reference_list(s->spool);
    if (sync_large_idle(s) && !sync_reference_large_may_go(s) &&
        (s->large->is_reference || has_urgent(s))) {
        s->plan.reference_led[1] = false; /* It gets the next turn. */
        sync_large_interrupt(s);
    }
    abort_withdrawn(s);
}
