/* rights.h: asks policy/holder.h about the users and groups of a catalogue.
 *
 * Users and groups are items (meta/tables/replication/meta_site.h). @all is the
 * list that has the item, or the later one of two.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_RIGHTS_H
#define GODWIT_META_RIGHTS_H

#include "meta/tables/replication/command_site.h"
#include "policy/holder.h"

/* The result borrows @all. */
struct holder_state rights_state(const struct site_items *all);
/* Appends to @out the managed policies that are attached to @holder. */
void rights_attached(const struct site_item *holder,
                     const struct site_items *all, struct site_items *out);
/* Returns true if a policy of @holder may have a statement that denies. */
bool rights_may_deny(const struct site_item *holder,
                     const struct site_items *all);
/* @account is an account's item, or NULL. */
bool rights_is_tenant(const struct site_item *account);
/* Returns true if @item, a user or membership of @then, brought a Deny that is
 * gone in @now, or is a tenant that has lost its last restriction. */
bool rights_lifted(const struct site_item *item, const struct site_items *then,
                   const struct site_items *now);
/* Returns true if @later allows all that @earlier did, and differs from it only
 * in its policies. @all_then is the list that has @earlier. */
bool rights_only_grow(const struct site_item *earlier,
                      const struct site_items *all_then,
                      const struct site_item *later,
                      const struct site_items *all);

#endif
