/* principals.h: the texts by which policies name the users of this store.
 *
 * It reads this server's copy of the catalogue. Threads: any.
 */
#ifndef GODWIT_STORE_PRINCIPALS_H
#define GODWIT_STORE_PRINCIPALS_H

#include "store/identity/access.h"

/* With a name after it, the ARN of an account, a device or an imported user. */
#define PRINCIPALS_SHORT_ARN "arn:aws:iam:::user/"
#define PRINCIPALS_ACCOUNT_SIZE 13 /* for the 12 digits of an account's id */

/* Gives the ARN that names only @row (user_names.h), or ERR_NOT_FOUND. */
int principals_arn(const struct store *store, const char *row,
                   char arn[ACCESS_ARN_MAX], struct err *err);

/* Everybody who exists. Set @store, and leave the rest at zero. */
struct principals {
    const struct store *store;
    char **texts; /* their ARNs and ids, sorted; NULL until it is loaded */
    size_t count;
    size_t account_count; /* besides root's */
};

/* It does nothing once it has succeeded. */
int principals_load(struct principals *all, struct err *err);
void principals_free(struct principals *all);

struct principal_unknown {
    bool denied;
    const char *principal; /* as the policy has it */
    /* The name of the user in root's account who would have the ARN, or "". */
    const char *user;
    const char *warning; /* names the statement; has no control characters */
};
typedef void principals_fn(void *arg, const struct principal_unknown *unknown);

/* Calls @fn for each Principal of the policy at @p that names nobody. It loads
 * @all if it has to, and returns the error of that. Sessions and devices come
 * and go, so they are not examined. */
int principals_check(struct principals *all, const void *p, size_t len,
                     principals_fn *fn, void *arg, struct err *err);

#endif
