/* sync_waiting.c: says why the backlog, or a part of it, is not on its way. */
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/sync/sync_reference.h"

#define FAILED "the last delivery failed, and will be tried again"
#define REFUSED "the store has refused objects (godwit-edge refused ls)"

/* Returns the lowest priority in the backlog, or UINT8_MAX if it is empty. */
static uint8_t lowest_priority(const struct sync *s)
{
    const uint8_t *priority = s->plan.order.priority;
    uint8_t lowest =
        s->unspooled(s->arg).objects > 0 ? priority[INTAKE_CLASS] : UINT8_MAX;

    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        if (spool_index_class_count(spool_held(s->spool), c) > 0 &&
            priority[c] < lowest) {
            lowest = priority[c];
        }
    }
    return lowest;
}

static const char *limit_on(const struct sync *s, uint8_t priority)
{
    if (s->allowance.priority_min == DATA_BUDGET_USED_UP) {
        return "the data budget is used up";
    }
    if (priority < s->allowance.priority_min) {
        return "the rest of the data budget is reserved for higher priorities";
    }
    return priority < s->metered_min ? "the link is metered"
                                     : "it is outside the hours of delivery";
}

const char *sync_reference_waiting(const struct sync *s,
                                   const struct spool_reference *r)
{
    uint8_t priority = s->plan.order.priority[r->class_id];
    const struct index_entry *e = spool_index_get(spool_held(s->spool), r->id);

    if (sync_reference_allowance(s, r->id) < SYNC_REQUEST_MIN) {
        return "the device's --fetch-limit for today is reached";
    }
    if (!r->urgent && priority < s->priority_min) {
        return limit_on(s, priority);
    }
    if (e->refusal != 0) {
        return e->misreads != 0 ? SYNC_UNREADABLE : REFUSED;
    }
    return s->failures > 0 ? FAILED : "";
}

const char *sync_waiting_reason(const struct sync *s)
{
    uint8_t priority = lowest_priority(s);
    const struct index_entry *oldest =
        spool_index_after(spool_held(s->spool), 0);

    if (s->barrier != NULL) {
        return s->barrier;
    }
    if (oldest != NULL && oldest->class_id == SPOOL_REFERENCE_CLASS &&
        !s->copied) {
        const char *why = sync_reference_waiting(
            s, spool_reference_find(s->spool, oldest->id));

        if (*why != '\0') {
            return why;
        }
    }
    if (priority == UINT8_MAX) {
        return spool_missing_count(s->spool) > 0 ? SYNC_UNREADABLE : "";
    }
    if (s->copied) {
        return "the device must be enrolled again";
    }
    if (priority < s->priority_min) {
        return limit_on(s, priority);
    }
    if (s->failures > 0) {
        return FAILED;
    }
    if (spool_unreadable_count(s->spool) > 0) {
        return SYNC_UNREADABLE;
    }
    if (spool_refused_count(s->spool) > 0) {
        return REFUSED;
    }
    if (s->plan.busy_count > 0 || s->large != NULL) {
        return s->rate.per_second > 0 ? "the rate of delivery is limited" : "";
    }
    if (oldest == NULL) {
        return "files or lines are still with their source";
    }
    return oldest->withheld ? "readings are being gathered" : "";
}
