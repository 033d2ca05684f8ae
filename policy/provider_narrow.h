/* provider_narrow.h: finds what two states of an identity provider both allow.
 *
 * A person has the policies of all rules that match (provider_record.h), so a
 * rule that ends can grant as well as withdraw. Each rule therefore keeps the
 * Denies of both states, and what their Allows are known to share. What no
 * whole policy expresses goes into a new managed policy.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_PROVIDER_NARROW_H
#define GODWIT_POLICY_PROVIDER_NARROW_H

#include "policy/holder.h"
#include "policy/narrow.h"

/* Where the names in rules are looked up. */
struct rule_policies {
    struct holder_state then, now;
    /* Returns the document of the built-in policy @name, or NULL. */
    const char *(*built_in)(const char *name);
};

/* Asks for the managed policy in the row @row. If @record is NULL, it is the
 * later state's. */
typedef void provider_needs_f(void *arg, const char *row, const char *record);

/* Like a narrow_f, for the record of a provider. Call it for two equal records
 * too, because a name in a rule may have come to mean another policy. */
void provider_narrow(const struct rule_policies *policies,
                     const struct narrow_values *v, struct buf *out,
                     provider_needs_f *needs, void *arg);

#endif
