/* iam_rename.h: changes the name of a principal in a policy document, and keeps
 * every other byte.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_IAM_RENAME_H
#define GODWIT_POLICY_IAM_RENAME_H

#include <stdbool.h>
#include <stddef.h>

struct buf;

/* No name can end like this, so a name with it matches nobody. */
#define IAM_REMOVED ":removed"

struct iam_rename {
    /* An ARN or name. One that ends with '/' stands for all that begin so. */
    const char *from;
    /* NULL if the principal was removed. Its name then gets IAM_REMOVED
     * wherever it is to the principal's advantage, and stays in a Deny. */
    const char *to;
};

/* Both functions append the new document to @out, and return true, if the @len
 * bytes at @p name the principal. */

/* For a bucket policy or a trust policy. */
bool iam_rename_in_policy(const void *p, size_t len,
                          const struct iam_rename *rename, struct buf *out);
/* For the lists may_open of a store policy (store_policy.h). */
bool iam_rename_in_openers(const void *p, size_t len,
                           const struct iam_rename *rename, struct buf *out);

#endif
