#include "gateway/edge/device_rollouts.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "store/devices/rollouts.h"
#include "store/store.h"

enum giving : uint8_t {
    GIVEN,
    MISFIT, /* The device's own fields are invalid with the policy. */
    LATER,  /* The rollout has just halted, or the store has failed. */
};

static enum giving give_policy(struct request *r,
                               const struct rollout_device *d)
{
    const struct device_change change = {.report = d->report};
    struct err err = {};
    uint64_t version = 0;
    int rc = device_policy_change(r, d->name, &change, &version, &err);

    if (rc == 0 && version != 0) { /* It may have been withdrawn meanwhile. */
        rc = device_policy_renew(r, d->name, nullptr, &err);
    }
    if (rc != 0) {
        log_line(LOG_WARN, "could not give a device its group's new policy",
                 "device", d->name, "err", err.text, nullptr);
    }
    if (rc == ERR_BAD_INPUT || rc == ERR_LIMIT) {
        return MISFIT;
    }
    return rc == 0 && version != 0 ? GIVEN : LATER;
}

static bool take_part(struct request *r, const struct rollout *o,
                      const struct rollout_device *before,
                      struct rollout_device *d)
{
    CHECK(d->report != nullptr);
    if (!rollout_reaches(o, d)) {
        return false;
    }
    if (o->kind == ROLLOUT_POLICY && !rollout_has_begun(o, d)) {
        const enum giving result = give_policy(r, d);

        if (result == GIVEN) {
            rollout_note_told(o, d);
        }
        if (result != MISFIT) {
            return false;
        }
    }
    rollout_note_told(o, d);
    return rollout_standing_of(o, d, r->time_ms).is_against &&
           !rollout_standing_of(o, before, r->time_ms).is_against;
}

bool device_rollouts_report(struct request *r, const struct meta_device *d,
                            const struct json_node *report, struct habit *habit)
{
    [[gnu::cleanup(meta_device_group_free)]] struct meta_device_group g = {};
    [[gnu::cleanup(rollouts_free)]] struct rollouts all = {};
    [[gnu::cleanup(rollout_member_free)]] struct rollout_member before = {};
    char *group = device_setting(d, "group");
    struct err err;
    bool is_news = false;

    /* After an error, the next report does all this. */
    if (*group != '\0' &&
        meta_device_group_local(r->store->meta, group, &g, &err) == 0) {
        rollouts_of(&g, &all);
    }
    free(group);
    if (all.count == 0) {
        return false;
    }
    rollout_member_read(d, &before);
    struct rollout_device now = before.device;

    now.report = report;
    now.habit = *habit;
    now.seen_ms = r->time_ms;
    for (size_t i = 0; i < all.count; i++) {
        is_news |= take_part(r, &all.items[i], &before.device, &now);
    }
    *habit = now.habit;
    return is_news;
}
