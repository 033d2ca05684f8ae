/* grantees.h: the lists of those who may use a remote or an event target.
 *
 * A list has names that are separated by commas. A name is that of an account,
 * which covers its users and roles; the row of one user or role
 * (policy/iam_record.h); "root"; or "*" for everybody.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_GRANTEES_H
#define GODWIT_STORE_GRANTEES_H

#include <stdbool.h>

struct access_user;
struct err;
struct store;

/* @user is NULL for an anonymous caller. */
bool grantees_cover(const char *list, const struct access_user *user);
bool grantees_cover_account(const char *list, const char *account);

/* Gives the grants of the name @from to @to. If @to is NULL, they end. */
int grantees_follow(struct store *store, const char *from, const char *to,
                    struct err *err);

#endif
