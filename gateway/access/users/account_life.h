/* account_life.h: creates accounts, and removes accounts, users and roles.
 *
 * Threads: a worker that has the request.
 */
#ifndef GODWIT_GATEWAY_ACCOUNT_LIFE_H
#define GODWIT_GATEWAY_ACCOUNT_LIFE_H

#include "meta/tables/users/command_account.h"

struct err;
struct request;

/* @policy is "" for none. Returns ERR_EXISTS if the name is taken, even in
 * another case. */
int account_life_create(struct request *r, const char *name,
                        enum meta_account_kind kind, const char *policy,
                        struct err *err);
/* The account @name must exist. */
int account_life_set_kind(struct request *r, const char *name,
                          enum meta_account_kind kind, struct err *err);
/* Removes any row of the user table, with what was granted to it by name.
 * Returns ERR_NOT_FOUND, or ERR_PRECONDITION if an account still has buckets,
 * users or roles. */
int account_life_remove(struct request *r, const char *row, struct err *err);

#endif
