#include "store/events/event_holds.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/propose.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/events/meta_event.h"
#include "store/store.h"
#include "store/tasks/task.h"

struct settling {
    struct store *store;
    struct meta *part;
    const char *target;
    uint64_t *until_ms;
};

static int propose(const struct settling *s, const char *bucket,
                   enum command_hold mode, struct err *err)
{
    return PROPOSE(s->part, err, EVENT_HOLD, .target = bytes_of(s->target),
                   .bucket = bytes_of(bucket), .mode = mode);
}

/* @hold is NULL if the bucket has none. */
static int settle_bucket(struct settling *s, const struct meta_record *config,
                         const struct meta_event_hold *hold, struct err *err)
{
    const struct task t = {.kind = TASK_EVENTS,
                           .bucket = config->bucket,
                           .value = config->value,
                           .len = config->len,
                           .target = s->target,
                           .until_ms = s->until_ms};
    int rc;

    if (!event_rules_name(t.value, t.len, s->target)) {
        return hold != NULL ? propose(s, t.bucket, HOLD_DROP, err) : 0;
    }
    rc = task_check(s->store, &t, err);
    if (rc == ERR_DENIED) {
        return hold == NULL || hold->releasing
                   ? propose(s, t.bucket, HOLD_BEGIN, err)
                   : 0;
    }
    if (rc == 0 && hold != NULL) {
        *s->until_ms = 0;
        return propose(s, t.bucket, HOLD_RELEASE, err);
    }
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* Both lists are ordered by bucket. */
static int settle_all(struct settling *s, const struct meta_record *configs,
                      size_t config_count, const struct meta_event_hold *holds,
                      size_t hold_count, struct err *err)
{
    size_t c = 0, h = 0;
    int rc = 0;

    while (rc == 0 && (c < config_count || h < hold_count)) {
        int order = c == config_count ? 1
                    : h == hold_count
                        ? -1
                        : strcmp(configs[c].bucket, holds[h].bucket);
        rc = order > 0 ? propose(s, holds[h].bucket, HOLD_DROP, err)
                       : settle_bucket(s, &configs[c],
                                       order == 0 ? &holds[h] : NULL, err);
        c += order <= 0;
        h += order >= 0;
    }
    return rc;
}

int event_holds_settle(struct store *store, struct meta *part,
                       const char *target, uint64_t *until_ms, struct err *err)
{
    struct settling s = {
        .store = store, .part = part, .target = target, .until_ms = until_ms};
    struct meta_event_hold *holds = NULL;
    struct meta_record *configs = NULL;
    size_t hold_count = 0, config_count = 0;
    int rc = meta_event_holds(part, target, &holds, &hold_count, err);

    if (rc == 0) {
        rc = meta_records(store->meta,
                          (enum meta_record_kind)META_CONFIG_NOTIFICATION,
                          &configs, &config_count, err);
    }
    if (rc == 0) {
        rc = settle_all(&s, configs, config_count, holds, hold_count, err);
    }
    meta_records_free(configs, config_count);
    free(holds);
    return rc;
}
