#include "gateway/edge/device_ended.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "fleet/ended.h"
#include "fleet/former_policy.h"
#include "gateway/edge/device_terms.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_kept.h"

/* Returns all that a device with these @settings follows, as one object. */
static char *rules_in_force(const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    const struct json_node *root = json_tree_root(tree);
    char *all =
        former_policy_in_force(json_text_or(root, "policy.document", ""));
    struct json_tree *document = json_tree_of(all);
    const struct json_node *policy = json_tree_root(document);
    struct buf out = {0};
    struct json_writer w = json_write_start(&out);

    for (const struct json_node *m = policy != NULL ? policy->first : NULL;
         m != NULL; m = m->next) {
        device_copy_member(&w, m);
    }
    if (json_is_true(root, "policy.inherited")) {
        json_write_text(&w, "the policy of group",
                        json_text_or(root, "group", ""));
    }
    json_write_finish(&w);
    json_tree_free(document);
    free(all);
    json_tree_free(tree);
    return (char *)out.data;
}

/* Until its first policy here, a device goes on keeping by the rules of its
 * last enrolment. Only its holdings tell of them. */
static void note_former_keep(struct ended *ended, struct meta *m,
                             const struct meta_device *d, const char *after)
{
    struct meta_kept kept;
    struct json_tree *holdings;
    struct buf before = {0};
    struct json_writer out = json_write_start(&before);

    (void)meta_kept_local(m, d->number, &kept, NULL);
    holdings = json_tree_of(kept.holdings);
    json_write_array(&out, "keep");
    JSON_EACH (rule, json_tree_root(holdings), "rules") {
        if (!json_is_true(rule, "ended")) {
            json_write_object(&out, NULL);
            json_write_text(&out, "prefix", json_text_or(rule, "prefix", ""));
            json_write_end(&out);
        }
    }
    json_write_finish(&out);
    ended_compare(ended, d->name, (const char *)before.data, after);
    buf_free(&before);
    json_tree_free(holdings);
    meta_kept_free(&kept);
}

static bool has_policy(const char *settings)
{
    struct json_tree *tree = json_tree_of(settings);
    bool has = json_at(json_tree_root(tree), "policy") != NULL;

    json_tree_free(tree);
    return has;
}

void device_ended_note(struct ended *ended, struct meta *m,
                       const struct meta_device *d, const struct buf *settings)
{
    if (ended != NULL) {
        char *before = rules_in_force(d->settings);
        char *after = rules_in_force((const char *)settings->data);

        ended_compare(ended, d->name, before, after);
        if (!has_policy(d->settings) &&
            has_policy((const char *)settings->data)) {
            note_former_keep(ended, m, d, after);
        }
        free(before);
        free(after);
    }
}
