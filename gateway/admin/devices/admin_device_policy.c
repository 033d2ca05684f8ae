/* POST /-/devices/policy: the body (fleet/edge_policy.h) becomes the policy of
 * one device (?name), of a group (?group) or of every device (?all). The body
 * {"merge":PATCH}, which older servers refuse, changes only some fields. With
 * ?share, a group's policy is rolled out in steps (admin_rollouts.h). See
 * gateway/edge/device_policy.h.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "fleet/edge_policy.h"
#include "fleet/ended.h"
#include "fleet/policy_units.h"
#include "gateway/access/device_rights.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/redact_names.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/admin/devices/admin_rollouts.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/pattern_warnings.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/devices/meta_kept.h"

static int set_for_device(struct request *r, const char *name,
                          const struct device_change *change, struct err *err)
{
    struct meta_device d = {.policy = NULL};
    uint64_t version = 0;
    int rc = admin_device_find(r, name, &d, err);

    if (rc == 0) {
        rc = device_policy_check_agents(r, &d, change, err);
    }
    if (rc == 0) {
        rc = device_policy_change(r, name, change, &version, err);
    }
    json_write_u64(r->json, "version", version);
    meta_device_free(&d);
    return rc;
}

static int spread(struct request *r, const char *group,
                  const struct device_change *change, struct err *err)
{
    struct err why = {{0}};
    char *ended;
    int rc;

    json_write_array(r->json, "devices");
    rc = device_policy_spread(r, group, change, r->json, &why);
    json_write_end(r->json);
    if (rc == 0) {
        return 0;
    }
    /* A repetition could not tell what has ended already. */
    ended = ended_text(change->ended);
    err_set(
        err, rc, "not all devices got the policy; repeat the command: %s%s%s",
        why.text, ended != NULL ? "; so far " : "", ended != NULL ? ended : "");
    free(ended);
    return rc;
}

/* Empty @defaults stay as they are. */
static int save_group(struct request *r, const struct meta_device_group *old,
                      const char *policy, const struct buf *defaults,
                      struct err *err)
{
    const struct command_device_group g = {.name = bytes_of(old->name),
                                           .defaults = bytes_of_buf(defaults),
                                           .policy = bytes_of(policy)};
    int rc = device_policy_check(policy, strlen(policy), err);

