/* provider_rules.h: finds what two states of an identity provider both allow.
 *
 * A person has the policies of all rules that match
 * (store/identity/provider.h), so a rule that ends can grant as well as
 * withdraw. Each rule therefore keeps the Denies of both states, and what their
 * Allows are known to share. What no whole policy expresses goes into a new
 * managed policy.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_PROVIDER_RULES_H
#define GODWIT_META_PROVIDER_RULES_H

#include "meta/command/command.h"

struct buf;
struct site_items;

/* SQL for a row of the table user: whether it is a provider, and its name. */
#define IS_PROVIDER                                                           \
    "(name GLOB '/provider:directory:*' OR name GLOB '/provider:*' AND name " \
    "NOT GLOB '*:*:*')"
#define PROVIDER_LABEL                                                   \
    "iif(json_valid(CAST(policy AS TEXT)), json_extract(CAST(policy AS " \
    "TEXT), '$.about.name'), NULL)"

/* Where the names in rules are looked up. */
struct rule_policies {
    const struct site_items *then, *now;
    /* Returns the document of the built-in policy @name, or NULL. */
    const char *(*built_in)(const char *name);
};

/* Asks for the managed policy in the row @row. If @record is NULL, it is the
 * later catalogue's. */
typedef void provider_needs_f(void *arg, const char *row, const char *record);

/* As the functions of narrow.h, for the record of a provider. */
void provider_rules_narrow(const struct rule_policies *policies,
                           struct command_bytes then, struct command_bytes now,
                           struct buf *out, provider_needs_f *needs, void *arg);

#endif
