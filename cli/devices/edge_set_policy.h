/* edge_set_policy.h: the changes that `godwit edge policy` makes.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_SET_POLICY_H
#define GODWIT_CLI_EDGE_SET_POLICY_H

struct edge_options;
struct err;

/* Applies --merge, or sets the policy of --set or an empty one, for @device; if
 * that is NULL, for --group or for all devices. If it @is_step, only the share
 * changes. */
[[nodiscard]] int edge_set_policy(const struct edge_options *o,
                                  const char *device, bool is_step,
                                  struct err *err);
/* Returns ERR_NOT_FOUND, and says that the store has no device. */
int edge_no_devices(struct err *err);

#endif
