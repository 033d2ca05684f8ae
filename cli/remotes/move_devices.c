/* Copies the policies of an old Godwit's devices and groups (move_godwit.h).
 *
 * A device with a policy of its own is created here with a code that nobody
 * learns, and keeps the policy when it is enrolled. A policy that a device or
 * group already has here is never replaced. */
#include <stdio.h>
#include <stdlib.h>

#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/frame/result.h"
#include "cli/remotes/move_godwit.h"
#include "gateway/edge/device_terms.h"
#include "store/remotes/moves/move_digest.h"

/* The work on one bucket. */
struct fleet {
    struct old_godwit *old;
    const struct move_bucket *b;
    bool copies;
    unsigned long long lacking, copied; /* policies */
};

/* A device or a group of the old store. */
struct holder {
    const char *noun, *path; /* "device", and where one is created */
    const char *parameter;   /* that names it for /-/devices/policy */
    const char *name, *group;
    const struct json_node *terms;
    bool exists;                    /* here */
    struct buf policy, policy_here; /* each is empty if there is none */
};

static void take_policy(const struct json_node *policy, struct buf *out)
{
    if (policy != NULL && policy->count > 0) {
        buf_append(out, policy->raw, policy->raw_len);
    }
}

/* Appends what @device does not inherit, as the body that would set it. */
static void take_own_policy(const struct json_node *device, struct buf *out)
{
    const struct json_node *stored = json_at(device, "settings.policy");
    const struct json_node *overrides = json_at(stored, "overrides");

    if (overrides != NULL) {
        buf_printf(out, "{\"merge\":%.*s}", (int)overrides->raw_len,
                   overrides->raw);
    } else if (!json_is_true(stored, "inherited")) {
        struct json_tree *document =
            json_tree_of(json_text_or(stored, "document", NULL));
        take_policy(json_at(json_tree_root(document), "policy"), out);
        json_tree_free(document);
    }
}

static int create(const struct move_bucket *b, const struct holder *h,
                  struct err *err)
{
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    int rc;

    cli_write_texts(&w, STRINGS("name", h->name, "group", h->group));
    result_members(&w, h->terms, "parcels");
    json_write_finish(&w);
    rc = answer_post(b->client, h->path, NULL, &body, NULL, err);
    buf_free(&body);
    return rc;
}

static uint64_t digest_of_policy(const struct buf *policy)
{
    return move_digest_compact((const char *)policy->data, policy->len);
}

static void bring(struct fleet *f, const struct holder *h)
{
    struct err err = {{0}};
    int rc;

    if (h->policy_here.len > 0) {
        if (h->policy.len > 0 &&
            digest_of_policy(&h->policy) != digest_of_policy(&h->policy_here)) {
            move_leave_out(f->b,
                           MOVE_OF_GODWIT
                           "policy of the %s %s: it has another one here",
                           h->noun, h->name);
        }
        return;
    }
    if (!f->copies) {
        f->lacking += h->policy.len > 0;
        return;
    }
    rc = h->exists ? 0 : create(f->b, h, &err);
    if (rc == 0 && h->policy.len > 0) {
        rc =
            answer_post(f->b->client, "/-/devices/policy",
                        STRINGS(h->parameter, h->name), &h->policy, NULL, &err);
        f->copied += rc == 0;
    }
    if (rc != 0) {
        move_leave_out(f->b, MOVE_OF_GODWIT "policy of the %s %s: %s", h->noun,
                       h->name, err.text);
        f->old->has_failed = true;
    }
}

static void name_clash(const struct fleet *f, const struct holder *h)
{
    move_leave_out(
        f->b,
        MOVE_OF_GODWIT
        "policy of the %s %s: here that name belongs to another bucket's",
        h->noun, h->name);
}

static bool is_of_bucket(const struct fleet *f, const struct json_node *device)
{
    return json_is_text(device, "settings.bucket", f->b->name);
}

static bool has_member(const struct fleet *f, const char *group)
{
    JSON_EACH (device, f->old->devices.items.root, "") {
        if (is_of_bucket(f, device) &&
            json_is_text(device, "settings.group", group)) {
            return true;
        }
    }
    return false;
}

