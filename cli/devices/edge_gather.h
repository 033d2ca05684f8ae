/* edge_gather.h: the option --gather of `godwit edge enroll`.
 *
 * Threads: the main one.
 */
#ifndef GODWIT_CLI_EDGE_GATHER_H
#define GODWIT_CLI_EDGE_GATHER_H

struct edge_options;
struct err;

/* Returns ERR_BAD_INPUT if the option is invalid. It asks no server, so a
 * mistake changes nothing. */
int edge_gather_check(const struct edge_options *o, struct err *err);
/* Adds the rules to the policy of @device, or of --group if @device is NULL.
 * The policy keeps its other rules and settings. */
int edge_gather_apply(const struct edge_options *o, const char *device,
                      struct err *err);

#endif
