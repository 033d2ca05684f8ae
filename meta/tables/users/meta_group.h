/* meta_group.h: reads groups of users. A group's policy applies to its members.
 *
 * A group is returned as a struct meta_user: a name, a policy in the gateway's
 * own encoding, and a creation time. To free a list, call meta_user_free on
 * each element, then free() on the array.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_GROUP_H
#define GODWIT_META_META_GROUP_H

#include <stddef.h>

#include "meta/tables/users/meta_user.h"

/* Lists the groups of @span, or all of them, in name order. */
int meta_groups_in(struct meta *m, struct meta_span span,
                   struct meta_user **out, size_t *count, struct err *err);
int meta_groups(struct meta *m, struct meta_user **out, size_t *count,
                struct err *err);
/* Gets a group of users by name. Returns ERR_NOT_FOUND if there is no such
 * group. */
int meta_group_get(struct meta *m, const char *name, struct meta_user *out,
                   struct err *err);
/* Lists the users who are members of @group. The list is empty if the group
 * does not exist. */
int meta_group_members_in(struct meta *m, const char *group,
                          struct meta_span span, struct meta_user **out,
                          size_t *count, struct err *err);
int meta_group_members(struct meta *m, const char *group,
                       struct meta_user **out, size_t *count, struct err *err);
/* Lists the groups that a user belongs to. If @local is set, the function reads
 * this server's copy of the catalogue. */
int meta_groups_of(struct meta *m, const char *user, bool local,
                   struct meta_user **out, size_t *count, struct err *err);

#endif
