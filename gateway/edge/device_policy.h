/* device_policy.h: composes and signs the policies of devices.
 *
 * A device follows its own policy, or its group's if its own is empty. In any
 * case it also redacts what its group and its bucket (policy/store_policy.h)
 * do. These make the document (fleet/edge_policy.h) that the cluster's CA
 * signs. It is kept in the device's settings as
 *
 *     "policy":{"version":N,"document":"...","signature":"<base64>"}
 *
 * with "inherited":true if it is the group's, and "keeps":true if it has keep
 * rules. Fields that were merged into the policy of a device without its own
 * are kept beside it as "overrides", so that the device goes on following its
 * group in all others. During a rollout, the group's policy is the newest or
 * the earlier one (fleet/rollout.h).
 *
 * Every change makes the next
 * version, and none overwrites another that was made at the same time. In a
 * restored catalogue, versions follow the clock, so that none is given out
 * twice, and "era" (meta_era.h) shows that a policy was made since.
 *
 * The functions return ERR_LIMIT if the settings would become too long, and
 * ERR_UNAVAILABLE if this server cannot reach the CA. Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_POLICY_H
#define GODWIT_GATEWAY_DEVICE_POLICY_H

#include <stddef.h>
#include <stdint.h>

struct device_row;
struct ended;
struct err;
struct json_node;
struct json_writer;
struct meta_device;
struct request;

/* A NULL field keeps the present value. */
struct device_change {
    const char *own; /* the device's own policy; edge_policy_read takes it */
    const struct json_node *patch; /* instead of @own: base/json/json_merge.h */
    const char *group;             /* "" for none */
    const struct json_node *report; /* that has come, but is not stored yet */
    const struct device_row *row;   /* see device_policy_replace */
    struct ended *ended; /* learns what the change ends; may be NULL */
    /* If set, device_policy_change stores nothing, and writes the member
     * "policy" here, with what the device would follow. */
    struct json_writer *dry_run;
};

/* Checks a policy as edge_policy_read does, but always with ERR_BAD_INPUT. */
int device_policy_check(const char *policy, size_t len, struct err *err);

/* Call these before a change. They return ERR_BAD_INPUT, and name the devices,
 * if it would give a field to agents that are known to be too old for it
 * (fleet/agent_needs.h). The first is for @change to @d, or to all devices if
 * that is NULL. The second is for a new @policy of @group. */
int device_policy_check_agents(struct request *r, const struct meta_device *d,
                               const struct device_change *change,
                               struct err *err);
int device_policy_check_members(struct request *r, const char *group,
                                const char *policy, struct err *err);

/* Changes one device. *@version is 0 if its policy stays the same. */
int device_policy_change(struct request *r, const char *device,
                         const struct device_change *change, uint64_t *version,
                         struct err *err);
/* Replaces @d by @row, together with a new version of the policy that follows
 * from @row. Returns ERR_PRECONDITION if @d has changed since it was read. */
[[nodiscard]] int device_policy_replace(struct request *r,
                                        const struct meta_device *d,
                                        const struct device_row *row,
                                        struct ended *ended, struct err *err);
/* Brings the policy of @device up to date with its group and its bucket. */
int device_policy_renew(struct request *r, const char *device,
                        struct ended *ended, struct err *err);

/* Call before @report replaces the one in @d. If the device was waiting for its
 * policy, but turns out to have another that it will not give up for it, this
 * signs the policy with a higher version. A policy from before a restore is
 * left alone, because the device's may be the later one. It also renews a
 * policy that lacks what its bucket or its group now redacts. */
int device_policy_insist(struct request *r, const struct meta_device *d,
                         const struct json_node *report, struct err *err);

/* The following change many devices, and may fail after some. Repeating the
 * call completes the change. If a device's own settings do not fit the change,
 * all other devices get it, and the error names the first such device. */

/* Brings the devices that deliver into @bucket up to date. */
int device_policy_renew_all(struct request *r, const char *bucket,
                            struct err *err);
/* Applies @change to the devices of @group, or to all if that is NULL.
 * Writes {"name":NAME,"version":N} into the open array
 * of @changed for each that got a new version. */
int device_policy_spread(struct request *r, const char *group,
                         const struct device_change *change,
                         struct json_writer *changed, struct err *err);

#endif
