/* sync_traffic.c: counts the traffic of all connections, and holds deliveries
 * to the data budget (data_budget.h). */
#include "base/json/json_write.h"
#include "base/log.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/sync/sync_listen.h"
#include "edge-agent/sync/sync_live.h"
#include "edge-agent/sync/sync_reference.h"

static void count(struct sync *s)
{
    struct data_used *used = &s->memory.data;
    uint64_t total = uplink_traffic(s->reader) +
                     sync_listen_traffic(s->listen) +
                     sync_live_traffic(s->live);
    bool known;
    uint64_t now = sync_now(s, &known);

    for (size_t i = 0; i < SYNC_FLIGHTS; i++) {
        total += uplink_traffic(s->flights[i].uplink);
    }
    if (known) {
        data_budget_turn(used, now);
    }
    used->day_bytes += total - s->traffic;
    used->month_bytes += total - s->traffic;
    s->traffic = total;
}

void sync_traffic_note(struct sync *s)
{
    uint8_t before = s->allowance.priority_min;

    count(s);
    s->allowance =
        data_budget_allows_before(&s->budget, &s->memory.data, s->wanted_bytes);
    if (s->allowance.priority_min == 0) {
        s->wanted_bytes = 0;
    }
    if (s->allowance.priority_min > before) {
        log_line(LOG_WARN,
                 s->allowance.priority_min == DATA_BUDGET_USED_UP
                     ? "the data budget is used up; delivery is paused"
                     : "the data budget is nearly used up; only objects of a "
                       "high priority are sent",
                 NULL);
        s->reports.sent = false; /* so that the operator sees it */
    }
    if (s->allowance.priority_min > before ||
        s->traffic - s->traffic_saved >= data_budget_step(&s->budget)) {
        s->traffic_saved = s->traffic;
        sync_remember(s, true);
    }
    /* Otherwise reports of the growing backlog would use up the budget. */
    s->reports.every_ms =
        s->allowance.priority_min > 0 && s->reports.idle_ms > s->report_ms
            ? s->reports.idle_ms
            : s->report_ms;
}

size_t sync_request_max(const struct sync *s, size_t max)
{
    uint64_t left = s->allowance.bytes > SYNC_REQUEST_MIN ? s->allowance.bytes
                                                          : SYNC_REQUEST_MIN;

    return list_empty(&s->waiters) && left < max ? (size_t)left : max;
}

static uint8_t class_of(const struct sync *s, uint64_t id)
{
    const struct spool_reference *r = spool_reference_find(s->spool, id);
    const struct index_entry *e;

    if (r != NULL) {
        return r->class_id;
    }
    e = spool_index_get(spool_held(s->spool), id);
    return e != NULL ? e->class_id : INTAKE_CLASS;
}

bool sync_traffic_invades(const struct sync *s, uint64_t id, uint64_t bytes)
{
    if (s->budget.reserved == 0 || s->allowance.priority_min > 0 ||
        bytes <= sync_reference_request_max(s, id, (size_t)bytes)) {
        return false;
    }
    return s->plan.order.priority[class_of(s, id)] < s->budget.priority;
}

bool sync_traffic_defer(struct sync *s, uint64_t bytes)
{
    if (!data_budget_will_fit(&s->budget, bytes)) {
        return false;
    }
    s->wanted_bytes = bytes;
    sync_traffic_note(s);
    /* The other flights of this round must heed the reserve too. */
    if (s->allowance.priority_min > s->metered_min) {
        s->metered_min = s->allowance.priority_min;
    }
    if (s->metered_min > s->priority_min) {
        s->priority_min = s->metered_min;
    }
    return true;
}

void sync_traffic_put(const struct sync *s, struct json_writer *w)
{
    uint8_t min = s->allowance.priority_min;

    json_write_u64(w, "data_day", s->memory.data.day_bytes);
    json_write_u64(w, "data_month", s->memory.data.month_bytes);
    if (min > 0) {
        json_write_text(w, "data_budget",
                        min == DATA_BUDGET_USED_UP ? "used up" : "reserve");
    }
}
