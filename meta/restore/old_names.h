/* old_names.h: makes a restored catalogue's documents follow a user or role
 * that the restore removes, renames or gives another path.
 *
 * Otherwise a Deny would stop binding a renamed user, and an Allow would serve
 * the next holder of the name. gateway/access/users/mentions.h does the same in
 * a running store. Trust policies come with their roles (revoked.h).
 *
 * Threads: that of the connection.
 */
#ifndef GODWIT_META_OLD_NAMES_H
#define GODWIT_META_OLD_NAMES_H

#include "meta/restore/meta_rebuild.h"

struct site_item;
struct step;

/* In all, the item @to is what the user @from has become, or NULL. */
int old_names_follow_in_buckets(struct step *s, meta_arns_f arns_of,
                                const struct site_item *from,
                                const struct site_item *to);
/* This is for a change that the roles' later states do not know. */
int old_names_follow_in_trust(struct step *s, meta_arns_f arns_of,
                              const struct site_item *from,
                              const struct site_item *to);
/* These are the lists of who may use a remote or an event target. */
int old_names_follow_in_lists(struct step *s, const struct site_item *from,
                              const struct site_item *to);

#endif
