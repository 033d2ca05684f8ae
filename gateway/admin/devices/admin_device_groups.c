/* Groups of devices: GET, POST and DELETE of /-/devices/groups, and POST of
 * /-/devices/groups/code and /-/devices/move. A group has the defaults for its
 * new devices, a policy (admin_device_policy.c), and at most one code that
 * enrols a limited number of devices.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "crypto/seal/seal_name.h"
#include "crypto/tls/pki.h"
#include "fleet/ended.h"
#include "gateway/access/device_rights.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/admin/devices/enrolment_notices.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_prefix.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/device_update.h"
#include "gateway/edge/fleet_state.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

/* ---- defaults ---- */

static int check_names(const char *prefix, struct err *err)
{
    size_t len = strlen(prefix);

    if (prefix[len - 1] != '/' || !seal_name_formed(prefix, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "prefix: with names, it must be a sealed name that ends "
                       "in '/'");
    }
    return 0;
}

static int check_namesake(struct store *store, const char *name,
                          const struct device_terms *t, struct err *err)
{
    struct meta_device d = {.settings = NULL};
    int rc = meta_device_get(store->meta, name, &d, err);

    if (rc == 0 && device_setting_is(&d, "bucket", t->bucket) &&
        device_setting_is(&d, "prefix", t->prefix)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "prefix: the device of its name could change all objects "
                     "of the group; use another prefix");
    }
    meta_device_free(&d);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int check_terms(struct store *store, const char *name,
                       const struct device_terms *t, struct err *err)
{
    int rc = 0;

    if (t->prefix[0] == '\0') {
        return err_set(
            err, ERR_BAD_INPUT,
            "prefix: a device group needs a prefix. Each device writes "
            "below PREFIX/NAME/ and chooses its own NAME, so without a "
            "prefix it could write to any folder of the bucket");
    }
    if (t->names) {
        rc = check_names(t->prefix, err);
    }
    if (rc == 0) {
        rc = check_namesake(store, name, t, err);
    }
    return rc == 0 ? device_terms_check(store, t, err) : rc;
}

/* A group may keep the place of its @old terms, whoever reaches into that. */
static int validate_place(struct store *store, const char *name,
                          const char *old, const struct device_terms *t,
                          struct err *err)
{
    const struct device_group_place p = {name, t->bucket, t->prefix};
    struct json_tree *tree = json_tree_of(old);
    const bool stays =
        json_is_text(json_tree_root(tree), "bucket", t->bucket) &&
        json_is_text(json_tree_root(tree), "prefix", t->prefix);

    json_tree_free(tree);
    return stays ? 0 : device_prefix_validate_group(store, &p, err);
}

/* Returns @t's prefix as a folder, which the caller frees. A group with the
 * terms @old keeps the prefix that it has, because its devices are below it. */
static char *folder_of(const struct device_terms *t, const char *old)
{
    struct json_tree *tree = json_tree_of(old);
    const bool stays = t->prefix[0] == '\0' || t->names ||
                       text_ends(t->prefix, "/") ||
                       json_is_text(json_tree_root(tree), "prefix", t->prefix);

    json_tree_free(tree);
    return mem_printf("%s%s", t->prefix, stays ? "" : "/");
}

/* Appends the terms that the request gives a group with the terms @old. */
static int read_terms(struct request *r, const char *name, const char *old,
                      struct buf *out, struct err *err)
{
    const struct json_node *patch = admin_member(r, "merge");
    struct json_tree *merged = NULL;
    struct device_terms t;
    int rc = 0;

    device_terms_init(&t);
    for (const struct json_node *m = r->body->first; m != NULL && rc == 0;
         m = m->next) {
        if (m == patch) {
            rc = device_terms_merge(old, patch, &merged, &t, err);
        } else if (strcmp(m->name, "name") == 0) {
            continue;
        } else if (patch != NULL) {
            rc = err_set(err, ERR_BAD_INPUT, ADMIN_MERGE_ALONE);
        } else {
            rc = device_terms_take(&t, m, err);
        }
    }
    char *folder = folder_of(&t, old);

