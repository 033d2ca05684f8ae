/* edge_rollouts.h: `godwit edge rollouts`, and what the commands that take a
 * step of a rollout share.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_ROLLOUTS_H
#define GODWIT_CLI_EDGE_ROLLOUTS_H

struct edge_options;
struct err;

/* Shows the progress of the policy, the parcel and the updates of --group. */
[[nodiscard]] int edge_rollouts(const struct edge_options *o, struct err *err);
/* Validates --share and --tolerate. */
[[nodiscard]] int edge_rollout_validate(const struct edge_options *o,
                                        struct err *err);
/* Fails, and names the @option, unless all servers know rollouts and sources.
 * One of 0.8.0 would pass over --tolerate, give a policy to every device
 * despite --share, and take sources for a file that any agent obeys. */
[[nodiscard]] int edge_rollout_validate_servers(const struct edge_options *o,
                                                const char *option,
                                                struct err *err);

#endif
