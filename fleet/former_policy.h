/* former_policy.h: the policy that a device had before it enrolled anew.
 *
 * The old store may be lost, so the device itself tells the new one what it has
 * redacted and kept. All texts are JSON objects, which the caller frees.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_FORMER_POLICY_H
#define GODWIT_FLEET_FORMER_POLICY_H

#include <stdbool.h>

struct json_node;

/* The member of a request to enrol (docs/internals/WIRE.md). */
#define FORMER_POLICY "former_policy"

/* Returns the policy in a signed @document (edge_policy.h), with what the
 * bucket and the group redact as a part of its own "redact". @document may be
 * "". */
char *former_policy_in_force(const char *document);

/* Returns the patch by which the policy in @document redacts all that @former
 * does, or NULL if it does so already. With @keeps, the patch also has the keep
 * rules of @former. */
char *former_policy_patch(const struct json_node *former, const char *document,
                          bool keeps);

/* Returns the member "redact" of a document: what the @bucket redacts, and what
 * the policy of the @group does beyond the device's @policy. @bucket and the
 * result are "" if there is nothing. */
char *former_policy_added(const char *bucket, const char *group,
                          const char *policy);

/* Returns the device's @policy without "unreadable":"seal" if that would let
 * out members that the policy of its @group holds back; or else NULL. */
char *former_policy_tightened(const char *group, const char *policy);

#endif