    t.prefix = folder;
    if (rc == 0) {
        rc = check_terms(r->store, name, &t, err);
    }
    if (rc == 0) {
        rc = validate_place(r->store, name, old, &t, err);
    }
    if (rc == 0) {
        device_terms_put(&t, out);
    }
    free(folder);
    json_tree_free(merged);
    return rc;
}

/* @old has the group's defaults, and is NULL for a new group. Returns
 * ERR_PRECONDITION if they have changed meanwhile. */
static int put_terms(struct request *r, const char *name, const char *old,
                     struct err *err)
{
    struct buf before = {0}, after = {0}, defaults = {0};
    int rc;

    device_offers_put(old, "{}", NULL, &before);
    rc = read_terms(r, name, (char *)before.data, &after, err);
    if (rc == 0) {
        device_offers_put((char *)after.data, old, NULL, &defaults);
        rc = admin_device_group_replace(r, name, old, &defaults, err);
    }
    if (rc == 0) {
        struct ended ended = {.only_removals =
                                  admin_member(r, "merge") != NULL};

        ended_compare(&ended, "new devices", (char *)before.data,
                      (char *)after.data);
        ended_finish(&ended, r->json);
    }
    buf_free(&before);
    buf_free(&after);
    buf_free(&defaults);
    return rc;
}

int admin_device_group_put(struct request *r, struct err *err)
{
    const char *name = admin_member_text(r, "name", "");
    int rc = 0;

    if (device_name_check("name", name, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (admin_device_require_all(r, "a change of a group's settings", err) !=
        0) {
        return admin_device_error(r, ERR_DENIED, err);
    }
    for (unsigned i = 0; revision_retry(i, &rc, err); i++) {
        struct meta_device_group old = {.defaults = NULL};

        rc = admin_device_group_find(r, name, &old, err);
        if (rc == ERR_NOT_FOUND && admin_member(r, "merge") == NULL) {
            rc = device_name_check_new(name, err);
        }
        if (rc == 0) {
            rc = put_terms(r, name, old.defaults, err);
        }
        meta_device_group_free(&old);
    }
    return admin_device_error(r, rc, err);
}

/* ---- the code ---- */

/* A limit of 0 replaces the present code by one that nobody can use. */
int admin_device_group_code(struct request *r, struct err *err)
{
    struct meta_device_group group = {.policy = NULL};
    uint8_t hash[DIGEST_MAX];
    struct pki_token code;
    uint64_t uses = admin_number(r, "limit");
    uint64_t expires_ms = admin_number(r, "expires_ms");
    int rc;

    rc = admin_device_group_find(r, admin_param(r, "name"), &group, err);
    if (rc == 0 && uses > 0 && device_group_seals_names(&group) &&
        !admin_boolean(r, "names")) {
        rc = err_set(err, ERR_BAD_INPUT, "names: " DEVICE_GROUP_NEEDS_NAMES);
    }
    rc = rc == 0 ? admin_device_code(r->store, &code, hash, err) : rc;
    if (rc == 0) {
        const struct command_device_group g = {
            .name = bytes_of(group.name),
            .code_hash = hash,
            .expires_ms = r->time_ms + expires_ms,
            .uses = (uint32_t)uses};
        COMMAND(&r->command, DEVICE_GROUP_PUT, .group = g,
                .time_ms = r->time_ms);
        rc = admin_propose(r, group.name);
    }
    if (rc == 0) {
        enrolment_notices(r, group.defaults);
        admin_device_code_json(r->json, group.name, &code,
                               r->time_ms + expires_ms, false);
    }
    mem_wipe(&code, sizeof code);
    meta_device_group_free(&group);
    return admin_device_error(r, rc, err);
}

/* ---- listing and removing ---- */

static void put_group(struct json_writer *w, const struct meta_device_group *g,
                      const struct fleet_group *sums)
{
    json_write_object(w, NULL);
    json_write_text(w, "name", g->name);
    json_write_u64(w, "code_expires_ms", g->code_expires_ms);
    json_write_u64(w, "code_uses", g->code_uses);
    for (int f = 0; f < FLEET_FIGURE_COUNT; f++) {
        json_write_u64(w, fleet_figure_name((enum fleet_figure)f),
                       sums != NULL ? sums->figures[f] : 0);
    }
    /* The offers are left out. */
    device_offers_put(g->defaults, "{}", NULL, json_write_value(w, "defaults"));
    json_write_raw(w, "policy", "%s", *g->policy != '\0' ? g->policy : "{}");
    json_write_end(w);
}

int admin_device_groups(struct request *r, struct err *err)
{
    struct meta_device_group *list = NULL;
    struct fleet_group *sums = NULL;
    size_t count = 0, sum_count = 0;
    int rc = fleet_groups(r->store, r->time_ms, &sums, &sum_count, err);

    rc = rc == 0 ? meta_device_groups(r->store->meta, &list, &count, err) : rc;
    json_write_u64(r->json, "now_ms", r->time_ms);
    json_write_array(r->json, "groups");
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (device_rights_cover(r, nullptr, list[i].name)) {
            put_group(r->json, &list[i],
                      fleet_group_find(sums, sum_count, list[i].name));
        }
        meta_device_group_free(&list[i]);
    }
    free(list);
    fleet_groups_free(sums, sum_count);
    return admin_device_error(r, rc, err);
}

static int check_empty(struct request *r, const char *name, struct err *err)
{
    const struct fleet_group *members;
    struct fleet_group *sums = NULL;
    size_t count = 0;
    int rc = fleet_groups(r->store, r->time_ms, &sums, &count, err);

    members = fleet_group_find(sums, count, name);
    if (members != NULL) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: move or remove the group's devices first (%llu left)",
                     name, (unsigned long long)members->figures[FLEET_DEVICES]);
    }
    fleet_groups_free(sums, count);
    return rc;
}

