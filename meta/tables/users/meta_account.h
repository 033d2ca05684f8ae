/* meta_account.h: reads the records of meta/tables/users/command_account.h.
 *
 * The functions read this server's copy of the catalogue. Threads: any.
 */
#ifndef GODWIT_META_META_ACCOUNT_H
#define GODWIT_META_META_ACCOUNT_H

#include "meta/tables/users/command_account.h"

struct err;
struct meta;
struct meta_user;

/* A name without a record gives ERR_NOT_FOUND, and zeros in @out. */
int meta_account_local(struct meta *m, const char *name,
                       struct meta_account *out, struct err *err);
/* Gives the name of a bucket that the account owns, or "". */
int meta_account_bucket(struct meta *m, const char *name,
                        char out[META_BUCKET_MAX + 1], struct err *err);
/* Counts the accounts of unknown kind that have a policy or a group. Appends
 * the names of the first @max to @names, with ", " between them. */
int meta_accounts_undecided(struct meta *m, size_t max, struct buf *names,
                            size_t *count, struct err *err);

/* Like meta_users (meta_user.h), but from this server's copy. */
int meta_account_rows(struct meta *m, struct meta_user **out, size_t *count,
                      struct err *err);

#define META_HELD_BY_KEY "a key of"
/* Calls @fn for each stored policy, record or key's terms that may have a Deny,
 * and for each bucket's policy. @holder is "user", "group", "bucket", or
 * META_HELD_BY_KEY with a user's name. */
int meta_account_denials(struct meta *m,
                         void (*fn)(void *arg, const char *holder,
                                    const char *name, const char *stored),
                         void *arg, struct err *err);

#endif
