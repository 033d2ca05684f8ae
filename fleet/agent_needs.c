#include "fleet/agent_needs.h"

#include <stdio.h>
#include <string.h>

#include "base/json/json_tree.h"
#include "base/text.h"
#include "fleet/habit.h"
#include "fleet/keep_orders.h"

static constexpr char PRODUCT[] = "godwit-edge/";
static constexpr struct agent_release FIRST = {"0.1.0"};
static constexpr struct agent_release SECOND = {"0.2.0"};
static constexpr struct agent_release LAST_WITHOUT_KEEP = {"0.5.0"};
static constexpr struct agent_release LAST_WITHOUT_TIMES = {"0.6.0"};

static bool has_nested_name(const struct json_node *names)
{
    for (const struct json_node *n = names->first; n != nullptr; n = n->next) {
        if (strchr(n->text, '.') != nullptr) {
            return true;
        }
    }
    return false;
}

/* Each field that edge_policy.c reads has a row, in the order of the releases.
 * A star stands for every item of a list or member of an object. */
static const struct field {
    const char *release, *path;
    /* A row with these is about those values of the field that pass @test. */
    bool (*test)(const struct json_node *value);
    const char *name;
} fields[] = {
    {"0.1.0", .path = "when_full"},
    {"0.1.0", .path = "max_bytes"},
    {"0.1.0", .path = "max_objects"},
    {"0.1.0", .path = "flash_budget"},
    {"0.1.0", .path = "classes"},
    {"0.1.0", .path = "classes.*.priority"},
    {"0.1.0", .path = "classes.*.reserved"},
    {"0.1.0", .path = "classes.*.order"},
    {"0.1.0", .path = "classes.*.deadline"},
    {"0.1.0", .path = "order"},
    {"0.1.0", .path = "rate"},
    {"0.1.0", .path = "hours"},
    {"0.1.0", .path = "metered"},
    {"0.1.0", .path = "metered.file"},
    {"0.1.0", .path = "metered.priority"},
    {"0.1.0", .path = "redact"},
    {"0.1.0", .path = "redact.metadata"},
    {"0.1.0", .path = "redact.json"},
    {"0.1.0", .path = "zstd"},
    {"0.1.0", .path = "local_read"},
    {"0.2.0", .path = "report"},
    {"0.2.0", .path = "idle_report"},
    {"0.2.0", .path = "data_budget"},
    {"0.2.0", .path = "data_budget.day"},
    {"0.2.0", .path = "data_budget.month"},
    {"0.2.0", .path = "data_budget.reserved"},
    {"0.2.0", .path = "data_budget.priority"},
    {"0.2.0", .path = "redact.unreadable"},
    {"0.2.0", .path = "gather"},
    {"0.2.0", .path = "gather.*.prefix"},
    {"0.2.0", .path = "gather.*.wait"},
    {"0.2.0", .path = "gather.*.commit_delay"},
    {"0.2.0", .path = "gather.*.count"},
    {"0.2.0", .path = "gather.*.size"},
    {"0.3.0", .path = "gather.*.subject"},
    /* Older agents accept such a name, but look only at the top level. */
    {"0.5.0", "redact.json", has_nested_name, "a nested member in redact.json"},
    {"0.6.0", .path = "keep"},
    {"0.6.0", .path = "keep.*.prefix"},
    {"0.6.0", .path = "keep.*.size"},
    {"0.6.0", .path = "keep.*.age"},
    {"0.7.0", .path = "keep.*.start"},
    {"0.7.0", .path = "keep.*.zone"},
    {"0.7.0", .path = "keep.*.clock"},
    {"0.7.0", .path = "keep.*.length"},
};

/* ---- the release of an agent ---- */

static bool is_same(struct agent_release a, struct agent_release b)
{
    return strcmp(a.name, b.name) == 0;
}

static bool is_older(struct agent_release agent, const char *release)
{
    return agent.name[0] != '\0' && release_is_newer(release, agent.name);
}

static struct agent_release release_of(const char *version)
{
    struct agent_release agent = {};

    if (release_version_ok(version)) {
        snprintf(agent.name, sizeof agent.name, "%s", version);
    }
    return agent;
}

struct agent_release agent_release_named(const char *user_agent)
{
    bool is_agent = user_agent != nullptr && text_starts(user_agent, PRODUCT);

    return release_of(is_agent ? user_agent + strlen(PRODUCT) : "");
}

struct agent_release agent_release_at_most(const char *user_agent)
{
    struct agent_release agent = agent_release_named(user_agent);

    return is_same(agent, FIRST) ? SECOND : agent;
}

/* Each report since release 0.2.0 counts the rejected objects. */
static struct agent_release tell_apart(struct agent_release named,
                                       const struct json_node *report)
{
    return is_same(named, FIRST) && json_at(report, "rejected") != nullptr
               ? SECOND
               : named;
}

