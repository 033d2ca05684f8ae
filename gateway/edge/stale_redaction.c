#include "gateway/edge/stale_redaction.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "fleet/former_policy.h"
#include "fleet/obedience.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/bucket_policy.h"
#include "store/jobs/policy_walk.h"

static char *copy_member(const struct json_tree *document, const char *name)
{
    const struct json_node *n = json_at(json_tree_root(document), name);

    return n != nullptr ? mem_strndup(n->raw, n->raw_len) : mem_strdup("");
}

/* Returns true if @document differs from what these two would give it. */
static bool lacks_redaction(const char *document,
                            const struct meta_bucket *bucket, const char *group)
{
    struct store_policy *rules = policy_of_bucket(bucket);
    struct json_tree *tree = json_tree_of(document);
    char *policy = copy_member(tree, "policy");
    char *has = copy_member(tree, "redact");
    char *due = former_policy_added(
        rules != nullptr && rules->redact != nullptr ? rules->redact : "",
        group, policy);
    char *tightened = former_policy_tightened(group, policy);
    bool lacks = strcmp(has, due) != 0 || tightened != nullptr;

    free(tightened);
    free(due);
    free(has);
    free(policy);
    json_tree_free(tree);
    store_policy_free(rules);
    return lacks;
}

bool stale_redaction_found(struct meta *m, const struct json_node *settings,
                           const struct json_node *report)
{
    const struct json_node *policy = json_at(settings, "policy");
    const char *name = json_text_or(settings, "group", "");
    bool may_hide_group = *name != '\0' &&
                          obedience_of(policy, report) != OBEDIENCE_FOREIGN &&
                          (!json_is_true(policy, "inherited") ||
                           json_at(policy, "overrides.redact") != nullptr);
    struct meta_bucket bucket = {.owner = nullptr};
    struct meta_device_group group = {.policy = nullptr};
    struct err why = {{0}};
    bool is_stale =
        meta_bucket_local(m, json_text_or(settings, "bucket", ""), &bucket,
                          &why) == 0 &&
        (may_hide_group || bucket.config[META_CONFIG_REPLICATION].len > 0) &&
        (*name == '\0' ||
         meta_device_group_local(m, name, &group, &why) == 0) &&
        lacks_redaction(json_text_or(policy, "document", ""), &bucket,
                        group.policy);

    meta_device_group_free(&group);
    meta_bucket_free(&bucket);
    return is_stale;
}
