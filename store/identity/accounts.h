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

/* @name is an account, or the row of one of its members (iam_record.h). Both
 * functions read this server's copy of the catalogue. */
int accounts_read(const struct store *store, const char *name,
                  struct meta_account *out, struct err *err);
int accounts_owner(const struct store *store, const char *name,
                   char owner[OWNER_NAME_SIZE], struct err *err);

/* "tenant", "colleague" or "unknown". */
const char *accounts_kind_name(enum meta_account_kind kind);
/* Returns META_ACCOUNT_UNKNOWN for any text but the first two. */
enum meta_account_kind accounts_kind_of(const char *text);

#endif
