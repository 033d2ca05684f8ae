/* admin_rollouts.h: what a request's ?share and ?tolerate do to a rollout
 * (fleet/rollout.h).
 *
 * Both functions return ERR_BAD_INPUT with the reason for a step that would
 * carry an offer further than the operator means.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ADMIN_ROLLOUTS_H
#define GODWIT_GATEWAY_ADMIN_ROLLOUTS_H

struct buf;
struct err;
struct meta_device_group;
struct request;

/* Adds the record for the parcel or update @name to a group's new @defaults,
 * which were @before. While the cluster has an older server, it adds none, and
 * refuses a ?tolerate that asks for a halt. */
[[nodiscard]] int admin_rollout_step(struct request *r, const char *before,
                                     const char *name, struct buf *defaults,
                                     struct err *err);
/* For a request that gives @g the *@policy. Fills the empty @defaults if they
 * must change with it. A share of 0 replaces *@policy by the earlier one. */
[[nodiscard]] int admin_rollout_policy(struct request *r,
                                       const struct meta_device_group *g,
                                       char **policy, struct buf *defaults,
                                       struct err *err);

#endif
