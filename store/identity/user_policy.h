/* user_policy.h: what a user may by its own policies and those of its groups.
 *
 * All of them are judged as one: what any denies is denied, what any allows is
 * allowed. A user that has none, nor a group that has one, is none of this.
 * A disabled group denies its members everything. If an import has disabled it,
 * it only allows nothing, and still denies what it did.
 *
 * Threads: any; reads this server's copy of the catalogue.
 */
#ifndef GODWIT_STORE_USER_POLICY_H
#define GODWIT_STORE_USER_POLICY_H

struct buf;
struct err;
struct store;
struct iam_policy;
struct iam_record;
struct meta_user;

/* @record: that of a user of an account (iam_record.h), or NULL. *@out is NULL
 * when there is no policy; iam_free. ERR_BAD_INPUT: one cannot be read. */
int user_policy_read(const struct store *store, const struct meta_user *user,
                     const struct iam_record *record, struct iam_policy **out,
                     struct err *err);

/* Adds the documents themselves to @set (policy/narrow.h). @of_user is the
 * record of @holder if that is a user, and NULL if it is a group. They say
 * what it may do once no group shuts it out. */
int user_policy_list(const struct store *store, const struct meta_user *holder,
                     const struct iam_record *of_user, struct buf *set,
                     struct err *err);

/* Returns ERR_NOT_FOUND if a disabled group shuts out the row @user. */
int user_policy_check_groups(const struct store *store, const char *user,
                             struct err *err);

#endif
