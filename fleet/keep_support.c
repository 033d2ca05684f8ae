#include "fleet/keep_support.h"

#include "base/json/json_tree.h"
#include "base/text.h"
#include "fleet/keep_orders.h"
#include "fleet/release.h"

#define AGENT "godwit-edge/"
#define FIRST_ABLE "0.6.0"

enum keep_support keep_support_of(const char *report)
{
    struct json_tree *tree = json_tree_of(report);
    bool able = json_u64_or(json_tree_root(tree), KEEP_ABLE, 0) > 0;

    json_tree_free(tree);
    if (report == NULL) {
        return KEEP_SUPPORT_UNKNOWN;
    }
    return able ? KEEP_SUPPORT_PRESENT : KEEP_SUPPORT_MISSING;
}

bool keep_agent_is_too_old(const char *user_agent)
{
    return user_agent != NULL && text_starts(user_agent, AGENT "0.") &&
           release_is_newer(FIRST_ABLE, user_agent + sizeof AGENT - 1);
}

enum keep_field keep_field_of(const char *policy)
{
    struct json_tree *tree = json_tree_of(policy);
    const struct json_node *rules = json_at(json_tree_root(tree), "keep");
    enum keep_field field = KEEP_FIELD_ABSENT;

    if (rules != NULL) {
        field = rules->count > 0 ? KEEP_FIELD_RULES : KEEP_FIELD_EMPTY;
    }
    json_tree_free(tree);
    return field;
}

static bool declares_times(const struct json_node *policy)
{
    JSON_EACH (rule, policy, "keep") {
        if (json_at(rule, "start") != NULL || json_at(rule, "zone") != NULL ||
            json_at(rule, "clock") != NULL || json_at(rule, "length") != NULL) {
            return true;
        }
    }
    return false;
}

bool keep_declares_times(const char *policy)
{
    struct json_tree *tree = json_tree_of(policy);
    bool declares = declares_times(json_tree_root(tree));

    json_tree_free(tree);
    return declares;
}

bool keep_times_are_wanted(const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    struct json_tree *document =
        json_tree_of(json_text_or(json_tree_root(tree), "policy.document", ""));
    bool wanted = declares_times(json_at(json_tree_root(document), "policy"));

    json_tree_free(document);
    json_tree_free(tree);
    return wanted;
}

bool keep_times_are_supported(const char *report)
{
    struct json_tree *tree = json_tree_of(report);
    bool able = json_u64_or(json_tree_root(tree), KEEP_TIMES_ABLE, 0) > 0;

    json_tree_free(tree);
    return able;
}

bool keep_is_wanted(const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    bool wanted = json_is_true(json_tree_root(tree), "policy.keeps");

    json_tree_free(tree);
    return wanted;
}
