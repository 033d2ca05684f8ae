/* stale_redaction.h: finds a device's policy that lacks what its bucket or its
 * group now redacts.
 *
 * Rules that come from another site change no device's policy by themselves,
 * and a server of 0.8.0 signs a device's own policy without its group's lists.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_STALE_REDACTION_H
#define GODWIT_GATEWAY_STALE_REDACTION_H

struct json_node;
struct meta;

/* Returns true if the policy in a device's @settings must be signed again. Call
 * it with each @report: it reads only the local catalogue, and after an error
 * leaves the question to the next one. */
bool stale_redaction_found(struct meta *m, const struct json_node *settings,
                           const struct json_node *report);

#endif