int admin_device_group_remove(struct request *r, struct err *err)
{
    struct meta_device_group group = {.policy = NULL};
    int rc = admin_device_group_find(r, admin_param(r, "name"), &group, err);

    rc = rc == 0 ? check_empty(r, group.name, err) : rc;
    if (rc == 0) {
        COMMAND(&r->command, DEVICE_GROUP_REMOVE, .name = bytes_of(group.name),
                .time_ms = r->time_ms);
        rc = admin_propose(r, group.name);
    }
    meta_device_group_free(&group);
    return admin_device_error(r, rc, err);
}

/* ---- membership ---- */

static int validate_move(struct request *r, const struct meta_device *d,
                         const char *group, struct err *err)
{
    [[gnu::cleanup(meta_device_group_free)]] struct meta_device_group g = {};
    int rc = device_handover_validate_idle(d, err);

    if (rc != 0) {
        return rc;
    }
    if (*group == '\0') {
        return admin_device_require_all(r, "group: a device without one", err);
    }
    rc = admin_device_group_find(r, group, &g, err);
    return rc != 0 ? rc : device_handover_validate_move(r->store, d, &g, err);
}

static void note_cancelled_code(struct request *r, const struct meta_device *d,
                                const char *group)
{
    if (d->code_expires_ms > r->time_ms && !device_setting_is(d, "group", "") &&
        !device_setting_is(d, "group", group)) {
        notices_add(r,
                    "the enrolment code of %s is cancelled, because the device "
                    "leaves its group; godwit edge enroll prints a new one",
                    d->name);
    }
}

/* Without ?group, or with an empty one, the device leaves its group. */
int admin_device_move(struct request *r, struct err *err)
{
    struct ended ended = {.fields = NULL};
    const struct device_change change = {
        .ended = &ended,
        .group = admin_param_text(r, "group"),
        .dry_run = admin_boolean(r, "dry-run") ? r->json : nullptr};
    struct meta_device d = {.policy = NULL};
    uint64_t version;
    int rc = admin_device_find(r, admin_param(r, "name"), &d, err);

    if (rc == 0) {
        rc = validate_move(r, &d, change.group, err);
    }
    if (rc == 0) {
        rc = device_policy_check_agents(r, &d, &change, err);
    }
    if (rc == 0) {
        rc = device_policy_change(r, d.name, &change, &version, err);
    }
    if (rc == 0) {
        note_cancelled_code(r, &d, change.group);
    }
    if (rc == 0 && change.dry_run == nullptr) {
        rc = device_policy_renew(r, d.name, &ended, err);
    }
    ended_finish(&ended, r->json);
    meta_device_free(&d);
    return admin_device_error(r, rc, err);
}
