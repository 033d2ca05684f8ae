/* owner_id.h: how ACLs and S3's documents name an account.
 *
 * An account's *owner name* is its name. Unless the account's epoch is 0,
 * the owner name also has a space and that epoch. ACLs store owner
 * names, and all ids derive from them. So no account inherits what was granted
 * to a removed one.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_OWNER_ID_H
#define GODWIT_STORE_OWNER_ID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define OWNER_NAME_SIZE 129

void owner_name(const char *account, uint64_t epoch, char out[OWNER_NAME_SIZE]);
/* Returns the length of the account's name at the start of @owner. */
size_t owner_account_len(const char *owner);
/* Returns true if @a and @b have the same account name, whatever the epoch. */
bool owner_same_account(const char *a, const char *b);

/* Computes the canonical user id of @owner, which is its SHA-256 in hex. */
void owner_id(const char *owner, char out[65]);

#endif
