/* policy_notices.h: the warnings about a change of a bucket's rules.
 *
 * Threads: any for the pure functions, workers for the others.
 */
#ifndef GODWIT_GATEWAY_POLICY_NOTICES_H
#define GODWIT_GATEWAY_POLICY_NOTICES_H

#include <stdbool.h>

struct buf;
struct meta_bucket;
struct request;
struct store_policy;

#define POLICY_NO_PARITY \
    "this erasure code has no parity, so one lost drive loses objects"

/* ---- pure; they append lines, and serve commands without a server too ---- */

/* Says what follows from the documents alone. Either may be NULL for none. */
void policy_warnings(const struct store_policy *old,
                     const struct store_policy *new, struct buf *lines);
/* Returns false for root, devices and people, which no list of users has. */
bool policy_name_is_listed(const char *name);
/* Warns unless @name in the list @what is a user's full name. @meant is the
 * full name of the user whom people call so, or NULL if there is none. */
void policy_name_warning(const char *what, const char *name, const char *meant,
                         bool imported, struct buf *lines);

/* ---- these add notices to an answer (gateway/http/notices.h) ---- */

/* @new replaces the policy of @bucket, or removes it if it is NULL. */
void policy_notices(struct request *r, const struct meta_bucket *bucket,
                    const struct store_policy *new);
/* The same for godwit apply, which ends no lock and may yet create users. */
void policy_notices_declared(struct request *r,
                             const struct meta_bucket *bucket,
                             const struct store_policy *new);

#endif
