/* Groups of devices: GET, POST and DELETE of /-/devices/groups, and POST of
 * /-/devices/groups/code and /-/devices/move. A group has the defaults for its
 * new devices, a policy (admin_device_policy.c), and at most one code that
 * enrols a limited number of devices.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "crypto/pki.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/admin_devices.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/device_update.h"
#include "gateway/edge/fleet_state.h"
#include "gateway/http/request.h"
#include "meta/command/command_device.h"
#include "meta/read/meta_device.h"
#include "store/store.h"

#define CODE_USES_MAX 1000000 /* more than one catalogue is meant to hold */

/* ---- defaults ---- */

static int read_group(struct store *store, const struct json_node *body,
                      const char **name, struct device_terms *t,
                      struct err *err)
{
    int rc = 0;

    device_terms_init(t);
    for (const struct json_node *m = body->first; m != NULL && rc == 0;
         m = m->next) {
        if (strcmp(m->name, "name") == 0 && m->kind == JSON_STRING) {
            *name = m->text;
        } else {
            rc = device_terms_take(t, m, err);
        }
    }
    if (rc == 0) {
        rc = device_name_check("name", *name, err);
    }
    if (rc == 0 && t->prefix[0] == '\0') {
        rc =
            err_set(err, ERR_BAD_INPUT,
                    "prefix: a device group needs a prefix. Each device writes "
                    "below PREFIX/NAME/ and chooses its own NAME, so without a "
                    "prefix it could write to any folder of the bucket");
    }
    if (rc == 0 && t->names) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "names: a device group cannot use encrypted object names, "
                     "because the server assigns each device its prefix and "
                     "cannot encrypt that prefix");
    }
    return rc == 0 ? device_terms_check(store, t, err) : rc;
}

void admin_device_group_put(struct request *r)
{
    const char *name = "";
    struct json_tree *tree = NULL;
    struct device_terms terms;
    struct buf defaults = {0};
    struct err err = {{0}};

    if (admin_is_ready(r) && admin_device_body(r, &tree) &&
        admin_device_ok(
            r, read_group(r->store, json_tree_root(tree), &name, &terms, &err),
            &err)) {
        device_terms_put(&terms, &defaults);
        if (admin_device_ok(r,
                            admin_device_group_change(
                                r, name, (char *)defaults.data, NULL, &err),
                            &err)) {
            reply_json(r);
            buf_str(&r->reply_body, "{}\n");
        }
    }
    buf_free(&defaults);
    json_tree_free(tree);
}

/* ---- the code ---- */

/* A limit of 0 replaces the present code by one that nobody can use. */
void admin_device_group_code(struct request *r)
{
    struct meta_device_group group = {.policy = NULL};
    uint8_t hash[DIGEST_MAX];
    struct pki_token code;
    uint64_t uses, expires_ms;

    if (admin_is_ready(r) &&
        request_param_u64(r, "limit", 1, 0, CODE_USES_MAX, &uses) &&
        request_param_u64(r, "expires_ms", ADMIN_CODE_EXPIRES_MS, 1,
                          ADMIN_CODE_EXPIRES_MAX_MS, &expires_ms) &&
        admin_device_group_find(r, request_param(r, "name"), &group) &&
        admin_device_code(r, &code, hash)) {
        const struct command_device_group g = {
            .name = bytes_of(group.name),
            .code_hash = hash,
            .expires_ms = r->time_ms + expires_ms,
            .uses = (uint32_t)uses};
        COMMAND(&r->command, DEVICE_GROUP_PUT, .group = g,
                .time_ms = r->time_ms);
        if (admin_propose(r, group.name)) {
            admin_device_reply_code(r, group.name, &code, g.expires_ms, false);
        }
    }
    mem_wipe(&code, sizeof code);
    meta_device_group_free(&group);
}

/* ---- listing and removing ---- */

static void put_group(struct buf *b, const struct meta_device_group *g,
                      const struct fleet_group *sums)
{
    buf_char(b, '{');
    put_json_member(b, "name", g->name, false);
    put_json_u64(b, "code_expires_ms", g->code_expires_ms, false);
    put_json_u64(b, "code_uses", g->code_uses, false);
    for (int f = 0; f < FLEET_FIGURE_COUNT; f++) {
        put_json_u64(b, fleet_figure_name((enum fleet_figure)f),
                     sums != NULL ? sums->figures[f] : 0, false);
    }
    buf_str(b, "\"defaults\":");
    device_offers_put(g->defaults, "{}", NULL, b); /* without the offers */
    buf_printf(b, ",\"policy\":%s}", *g->policy != '\0' ? g->policy : "{}");
}

void admin_device_groups(struct request *r)
{
    struct meta_device_group *list = NULL;
    struct fleet_group *sums = NULL;
    struct buf *b = &r->reply_body;
    size_t count = 0, sum_count = 0;
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = fleet_groups(r->store, r->time_ms, &sums, &sum_count, &err);
    if (rc == 0) {
        rc = meta_device_groups(r->store->meta, &list, &count, &err);
    }
    if (admin_device_ok(r, rc, &err)) {
        reply_json(r);
        buf_printf(b, "{\"now_ms\":%llu,\"groups\":[",
                   (unsigned long long)r->time_ms);
        for (size_t i = 0; i < count; i++) {
            buf_str(b, i > 0 ? "," : "");
            put_group(b, &list[i],
                      fleet_group_find(sums, sum_count, list[i].name));
            meta_device_group_free(&list[i]);
        }
        buf_str(b, "]}\n");
    }
    free(list);
    fleet_groups_free(sums, sum_count);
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

void admin_device_group_remove(struct request *r)
{
    struct meta_device_group group = {.policy = NULL};
    struct err err = {{0}};

    if (admin_is_ready(r) &&
        admin_device_group_find(r, request_param(r, "name"), &group) &&
        admin_device_ok(r, check_empty(r, group.name, &err), &err)) {
        COMMAND(&r->command, DEVICE_GROUP_REMOVE, .name = bytes_of(group.name),
                .time_ms = r->time_ms);
        admin_device_propose(r, group.name);
    }
    meta_device_group_free(&group);
}

/* ---- membership ---- */

/* Without ?group, or with an empty one, the device leaves its group. */
void admin_device_move(struct request *r)
{
    const char *to = request_param(r, "group");
    const struct device_change change = {.group = to != NULL ? to : ""};
    struct meta_device_group group = {.policy = NULL};
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};
    uint64_t version;

    if (admin_is_ready(r) &&
        admin_device_find(r, request_param(r, "name"), &d) &&
        (*change.group == '\0' || admin_device_group_find(r, to, &group)) &&
        admin_device_ok(
            r, device_policy_change(r, d.name, &change, &version, &err),
            &err) &&
        admin_device_ok(r, device_policy_renew(r, d.name, &err), &err)) {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
    meta_device_group_free(&group);
    meta_device_free(&d);
}
