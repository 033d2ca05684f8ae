#include "gateway/admin/devices/enrolment_notices.h"

#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "fleet/key_id.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/store.h"

/* Returns what @rule demands and the terms do not give, or NULL. */
static const char *unmet_demand(struct store_rule *rule,
                                const struct json_node *terms)
{
    const struct store_policy alone = {.rules = rule, .count = 1};
    struct object_facts facts = {.envelope = true};
    struct buf ids = {0};
    bool listed;

    if (rule->names_sealed && !json_is_true(terms, "names")) {
        return "sealed names (--names)";
    }
    if (rule->sealing != STORE_SEALING_END_TO_END) {
        return NULL;
    }
    /* An age file does not show its recipients. */
    if (json_is_text(terms, "seal", "cluster") ||
        (json_is_text(terms, "seal", "age") && rule->recipient_count > 0)) {
        return "--seal end-to-end";
    }
    JSON_EACH (n, terms, "recipients") {
        key_id_append(&ids, key_id_of_recipient(json_text_or(n, "", "")));
    }
    facts.recipients = (const char *)ids.data;
    facts.recipients_len = ids.len;
    listed = store_policy_unsealed(&alone, rule->sample, strlen(rule->sample),
                                   &facts) == NULL;
    buf_free(&ids);
    return listed ? NULL : "other recipients";
}

void enrolment_notices(struct request *r, const char *terms)
{
    struct json_tree *tree = json_tree_of(terms);
    const struct json_node *root = json_tree_root(tree);
    const char *prefix = json_text_or(root, "prefix", "");
    struct meta_bucket bucket = {.owner = NULL};
    struct store_policy *policy = NULL;

    if (meta_bucket_get(r->store->meta, json_text_or(root, "bucket", ""),
                        &bucket, NULL) == 0) {
        policy = policy_of_bucket(&bucket);
    }
    for (size_t i = 0; policy != NULL && i < policy->count; i++) {
        struct store_rule *rule = &policy->rules[i];
        const char *demand = unmet_demand(rule, root);
        bool covers_all = key_scope_has(rule->keys, prefix);

        if (demand != NULL &&
            key_scope_overlaps(rule->keys, key_prefix(prefix))) {
            notices_add(r,
                        "the rule \"%s\" requires %s, so the store will refuse "
                        "what a device with this code sends to %s/%s",
                        rule->name, demand, bucket.name,
                        covers_all ? prefix : rule->keys.text);
        }
        if (rule->keys.is_pattern && !covers_all &&
            json_is_true(root, "names")) {
            notices_add(
                r,
                "the pattern of the rule \"%s\" cannot match the sealed "
                "names of a device with this code",
                rule->name);
        }
    }
    store_policy_free(policy);
    meta_bucket_free(&bucket);
    json_tree_free(tree);
}
