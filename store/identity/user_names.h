/* user_names.h: decides whom a person means by the name of a user.
 *
 * ACCOUNT/NAME, and /NAME or root/NAME in root's account, are full names. A
 * bare NAME can mean a user, an account, or root. Those that share a bare name
 * are namesakes. A "row" is a name in the catalogue (iam_record.h), or
 * META_ROOT_USER.
 *
 * Documents store only full names and ARNs. If bare names were matched when a
 * request is judged, an upgrade would activate stored Allow statements that had
 * matched nobody.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_USER_NAMES_H
#define GODWIT_STORE_USER_NAMES_H

#include "meta/command/command.h"

struct err;
struct meta_user;
struct store;

#define USER_NAMES_ROOT "root" /* what people call root and its account */

/* Which of several namesakes is meant. */
enum user_names_order {
    USER_NAMES_ACCOUNT_FIRST, /* as in the admin API: account, root, user */
    USER_NAMES_USER_FIRST,    /* as in IAM and MinIO: user, account, root */
};

struct user_name {
    char row[META_USER_MAX + 1];
    char namesake[META_USER_MAX + 1]; /* "" unless the name is ambiguous */
};

/* Returns ERR_NOT_FOUND if nobody has @name. */
int user_names_resolve(const struct store *store, const char *name,
                       enum user_names_order order, struct user_name *out,
                       struct err *err);

/* Releases up to 0.4.0 imported MinIO's users as accounts, and scripts name
 * them so. Hence an imported /NAME is also NAME in lists, groups and the short
 * ARN, unless an account has that name. These read this server's catalogue. */
int user_names_has_alias(const struct store *store, const char *row, bool *has,
                         struct err *err);
/* Sets *@is if neither root nor an account is called @name. */
int user_names_is_free(const struct store *store, const char *name, bool *is,
                       struct err *err);
/* Returns true if an import has made the user or group @row. */
bool user_names_is_imported(const struct meta_user *row);

/* The caller frees the results of the next functions. */

/* Returns words such as "the account ann". */
char *user_names_describe(const char *row);
/* Returns a warning if @row, which need not exist yet, has a namesake, and
 * otherwise NULL. */
char *user_names_clash(const struct store *store, const char *row);
/* The same for a group: NAME holds accounts, and /NAME holds users. */
char *user_names_group_clash(const struct store *store, const char *row);

/* The entry of a user's record that says when it was last renamed. Earlier
 * sessions stay ended, even if the user gets the old name back. */
#define USER_NAMES_RENAMED "renamed_ms"

#endif
