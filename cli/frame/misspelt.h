/* misspelt.h: warns on standard error about names that the server accepts, but
 * that match nothing.
 *
 * Threads: single-threaded.
 */
#ifndef GODWIT_CLI_MISSPELT_H
#define GODWIT_CLI_MISSPELT_H

#include <stddef.h>

struct cli_options;

/* Warns about what never occurs in the access policy @p of @whose, such as a
 * file or a user. It is silent on what the server refuses. */
void misspelt_policy(const char *whose, const void *p, size_t len);
/* An import keeps a policy as it is, so this also warns of grave mistakes. */
void misspelt_import(const char *whose, const void *p, size_t len);

/* Warns about each name in @list (store/tasks/grantees.h) that no account, user
 * or role has. It does nothing if @list is NULL, or if the caller may not list
 * the users. */
void misspelt_users(const struct cli_options *o, const char *list);

#endif
