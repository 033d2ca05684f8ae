/* former_redaction.h: lets a device go on redacting when it comes from another
 * site of the group, or from a store that was migrated with its rules.
 *
 * Nothing proves what the device says. But it can only add to what it redacts
 * and keeps, and so withhold its own data.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_FORMER_REDACTION_H
#define GODWIT_GATEWAY_FORMER_REDACTION_H

struct err;
struct json_node;
struct meta_device;
struct request;

/* Adds to the policy of @d, which has just enrolled, what it has redacted under
 * @former (fleet/former_policy.h), and then reads @d again. @former may be
 * NULL. A redaction that does not fit into the policy is left out, and the
 * agent names it. */
int former_redaction_keep(struct request *r, struct meta_device *d,
                          const struct json_node *former, struct err *err);

#endif
