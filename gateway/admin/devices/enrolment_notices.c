#include "gateway/admin/devices/enrolment_notices.h"

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "fleet/key_id.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/store.h"

/* Without a bound, enrolling a large fleet would take quadratic time. */
#define COMPARED_MAX DEVICE_WALK_PAGE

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
    listed = store_policy_unsealed(&alone, rule->prefix, strlen(rule->prefix),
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
        bool covers_all = text_starts(prefix, rule->prefix);

        if (demand != NULL &&
            (covers_all || text_starts(rule->prefix, prefix))) {
            notices_add(r,
                        "the rule \"%s\" requires %s, so the store will refuse "
                        "what a device with this code sends to %s/%s",
                        rule->name, demand, bucket.name,
                        covers_all ? prefix : rule->prefix);
        }
    }
    store_policy_free(policy);
    meta_bucket_free(&bucket);
    json_tree_free(tree);
}

static bool overlaps(const struct json_node *terms, const struct meta_device *d)
{
    struct json_tree *tree = json_tree_of(d->settings);
    const struct json_node *other = json_tree_root(tree);
    const char *a = json_text_or(terms, "prefix", "");
    const char *b = json_text_or(other, "prefix", "");
    bool found =
        json_is_text(other, "bucket", json_text_or(terms, "bucket", "")) &&
        (text_starts(a, b) || text_starts(b, a));

    json_tree_free(tree);
    return found;
}

void enrolment_notices_of_overlap(struct request *r, const char *name,
                                  const char *terms)
{
    struct json_tree *tree = json_tree_of(terms);
    struct err err = {{0}};
    struct device_walk walk = device_walk(r->store->meta, &err);
    const struct meta_device *d;

    for (size_t n = 0;
         n < COMPARED_MAX && (d = device_walk_next(&walk)) != NULL; n++) {
        if (d->state != META_DEVICE_REVOKED && strcmp(d->name, name) != 0 &&
            overlaps(json_tree_root(tree), d)) {
            notices_add(r,
                        "the prefixes of %s and %s overlap, so one can "
                        "overwrite the other's objects; give each a prefix of "
                        "its own that ends in /",
                        name, d->name);
            break;
        }
    }
    (void)device_walk_close(&walk); /* the enrolment has succeeded */
    json_tree_free(tree);
}
