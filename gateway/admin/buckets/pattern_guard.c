#include "gateway/admin/buckets/pattern_guard.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "fleet/agent_needs.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/devices/meta_kept_erasures.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/remotes/sites/site_patterns.h"
#include "store/store.h"

struct use {
    struct store *store;
    const char *bucket;
    struct key_scope keys;
    bool reaches_devices;
};

/* ---- earlier agents ---- */

struct agent_search {
    const struct meta_erase *selection;
    char lagging[META_DEVICE_MAX + 1];
};

/* A report that names no agent was stored by an earlier release. */
static void see_keeper(void *arg, const struct meta_keeper *k)
{
    struct agent_search *s = arg;

    if (s->lagging[0] != '\0' || k->revoked || k->report == nullptr ||
        device_erasures_selector(s->selection, k->prefix).kind !=
            KEEP_BY_PATTERN) {
        return;
    }
    const struct agent_release agent = agent_release_reported(k->report);

    if (agent.name[0] == '\0' ||
        release_is_newer(KEEP_PATTERNS_RELEASE, agent.name)) {
        snprintf(s->lagging, sizeof s->lagging, "%s", k->name);
    }
}

static int validate_agents(const struct use *u, struct err *err)
{
    const struct meta_erase selection = {.bucket = (char *)u->bucket,
                                         .selector = META_ERASE_PATTERN,
                                         .key = (char *)u->keys.text,
                                         .value = ""};
    struct agent_search s = {.selection = &selection};
    int rc = meta_keepers_each(u->store->meta, &selection, see_keeper, &s, err);

    if (rc != 0 || s.lagging[0] == '\0') {
        return rc;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "the device %s keeps recordings, and a * within its own "
                   "folder needs agent " KEEP_PATTERNS_RELEASE
                   " or newer; update it first, or name that folder",
                   s.lagging);
}

/* ---- sealed names ---- */

struct writers {
    bool seal; /* some of them seal their names */
    bool may_match;
};

/* @terms are a device's settings, or a group's defaults. */
static void see_writer(const struct use *u, const char *terms,
                       struct writers *w)
{
    struct json_tree *tree = json_tree_of(terms);
    const struct json_node *root = json_tree_root(tree);
    const char *prefix = json_text_or(root, "prefix", "");

    if (json_is_text(root, "bucket", u->bucket)) {
        bool seals = json_is_true(root, "names");

        w->seal |= seals;
        w->may_match |= seals ? key_scope_has(u->keys, prefix)
                              : key_scope_overlaps(u->keys, key_prefix(prefix));
    }
    json_tree_free(tree);
}

static int find_writers(const struct use *u, struct writers *w, struct err *err)
{
    struct meta_device_group *groups = nullptr;
    size_t count = 0;
    int rc = meta_device_groups(u->store->meta, &groups, &count, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count; i++) {
        see_writer(u, groups[i].defaults, w);
        meta_device_group_free(&groups[i]);
    }
    free(groups);
    struct device_walk walk = device_walk(u->store->meta, err);
    const struct meta_device *d;

    while ((d = device_walk_next(&walk)) != nullptr) {
        see_writer(u, d->settings, w);
    }
    return device_walk_close(&walk);
}

/* No server can tell which folder a sealed name stands for. So a pattern is
 * taken to be meant for sealed names if it has nothing else to match. */
static int validate_names(const struct use *u, bool is_hidden_by_rule,
                          struct err *err)
{
    struct writers w = {.seal = is_hidden_by_rule};
    bool has_keys = false;
    int rc = is_hidden_by_rule ? 0 : find_writers(u, &w, err);

    if (rc != 0 || !w.seal || w.may_match) {
        return rc;
    }
    rc = meta_scope_has_versions(u->store->meta, u->bucket, u->keys, &has_keys,
                                 err);
    if (rc != 0 || has_keys) {
        return rc;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "would match no key: %s, and no pattern can name a sealed "
                   "folder; if it is meant for plain names, store one of those "
                   "first",
                   is_hidden_by_rule ? "names are sealed there"
                                     : "the bucket's devices seal their names");
}

void pattern_guard_notice(struct request *r, const char *bucket)
{
    const struct use u = {r->store, bucket, key_prefix(""), false};
    struct writers w = {};
    struct err err = {};

    if (find_writers(&u, &w, &err) != 0) {
        notices_add(r, "could not check for devices with sealed names: %s",
                    err.text);
    } else if (w.seal) {
        notices_add(r,
                    "some devices of this bucket seal their names, and no "
                    "pattern can name their folders");
    }
}

/* ---- rules and erasures ---- */

static int validate(const struct use *u, bool is_hidden_by_rule,
                    struct err *err)
{
    CHECK(u->keys.is_pattern);
    if (meta_format(u->store->meta) < STORE_PATTERNS_FORMAT) {
        return err_set(err, ERR_BAD_INPUT,
                       "upgrade all servers of the cluster first");
    }
    int rc = validate_names(u, is_hidden_by_rule, err);

    return rc == 0 && u->reaches_devices ? validate_agents(u, err) : rc;
}

static bool is_in_use(const struct store_policy *present, const struct use *u)
{
    for (size_t i = 0; present != nullptr && i < present->count; i++) {
        const struct store_rule *rule = &present->rules[i];

        if (key_scope_equals(rule->keys, u->keys) &&
            (!u->reaches_devices || device_erasures_sends(rule))) {
            return true;
        }
    }
    return false;
}

/* What the policy's own rules hide is a slip (policy/policy_slips.h). */
static int validate_rule(const struct use *u, bool asks_sites, struct err *err)
{
    int rc = validate(u, false, err);

    if (rc == 0 && asks_sites) {
        rc = site_patterns_validate_group(u->store, err);
    }
    return rc == ERR_PRECONDITION ? ERR_BAD_INPUT : rc;
}

int pattern_guard_rules(struct store *store, const struct buf *stored,
                        const struct store_policy *present, struct err *err)
{
    struct store_policy *policy = nullptr;
    bool asks_sites = !store_policy_has_patterns(present);
    int rc = store_policy_read(stored->data, stored->len, &policy, err);

    for (size_t i = 0; rc == 0 && i < policy->count; i++) {
        const struct store_rule *rule = &policy->rules[i];
        const struct use u = {store, policy->bucket, rule->keys,
                              device_erasures_sends(rule)};

        if (rule->keys.is_pattern && !is_in_use(present, &u)) {
            rc = err_wrap(err, validate_rule(&u, asks_sites, err),
                          "rules[%zu].pattern", i);
            asks_sites = false;
        }
    }
    store_policy_free(policy);
    return rc;
}

int pattern_guard_erasure(struct store *store, const char *bucket,
                          const char *pattern, struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket b = {};
    const struct use u = {store, bucket, key_pattern(pattern), true};

    if (key_pattern_validate(pattern, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "pattern");
    }
    int rc = meta_bucket_get(store->meta, bucket, &b, err);

    if (rc != 0) {
        return rc;
    }
    struct store_policy *policy = policy_of_bucket(&b);
    bool is_hidden = store_policy_hides(policy, pattern);

    store_policy_free(policy);
    return err_wrap(err, validate(&u, is_hidden, err), "pattern");
}
