#include "edge-agent/sync/rules.h"

#include "fleet/edge_policy.h"

_Static_assert(EDGE_CLASSES == SPOOL_CLASSES, "classes are the same to both");

static void class_rules(const struct edge_policy_class *c, uint8_t i,
                        struct rules *out)
{
    out->intake.spool.priority[i] = c->priority;
    out->sync.order.priority[i] = c->priority;
    out->intake.spool.reserved[i] = c->reserved;
    out->intake.spool.deadline_ms[i] = c->deadline_ms;
    if (c->order != EDGE_ORDER_UNSAID) {
        out->sync.order.newest_first[i] = c->order == EDGE_ORDER_NEWEST;
    }
}

void rules_make(const struct rules *flags, const struct edge_policy *p,
                struct rules *out)
{
    static const enum spool_full full[] = {
        [EDGE_FULL_REFUSE] = SPOOL_REFUSE,
        [EDGE_FULL_OLDEST] = SPOOL_OLDEST,
        [EDGE_FULL_CLASS] = SPOOL_LOWEST,
    };
    static const enum redact_unreadable unreadable[] = {
        [EDGE_UNREADABLE_UNSAID] = REDACT_REFUSE_JSON,
        [EDGE_UNREADABLE_REFUSE] = REDACT_REFUSE,
        [EDGE_UNREADABLE_SEAL] = REDACT_COPY,
    };

    *out = *flags;
    if (p->when_full != EDGE_FULL_UNSAID) {
        out->intake.spool.when_full = full[p->when_full];
    }
    if (p->max_bytes != 0) {
        out->intake.spool.max_bytes = p->max_bytes;
    }
    if (p->max_objects != 0) {
        out->intake.spool.max_objects = p->max_objects;
    }
    for (uint8_t i = 0; i < EDGE_CLASSES; i++) {
        class_rules(&p->classes[i], i, out);
    }
    out->intake.flash_budget = p->flash_budget;
    out->intake.drop_metadata = &p->drop_metadata;
    out->intake.drop_json = &p->drop_json;
    out->intake.unreadable = unreadable[p->unreadable];
    out->intake.gather = p->gather;
    out->intake.gather_count = p->gather_count;
    if (p->zstd_said) {
        out->intake.zstd = p->zstd;
    }
    if (p->local_read_said) {
        out->intake.local_read = p->local_read;
    }
    if (p->rate_said) {
        out->sync.rate = p->rate;
    }
    if (p->data_budget_said) {
        out->sync.budget = p->data_budget;
    }
    if (p->hours != NULL) {
        (void)sync_hours_parse(p->hours, &out->sync.hours, NULL); /* judged */
    }
    if (p->report_ms != 0) {
        out->sync.report_ms = p->report_ms;
    }
    if (p->idle_report_ms != 0) {
        out->sync.idle_report_ms = p->idle_report_ms;
    }
    out->sync.metered_file = p->metered_file;
    out->sync.metered_priority = p->metered_class;
}
