/* accounts.h: the kind of an account, and the name under which it owns things.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_ACCOUNTS_H
#define GODWIT_STORE_ACCOUNTS_H

#include "meta/tables/users/command_account.h"
#include "store/documents/owner_id.h"

struct err;
struct store;

/* An account without any policy has an owner's rights, so one that loses its
 * group's policy gets this. A policy needs a statement, and everybody may ask
 * who they are. */
#define ACCOUNTS_NO_RIGHTS                                                  \
    "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Sid\":\"LeftItsGroup\"," \
    "\"Effect\":\"Allow\",\"Action\":\"sts:GetCallerIdentity\","            \
    "\"Resource\":\"*\"}]}"

/* @name is an account, or the row of one of its members (iam_record.h). Both
 * functions read this server's copy of the catalogue. */
int accounts_read(const struct store *store, const char *name,
                  struct meta_account *out, struct err *err);
int accounts_owner(const struct store *store, const char *name,
                   char owner[OWNER_NAME_SIZE], struct err *err);

/* Writes the ARNs of @row that the next holder of its name would have as well,
 * in ACCESS_ARN_MAX bytes each. @sessions is a prefix, or "" if it is no role.
 */
void accounts_arns(const char *owner, const char *row, const char *path,
                   char *arn, char *sessions);

/* "tenant", "colleague" or "unknown". */
const char *accounts_kind_name(enum meta_account_kind kind);
/* Returns META_ACCOUNT_UNKNOWN for any text but the first two. */
enum meta_account_kind accounts_kind_of(const char *text);

#endif