static int bring_group(struct fleet *f, const struct json_node *group,
                       struct err *err)
{
    const struct list_query q = {&pager_groups, .is_here = true};
    struct holder h = {"group", "/-/devices/groups", "group",
                       .name = json_text_or(group, "name", ""),
                       .terms = json_at(group, "defaults")};
    const struct json_node *here;
    int rc;

    if (!json_is_text(h.terms, "bucket", f->b->name) &&
        !has_member(f, h.name)) {
        return 0;
    }
    rc = move_godwit_list(f->b, q, &f->old->groups_here, err);
    if (rc != 0) {
        return rc;
    }
    here = answer_find(f->old->groups_here.items.root, "", "name", h.name);
    if (here != NULL && !json_is_text(here, "defaults.bucket",
                                      json_text_or(h.terms, "bucket", ""))) {
        name_clash(f, &h);
        return 0;
    }
    h.exists = here != NULL;
    take_policy(json_at(group, "policy"), &h.policy);
    take_policy(json_at(here, "policy"), &h.policy_here);
    bring(f, &h);
    buf_free(&h.policy);
    buf_free(&h.policy_here);
    return 0;
}

static void bring_with_terms(struct fleet *f, const struct json_node *device,
                             struct holder h)
{
    const struct json_node *node = answer_at(device, "settings");
    char *settings = mem_strndup(node->raw, node->raw_len);
    char *terms = device_terms_of(json_text_or(device, "policy", ""), settings);
    struct json_tree *tree = json_tree_of(terms);

    h.terms = json_tree_root(tree);
    if (!json_is_text(node, "group", "")) {
        h.group = json_text_or(node, "group", NULL);
    }
    bring(f, &h);
    json_tree_free(tree);
    free(terms);
    free(settings);
}

static int bring_device(struct fleet *f, const struct json_node *device,
                        struct err *err)
{
    struct holder h = {"device", "/-/devices", "name",
                       .name = json_text_or(device, "name", "")};
    struct answer a = {0};
    const struct json_node *here;
    int rc;

    take_own_policy(device, &h.policy);
    if (h.policy.len == 0) {
        return 0;
    }
    rc = answer_ask(f->b->client, "GET", "/-/devices", STRINGS("name", h.name),
                    &a, err);
    here = json_first(a.root, "devices");
    h.exists = rc == 0;
    take_own_policy(here, &h.policy_here);
    if (h.exists && !is_of_bucket(f, here)) {
        name_clash(f, &h);
    } else if (h.exists || rc == ERR_NOT_FOUND) {
        bring_with_terms(f, device, h);
        rc = 0;
    }
    answer_free(&a);
    buf_free(&h.policy);
    buf_free(&h.policy_here);
    return rc;
}

static bool follows_a_policy(const struct json_node *device)
{
    return json_at(device, "settings.policy") != NULL &&
           !json_is_text(device, "state", "revoked");
}

int move_devices_bring(struct old_godwit *old, const struct move_bucket *b,
                       bool copies, struct err *err)
{
    const struct list_query devices = {&pager_devices,
                                       .keeps = follows_a_policy};
    const struct list_query groups = {.list = &pager_groups};
    struct fleet f = {old, b, .copies = copies};
    int rc = move_godwit_list(b, devices, &old->devices, err);

    if (rc == 0) {
        rc = move_godwit_list(b, groups, &old->groups, err);
    }
    JSON_EACH (group, old->groups.items.root, "") {
        if (rc == 0) {
            rc = bring_group(&f, group, err);
        }
    }
    JSON_EACH (device, old->devices.items.root, "") {
        if (rc == 0 && is_of_bucket(&f, device)) {
            rc = bring_device(&f, device, err);
        }
    }
    if (f.lacking > 0) {
        move_leave_out(
            b, MOVE_OF_GODWIT "policies of devices and groups (%llu): %s",
            f.lacking, MOVE_RULES_ADVICE);
    }
    if (f.copied > 0) {
        printf(
            "%s: the policies of its devices and groups were copied (%llu)\n",
            b->name, f.copied);
    }
    return rc;
}
