/* misspelt.h: warns on standard error about names that the server accepts, but
 * that match nothing.
 *
 * Threads: single-threaded.
 */
#ifndef GODWIT_CLI_MISSPELT_H
#define GODWIT_CLI_MISSPELT_H

#include <stddef.h>

struct cli_options;

/* Warns about each action of s3, sts or godwit in the IAM policy @p that
 * matches no known action. A malformed policy is left for the server to refuse.
 */
void misspelt_actions(const void *p, size_t len);

/* Warns about each name in @list (store/tasks/grantees.h) that no account, user
 * or role has. It does nothing if @list is NULL, or if the caller may not list
 * the users. */
void misspelt_users(const struct cli_options *o, const char *list);

#endif
