#include "cli/devices/edge_gather.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "cli/devices/edge_groups.h"
#include "cli/frame/answer.h"
#include "cli/frame/warnings.h"
#include "fleet/edge_policy.h"
#include "gateway/edge/pattern_warnings.h"

static const struct json_node *covering_rule(const struct json_node *policy,
                                             const char *prefix)
{
    JSON_EACH (rule, policy, "gather") {
        if (text_starts(prefix, json_text_or(rule, "prefix", ""))) {
            return rule;
        }
    }
    return NULL;
}

/* Returns how many rules it adds to those of @policy. The old ones stay in
 * front, because they may keep each person's readings apart for erasure. */
static size_t write_rules(const struct config_list *prefixes,
                          const struct json_node *policy, struct json_writer *w)
{
    size_t added = 0;

    json_write_array(w, "gather");
    JSON_EACH (rule, policy, "gather") {
        buf_append(json_write_value(w, NULL), rule->raw, rule->raw_len);
    }
    for (size_t i = 0; i < prefixes->count; i++) {
        const char *prefix = prefixes->items[i];
        const struct json_node *rule = covering_rule(policy, prefix);

        if (rule == NULL) {
            json_write_object(w, NULL);
            json_write_text(w, "prefix", prefix);
            json_write_text(w, "wait", "1h");
            json_write_end(w);
            added++;
        } else if (!json_is_text(rule, "wait", "1h")) {
            fprintf(stderr,
                    "A rule already gathers \"%s\", and keeps its own wait. "
                    "Change it with godwit edge policy.\n",
                    prefix);
        }
    }
    json_write_end(w);
    return added;
}

int edge_gather_check(const struct edge_options *o, struct err *err)
{
    struct edge_policy policy;
    struct json_tree *tree;
    struct buf text = {0};
    struct json_writer w;
    int rc;

    if (o->gather.count == 0) {
        return 0;
    }
    w = json_write_start(&text);
    write_rules(&o->gather, NULL, &w);
    json_write_finish(&w);
    tree = json_tree_of((const char *)text.data);
    rc = pattern_warnings_validate(json_tree_root(tree), nullptr, err);
    if (rc == 0) {
        rc = edge_policy_read(text.data, text.len, &policy, err);
    }
    json_tree_free(tree);
    buf_free(&text);
    if (rc != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "--gather");
    }
    edge_policy_free(&policy);
    for (size_t i = 0; i < o->gather.count; i++) {
        if (strchr(o->gather.items[i], ',') != NULL) {
            warnings_show(
                "--gather takes a comma as part of the prefix; repeat the "
                "option for several prefixes");
        }
    }
    return 0;
}

/* @target holds the parameters that name the owner of @policy. */
static int extend_policy(const struct edge_options *o,
                         const char *const *target,
                         const struct json_node *policy, struct err *err)
{
    struct cli_options common = o->common;
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    struct answer a = {0};
    size_t added;
    int rc = 0;

    if (common.answer_timeout_ms == 0) {
        common.answer_timeout_ms = EDGE_POLICY_TIMEOUT_MS;
    }
    json_write_object(&w, "merge");
    added = write_rules(&o->gather, policy, &w);
    json_write_end(&w);
    json_write_finish(&w);
    /* A needless change would detach a device from its group's rules. For a
     * group, it completes an attempt that reached only some devices. */
    if (added > 0 || strcmp(target[0], "group") == 0) {
        rc = cli_post(&common, "/-/devices/policy", target, &body, &a, err);
        answer_warn(&a);
    }
    answer_free(&a);
    buf_free(&body);
    return rc;
}

/* A list is replaced whole, so a member's own list hides that of its group. */
static void tell_of_own_list(const struct edge_options *o,
                             const struct json_node *device,
                             const struct json_node *policy)
{
    const char *group = json_text_or(device, "settings.group", "");

    for (size_t i = 0; *group != '\0' && i < o->gather.count; i++) {
        if (covering_rule(policy, o->gather.items[i]) == NULL) {
            fprintf(stderr,
                    "The device has its own gather rules now, so changes to "
                    "those of the group %s no longer reach it.\n",
                    group);
            return;
        }
    }
}

static int extend_for_device(const struct edge_options *o, const char *device,
                             struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, "GET", "/-/devices", STRINGS("name", device),
                     &a, err);

    if (rc == 0) {
        const struct json_node *d = json_first(a.root, "devices");
        struct json_tree *document =
            json_tree_of(json_text_or(d, "settings.policy.document", NULL));
        const struct json_node *policy =
            json_at(json_tree_root(document), "policy");

        rc = extend_policy(o, STRINGS("name", device), policy, err);
        if (rc == 0) {
            tell_of_own_list(o, d, policy);
        }
        json_tree_free(document);
    }
    answer_free(&a);
    return rc;
}

static int extend_for_group(const struct edge_options *o, struct err *err)
{
    const struct json_node *group = NULL;
    struct answer a = {0};
    int rc = edge_group_find(o, &a, &group, err);

    if (rc == 0) {
        rc = extend_policy(o, STRINGS("group", o->group),
                           json_at(group, "policy"), err);
    }
    answer_free(&a);
    return rc;
}

int edge_gather_apply(const struct edge_options *o, const char *device,
                      struct err *err)
{
    int rc;

    if (o->gather.count == 0) {
        return 0;
    }
    rc = device != NULL ? extend_for_device(o, device, err)
                        : extend_for_group(o, err);
    if (rc != 0) {
        return err_wrap(err, rc, "--gather");
    }
    return 0;
}
