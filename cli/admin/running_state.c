#include "cli/admin/running_state.h"

#include "base/json_tree.h"

enum condition {
    ALWAYS,
    IF_HERE,     /* it concerns the server that was asked, or the whole store */
    IF_WRITABLE, /* waiting does not end a repair that has nowhere to write */
    IF_RESUMABLE, /* a restored or copied store can be accepted without loss */
    IF_ALARM,
};

/* Causes come before their effects. A rule without a name takes any finding
 * that is more than advice. */
static const struct rule {
    const char *finding, *state;
    enum condition condition;
} rules[] = {
    {"server-removed", "not-ready", IF_HERE},
    {"catalogue-rolled-back", "rolled-back", ALWAYS},
    {"catalogue-damaged", "catalogue-damaged", ALWAYS},
    {"catalogue-all-damaged", "catalogue-damaged", ALWAYS},
    {"no-quorum", "no-leader", ALWAYS},
    {"no-leader-yet", "no-leader", IF_HERE},
    {"drive-failed", "drive-down", IF_HERE},
    {"data-unreadable", "lost", ALWAYS},
    {"rebuild-lacks-space", "degraded", ALWAYS},
    {"server-down", "degraded", ALWAYS},
    {"drive-failed", "degraded", ALWAYS},
    {"shards-missing", "degraded", ALWAYS},
    {"shards-unchecked", "checking", ALWAYS},
    {"shards-rebuilding", "repairing", IF_WRITABLE},
    {NULL, "paused", IF_RESUMABLE},
    {"drive-full", "drive-full", ALWAYS},
    {"drive-unwritable", "drive-full", ALWAYS},
    {"data-folder-full", "drive-full", ALWAYS},
    {NULL, "alarm", IF_ALARM},
    {"server-not-ready", "not-ready", IF_HERE},
    {"clock-wrong", "clock", ALWAYS},
    {"data-moving", "repairing", ALWAYS},
    {NULL, "degraded", ALWAYS},
};

static bool has(const struct json_node *findings, const char *name)
{
    JSON_EACH (f, findings, "") {
        if (json_is_text(f, "name", name)) {
            return true;
        }
    }
    return false;
}

static bool holds(enum condition condition, const struct json_node *finding,
                  const struct json_node *status,
                  const struct json_node *findings)
{
    uint64_t server = json_u64_or(finding, "server", 0);

    switch (condition) {
        case IF_HERE:
            return server == 0 ||
                   server == json_u64_or(status, "cluster.server", 0);
        case IF_ALARM:
            return json_is_true(finding, "alarm");
        case IF_WRITABLE:
            return !has(findings, "drive-full") &&
                   !has(findings, "drive-unwritable");
        case IF_RESUMABLE:
            return (has(findings, "catalogue-restored") ||
                    json_is_text(status, "standing", "copied")) &&
                   !has(findings, "small-objects-not-found-yet");
        case ALWAYS:
            break;
    }
    return true;
}

static bool names(const struct rule *r, const struct json_node *finding)
{
    if (r->finding == NULL) {
        return !json_is_text(finding, "severity", "advice");
    }
    return json_is_text(finding, "name", r->finding);
}

struct running_state running_state(const struct json_node *status,
                                   const struct json_node *findings)
{
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        JSON_EACH (f, findings, "") {
            if (names(&rules[i], f) &&
                holds(rules[i].condition, f, status, findings)) {
                return (struct running_state){rules[i].state, f};
            }
        }
    }
    return (struct running_state){"well", NULL};
}
