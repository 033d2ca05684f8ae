/* user_row.h: tells the name of an account from that of something within one.
 *
 * A row of the user table is called ACCOUNT, or ACCOUNT/NAME if it is a user,
 * role or policy of that account (policy/iam_record.h). Root's account
 * has the empty name, so root's own name, META_ROOT_USER, counts as one within
 * it. Groups are named alike: one with the name of an account holds accounts.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_USER_ROW_H
#define GODWIT_META_USER_ROW_H

#include <stdbool.h>
#include <string.h>

/* Returns the NAME of ACCOUNT/NAME, or NULL if @row is an account. */
static inline const char *user_row_within(const char *row)
{
    const char *slash = strchr(row, '/');

    return slash != NULL ? slash + 1 : NULL;
}

static inline bool user_row_is_account(const char *row)
{
    return user_row_within(row) == NULL;
}

#endif
