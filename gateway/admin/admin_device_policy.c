/* POST /-/devices/policy: the body (fleet/edge_policy.h) becomes the policy of
 * one device (?name), of a group (?group) or of every device (?all). See
 * gateway/edge/device_policy.h.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "fleet/edge_policy.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/admin_devices.h"
#include "gateway/edge/device_policy.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"

static int set_for_device(struct request *r, const char *name,
                          const char *policy, struct err *err)
{
    const struct device_change change = {.own = policy};
    struct meta_device d = {.policy = NULL};
    uint64_t version = 0;
    int rc = admin_device_find(r, name, &d, err);

    rc = rc == 0 ? device_policy_change(r, name, &change, &version, err) : rc;
    json_write_u64(r->json, "version", version);
    meta_device_free(&d);
    return rc;
}

static int spread(struct request *r, const char *group, const char *own,
                  struct err *err)
{
    int rc;

    json_write_array(r->json, "devices");
    rc = device_policy_spread(r, group, own, r->json, err);
    return rc == 0
               ? 0
               : err_wrap(err, rc,
                          "not all devices got the policy; repeat the command");
}

static int set_for_group(struct request *r, const char *name,
                         const char *policy, struct err *err)
{
    const struct command_device_group g = {.name = bytes_of(name),
                                           .policy = bytes_of(policy)};
    struct meta_device_group group = {.policy = NULL};
    int rc = admin_device_group_find(r, name, &group, err);

    if (rc == 0) {
        COMMAND(&r->command, DEVICE_GROUP_PUT, .group = g,
                .time_ms = r->time_ms);
        rc = admin_propose(r, name);
    }
    meta_device_group_free(&group);
    return rc == 0 ? spread(r, name, NULL, err) : rc;
}

/* Returns the policy without the blanks around it, or NULL if it is invalid.
 * The caller frees it. */
static char *read_policy(struct request *r, struct err *err)
{
    const char *body = (const char *)r->document.data, *first, *last;
    struct edge_policy policy;

    if (edge_policy_read(body, r->document.len, &policy, err) != 0) {
        return NULL;
    }
    edge_policy_free(&policy);
    first = memchr(body, '{', r->document.len);
    last = memrchr(body, '}', r->document.len);
    return mem_strndup(first, (size_t)(last - first) + 1);
}

int admin_device_policy(struct request *r, struct err *err)
{
    const char *name = request_param(r, "name");
    const char *group = request_param(r, "group");
    const char *all = request_param(r, "all");
    char *policy = read_policy(r, err);
    int rc;

    if (policy == NULL) {
        rc = err_wrap(err, ERR_BAD_INPUT, "policy");
    } else if ((name != NULL) + (group != NULL) + (all != NULL) != 1 ||
               (all != NULL && strcmp(all, "true") != 0)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "name: give exactly one of name, group and all=true");
    } else if (r->gateway->tls == NULL) {
        rc = err_set(err, ERR_PRECONDITION,
                     "policies are signed by the cluster's CA: start the "
                     "server with --tls auto");
    } else if (name != NULL) {
        rc = set_for_device(r, name, policy, err);
    } else if (group != NULL) {
        rc = set_for_group(r, group, policy, err);
    } else {
        rc = spread(r, NULL, policy, err);
    }
    free(policy);
    return admin_device_error(r, rc, err);
}