    if (rc == 0) {
        rc = device_policy_check_members(r, old->name, policy, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (defaults->len > 0) {
        COMMAND(
            &r->command, DEVICE_GROUP_BOTH_IF, .group = g,
            .read = REVISION_OF(bytes_of(old->defaults), bytes_of(old->policy))
                        .bytes,
            .time_ms = r->time_ms);
    } else {
        COMMAND(&r->command, DEVICE_GROUP_POLICY_IF, .group = g,
                .read = REVISION_OF(bytes_of(old->policy), {}).bytes,
                .time_ms = r->time_ms);
    }
    rc = request_propose_wait(r, NULL, err);
    buf_clear(&r->command);
    return rc;
}

/* Returns ERR_PRECONDITION if the group no longer has the policy of @old. */
static int change_group(struct request *r, const struct meta_device_group *old,
                        const struct device_change *change, struct err *err)
{
    char *policy = change->patch != NULL
                       ? json_merge(old->policy, change->patch)
                       : mem_strdup(change->own);
    [[gnu::cleanup(buf_free)]] struct buf defaults = {};
    int rc = admin_rollout_policy(r, old, &policy, &defaults, err);

    if (rc == 0) {
        rc = save_group(r, old, policy, &defaults, err);
    }
    if (rc == 0) {
        char *owner = mem_printf("the group %s", old->name);

        ended_compare(change->ended, owner, old->policy, policy);
        free(owner);
    }
    free(policy);
    return rc;
}

static int set_for_group(struct request *r, const char *name,
                         const struct device_change *change, struct err *err)
{
    const struct device_change renewal = {.ended = change->ended};
    int rc = 0;

    for (unsigned i = 0; revision_retry(i, &rc, err); i++) {
        struct meta_device_group group = {.policy = NULL};

        rc = admin_device_group_find(r, name, &group, err);
        if (rc == 0) {
            rc = change_group(r, &group, change, err);
        }
        meta_device_group_free(&group);
    }
    if (rc == 0) {
        rc = spread(r, name, &renewal, err);
    }
    return rc;
}

static int set_for_all(struct request *r, const struct device_change *change,
                       struct err *err)
{
    int rc = device_policy_check_agents(r, NULL, change, err);

    if (rc != 0) {
        return rc;
    }
    return spread(r, NULL, change, err);
}

static int set_for_target(struct request *r, const struct device_change *change,
                          struct err *err)
{
    const char *name = admin_param(r, "name");
    const char *group = admin_param(r, "group");

    if (r->gateway->tls == NULL) {
        return err_set(err, ERR_PRECONDITION,
                       "policies are signed by the cluster's CA: start the "
                       "server with --tls auto");
    }
    if (name != NULL) {
        return set_for_device(r, name, change, err);
    }
    return group != NULL ? set_for_group(r, group, change, err)
                         : set_for_all(r, change, err);
}

/* A null leaves no trace in the merged policy, so its name is tried on the
 * parser by itself. @path has the @depth objects that are open around @object.
 */
static int validate_removals(const struct json_node *object, struct buf *path,
                             size_t depth, struct err *err)
{
    const size_t len = path->len;

    CHECK(depth <= JSON_TREE_DEPTH_MAX); /* that bounds the recursion */
    for (const struct json_node *m = object->first; m != nullptr; m = m->next) {
        path->len = len;
        buf_char(path, '{');
        json_write_quoted(path, m->name);
        buf_char(path, ':');
        if (m->kind == JSON_OBJECT &&
            validate_removals(m, path, depth + 1, err) != 0) {
            return ERR_BAD_INPUT;
        }
        if (m->kind != JSON_NULL) {
            continue;
        }
        buf_str(path, "null");
        for (size_t i = 0; i <= depth; i++) {
            buf_char(path, '}');
        }
        if (edge_policy_validate_name(path->data, path->len, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "policy");
        }
    }
    return 0;
}

static int check_patch(const struct json_node *body, struct err *err)
{
    if (body->count != 1 || body->first->kind != JSON_OBJECT) {
        return err_set(err, ERR_BAD_INPUT,
                       "merge: must be an object, and the only member");
    }
    [[gnu::cleanup(buf_free)]] struct buf path = {};

    return validate_removals(body->first, &path, 0, err);
}

static void warn_of_device(const struct meta_device *d, struct buf *lines)
{
    struct json_tree *settings = json_tree_of(d->settings);
    const struct json_node *root = json_tree_root(settings);
    struct json_tree *document =
        json_tree_of(json_text_or(root, "policy.document", ""));

    pattern_warnings_keep(json_at(json_tree_root(document), "policy"), d->name,
                          root, lines);
    json_tree_free(document);
    json_tree_free(settings);
}

/* Reads the policies now in force, because @given may be a patch. The first
 * device with a warning speaks for the others. */
static void warn_of_keep(struct request *r, const struct json_node *given)
{
    const char *name = admin_param(r, "name");
    const char *group = admin_param(r, "group");
    struct meta_device one = {.policy = NULL};
    struct buf lines = {0};
    struct err why = {{0}};

    if (name == NULL) {
        struct device_walk walk = device_walk(r->store->meta, &why);
        const struct meta_device *d;

        while (lines.len == 0 && (d = device_walk_next(&walk)) != NULL) {
            if (group == NULL || device_setting_is(d, "group", group)) {
                warn_of_device(d, &lines);
            }
        }
        (void)device_walk_close(&walk); /* The change has succeeded. */
    } else if (admin_device_find(r, name, &one, &why) == 0) {
        warn_of_device(&one, &lines);
    }
    if (lines.len == 0) { /* A group may have no members yet. */
        pattern_warnings_keep(given, "", NULL, &lines);
    }
    meta_device_free(&one);
    notices_take_lines(r, &lines);
}

static int validate_for(const struct meta_device *d,
                        const struct json_node *given, struct err *err)
{
    struct json_tree *settings = json_tree_of(d->settings);
    int rc = pattern_warnings_validate(given, json_tree_root(settings), err);

    json_tree_free(settings);
    return rc;
}

/* Validates the prefixes of @given for each device that it is meant for. */
static int validate_prefixes(struct request *r, const struct json_node *given,
                             struct err *err)
{
    const char *name = admin_param(r, "name");
    const char *group = admin_param(r, "group");
    const struct meta_device *d;
    int rc = pattern_warnings_validate(given, nullptr, err);

    if (rc != 0 || (json_at(given, "keep") == nullptr &&
                    json_at(given, "gather") == nullptr)) {
        return rc;
    }
    if (name != nullptr) {
        struct meta_device one = {.policy = nullptr};

        rc = admin_device_find(r, name, &one, err);
        rc = rc != 0 ? rc : validate_for(&one, given, err);
        meta_device_free(&one);
        return rc;
    }
    struct device_walk walk = device_walk(r->store->meta, err);

    while (rc == 0 && (d = device_walk_next(&walk)) != nullptr) {
        if (group == nullptr || device_setting_is(d, "group", group)) {
            rc = validate_for(d, given, err);
        }
    }
    int closed = device_walk_close(&walk);

    return rc != 0 ? rc : closed;
}

/* Refuses the names and prefixes of @given that cannot match. */
static int validate_given(struct request *r, const struct json_node *given,
                          struct err *err)
{
    int rc = redact_names_validate(json_at(given, "redact"), err);

    rc = rc != 0 ? rc : validate_prefixes(r, given, err);
    return rc == ERR_BAD_INPUT ? err_wrap(err, rc, "policy") : rc;
}

/* Sets *@text to the policy that the request's device or group has now. */
static int read_present(struct request *r, char **text, struct err *err)
{
    const char *name = admin_param(r, "name");
    const char *group_name = admin_param(r, "group");
    int rc = 0;

    if (name != nullptr) {
        struct meta_device d = {};

        rc = admin_device_find(r, name, &d, err);
        struct json_tree *settings = json_tree_of(d.settings);

        *text = mem_strdup(
            json_text_or(json_tree_root(settings), "policy.document", ""));
        json_tree_free(settings);
        meta_device_free(&d);
    } else if (group_name != nullptr) {
        struct meta_device_group group = {};

        rc = admin_device_group_find(r, group_name, &group, err);
        *text = rc == 0 ? mem_strdup(group.policy) : nullptr;
        meta_device_group_free(&group);
    }
    return rc;
}

/* Refuses a new "6m", and converts the other units of the request's body. */
static int take_units(struct request *r, struct err *err)
{
    const char *text = (const char *)r->document.data;

    if (policy_units_validate_new(text, nullptr, nullptr) != 0) {
        char *present = nullptr;
        int rc = read_present(r, &present, err);

        if (rc == 0) {
            rc = err_wrap(err, policy_units_validate_new(text, present, err),
                          "policy");
        }
        free(present);
        if (rc != 0) {
            return rc;
        }
    }
    return err_wrap(err, policy_units_shorten(&r->document, err), "policy");
}

/* This comes first, because other refusals tell of the target's devices. */
static int validate_rights(struct request *r, struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};
    [[gnu::cleanup(meta_device_group_free)]] struct meta_device_group g = {};
    const char *name = admin_param(r, "name");
    const char *group = admin_param(r, "group");

    if ((name != nullptr) + (group != nullptr) + admin_boolean(r, "all") != 1) {
        return err_set(err, ERR_BAD_INPUT,
                       "name: give exactly one of name, group and all=true");
    }
    if (device_rights_cover_all(r, nullptr)) {
        return 0;
    }
    if (name != nullptr) {
        return admin_device_find(r, name, &d, err);
    }
    return group != nullptr ? admin_device_group_find(r, group, &g, err)
                            : admin_device_require_all(r, "all: this", err);
}

int admin_device_policy(struct request *r, struct err *err)
{
    struct ended ended = {.fields = NULL};
    struct device_change change = {
        .ended = &ended,
        .dry_run = admin_boolean(r, "dry-run") ? r->json : nullptr};
    const struct json_node *body, *given;
    struct json_tree *tree;
    struct buf lines = {0};
    char *own = NULL;
    int rc = validate_rights(r, err);

    if (rc != 0 || (rc = take_units(r, err)) != 0) {
        return admin_device_error(r, rc, err);
    }
    if (json_tree_read(r->document.data, r->document.len, &tree, err) != 0) {
        return admin_device_error(r, err_wrap(err, ERR_BAD_INPUT, "policy"),
                                  err);
    }
    body = json_tree_root(tree);
    change.patch = json_at(body, "merge");
    given = change.patch != NULL ? change.patch : body;
    if (change.patch != NULL) {
        ended.only_removals = true;
        rc = check_patch(body, err);
    } else {
        change.own = own = mem_strndup(body->raw, body->raw_len);
        rc = device_policy_check((const char *)r->document.data,
                                 r->document.len, err);
    }
    if (rc == 0) {
        rc = validate_given(r, given, err);
    }
    if (rc == 0) {
        redact_names_warn(&lines, json_at(given, "redact"));
        rc = set_for_target(r, &change, err);
    }
    if (rc == 0 && change.dry_run == nullptr &&
        (json_at(given, "keep") != NULL || json_at(given, "gather") != NULL)) {
        warn_of_keep(r, given);
    }
    notices_take_lines(r, &lines);
    ended_finish(&ended, r->json);
    json_tree_free(tree);
    free(own);
    return admin_device_error(r, rc, err);
}
