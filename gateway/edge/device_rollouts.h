/* device_rollouts.h: what a device's report does in the rollouts of its group
 * (fleet/rollout.h).
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_ROLLOUTS_H
#define GODWIT_GATEWAY_DEVICE_ROLLOUTS_H

struct habit;
struct json_node;
struct meta_device;
struct request;

/* Call before @report replaces the one in @d. Gives the device a policy that is
 * being rolled out to it, and notes in its new @habit of which offers the
 * answer will tell. Returns true if the report newly counts against one of
 * them. */
[[nodiscard]] bool device_rollouts_report(struct request *r,
                                          const struct meta_device *d,
                                          const struct json_node *report,
                                          struct habit *habit);

#endif