struct agent_release agent_release_asking(const char *user_agent,
                                          const char *stored)
{
    struct json_tree *tree = json_tree_of(stored);
    struct agent_release agent =
        tell_apart(agent_release_named(user_agent), json_tree_root(tree));

    json_tree_free(tree);
    return agent;
}

/* Whoever signs an update chooses the report's own member "version". So it
 * counts only where nothing else tells the releases apart. */
static struct agent_release sender_of(const char *stored,
                                      const struct json_node *report)
{
    struct habit habit;

    habit_read(stored, &habit);
    if (habit.agent[0] != '\0' || report == nullptr) {
        return tell_apart(release_of(habit.agent), report);
    }
    /* Servers before 0.9.0 stored reports without their sender. */
    if (json_at(report, KEEP_ABLE) == nullptr) {
        struct agent_release said =
            release_of(json_text_or(report, "version", ""));

        return is_older(said, LAST_WITHOUT_KEEP.name) ? tell_apart(said, report)
                                                      : LAST_WITHOUT_KEEP;
    }
    return json_at(report, KEEP_TIMES_ABLE) == nullptr
               ? LAST_WITHOUT_TIMES
               : (struct agent_release){};
}

struct agent_release agent_release_reported(const char *stored)
{
    struct json_tree *tree = json_tree_of(stored);
    struct agent_release agent = sender_of(stored, json_tree_root(tree));

    json_tree_free(tree);
    return agent;
}

struct agent_release agent_release_settled(const char *stored)
{
    struct json_tree *tree = json_tree_of(stored);
    const struct json_node *report = json_tree_root(tree);
    struct agent_release agent = sender_of(stored, report);

    if (json_u64_or(report, KEEP_ABLE, 1) == 0) {
        agent = LAST_WITHOUT_KEEP;
    } else if (json_u64_or(report, KEEP_TIMES_ABLE, 1) == 0) {
        agent = LAST_WITHOUT_TIMES;
    }
    json_tree_free(tree);
    return agent;
}

/* ---- what a policy needs ---- */

/* Returns true if @n has a value at @path, which is the rest of that of @f. */
static bool has_value(const struct json_node *n, const char *path,
                      const struct field *f)
{
    size_t len = strcspn(path, ".");

    if (n == nullptr) {
        return false;
    }
    if (len == 0) {
        return f->test == nullptr || f->test(n);
    }
    for (const struct json_node *m = n->first; m != nullptr; m = m->next) {
        bool matches =
            *path == '*' || (n->kind == JSON_OBJECT && strlen(m->name) == len &&
                             memcmp(m->name, path, len) == 0);

        if (matches && has_value(m, path + len + (path[len] == '.'), f)) {
            return true;
        }
    }
    return false;
}

static bool is_used(const struct field *f, const struct json_node *policy,
                    const struct json_node *redact)
{
    static constexpr char BELOW[] = "redact.";

    return has_value(policy, f->path, f) ||
           (text_starts(f->path, BELOW) &&
            has_value(redact, f->path + strlen(BELOW), f));
}

static bool has_items(const struct json_node *n, const char *path)
{
    const struct json_node *list = json_at(n, path);

    return list != nullptr && list->count > 0;
}

static bool redacts(const struct json_node *redact)
{
    return has_items(redact, "json") || has_items(redact, "metadata");
}

static struct agent_need need_of(struct agent_release agent,
                                 const struct json_node *policy,
                                 const struct json_node *redact)
{
    struct agent_need need = {.fit = AGENT_OBEYS};
    bool withholds = has_items(policy, "keep") ||
                     redacts(json_at(policy, "redact")) || redacts(redact);

    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        const struct field *f = &fields[i];

        if (is_older(agent, f->release) && is_used(f, policy, redact) &&
            (need.release == nullptr ||
             release_is_newer(f->release, need.release))) {
            need = (struct agent_need){
                .field = f->name != nullptr ? f->name : f->path,
                .release = f->release,
                .fit = withholds ? AGENT_LEAKS : AGENT_DISOBEYS};
        }
    }
    return need;
}

struct agent_need agent_need_of_policy(struct agent_release agent,
                                       const char *policy, const char *redact)
{
    struct json_tree *own = json_tree_of(policy);
    struct json_tree *bucket = json_tree_of(redact);
    struct agent_need need =
        need_of(agent, json_tree_root(own), json_tree_root(bucket));

    json_tree_free(bucket);
    json_tree_free(own);
    return need;
}

struct agent_need agent_need_of_settings(struct agent_release agent,
                                         const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    struct json_tree *document =
        json_tree_of(json_text_or(json_tree_root(tree), "policy.document", ""));
    const struct json_node *root = json_tree_root(document);
    struct agent_need need =
        need_of(agent, json_at(root, "policy"), json_at(root, "redact"));

    json_tree_free(document);
    json_tree_free(tree);
    return need;
}

const char *agent_least_to_deliver(const char *settings)
{
    struct agent_need need = agent_need_of_settings(FIRST, settings);

    return need.fit == AGENT_LEAKS ? need.release : nullptr;
}
