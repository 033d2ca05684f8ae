/* POST /-/devices/policy: the body (fleet/edge_policy.h) becomes the policy of
 * one device (?name), of a group (?group) or of every device (?all). See
 * gateway/edge/device_policy.h.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "fleet/edge_policy.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/admin_devices.h"
#include "gateway/edge/device_policy.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "meta/command/command_device.h"
#include "meta/read/meta_device.h"

static void set_for_device(struct request *r, const char *name,
                           const char *policy)
{
    const struct device_change change = {.own = policy};
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};
    uint64_t version;

    if (admin_device_find(r, name, &d) &&
        admin_device_ok(
            r, device_policy_change(r, name, &change, &version, &err), &err)) {
        reply_json(r);
        buf_char(&r->reply_body, '{');
        put_json_u64(&r->reply_body, "version", version, true);
        buf_str(&r->reply_body, "}\n");
    }
    meta_device_free(&d);
}

static void spread(struct request *r, const char *group, const char *own)
{
    struct buf changed = {0};
    struct err err = {{0}};
    int rc = device_policy_spread(r, group, own, &changed, &err);

    if (rc != 0) {
        err_wrap(&err, rc,
                 "not all devices got the policy; repeat the command");
    }
    if (admin_device_ok(r, rc, &err)) {
        reply_json(r);
        buf_printf(&r->reply_body, "{\"devices\":[%s]}\n",
                   changed.len > 0 ? (const char *)changed.data : "");
    }
    buf_free(&changed);
}

static void set_for_group(struct request *r, const char *name,
                          const char *policy)
{
    const struct command_device_group g = {.name = bytes_of(name),
                                           .policy = bytes_of(policy)};
    struct meta_device_group group = {.policy = NULL};

    if (admin_device_group_find(r, name, &group)) {
        COMMAND(&r->command, DEVICE_GROUP_PUT, .group = g,
                .time_ms = r->time_ms);
        if (admin_propose(r, name)) {
            spread(r, name, NULL);
        }
    }
    meta_device_group_free(&group);
}

/* Returns the policy without the blanks around it, or NULL if an error reply
 * was already sent. The caller frees it. */
static char *read_policy(struct request *r)
{
    const char *body = (const char *)r->document.data, *first, *last;
    struct edge_policy policy;
    struct err err = {{0}};

    if (edge_policy_read(body, r->document.len, &policy, &err) != 0) {
        reply_error(r, S3_InvalidArgument, "policy: %s", err.text);
        return NULL;
    }
    edge_policy_free(&policy);
    first = memchr(body, '{', r->document.len);
    last = memrchr(body, '}', r->document.len);
    return mem_strndup(first, (size_t)(last - first) + 1);
}

void admin_device_policy(struct request *r)
{
    const char *name = request_param(r, "name");
    const char *group = request_param(r, "group");
    const char *all = request_param(r, "all");
    char *policy = admin_is_ready(r) ? read_policy(r) : NULL;

    if (policy == NULL) {
        return;
    }
    if ((name != NULL) + (group != NULL) + (all != NULL) != 1 ||
        (all != NULL && strcmp(all, "true") != 0)) {
        reply_error(r, S3_InvalidArgument,
                    "name: give exactly one of name, group and all=true");
    } else if (r->gateway->tls == NULL) {
        reply_error(r, S3_PreconditionFailed,
                    "policies are signed by the cluster's CA: start the "
                    "server with --tls auto");
    } else if (name != NULL) {
        set_for_device(r, name, policy);
    } else if (group != NULL) {
        set_for_group(r, group, policy);
    } else {
        spread(r, NULL, policy);
    }
    free(policy);
}
