/* narrow.h: finds the access that two values of a setting both allow.
 *
 * A restore uses this to keep the restrictions that followed its backup. The
 * comparison is sound but not complete: a grant that it cannot prove to be in
 * both values is dropped.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_NARROW_H
#define GODWIT_POLICY_NARROW_H

#include <stdbool.h>

#include "base/buf.h"
#include "policy/iam.h"

static inline struct iam_text narrow_text(const struct buf *b)
{
    return (struct iam_text){.p = b->data, .len = b->len};
}

/* ---- the settings of a bucket ---- */

/* The backup's stored value and the later one. An empty value is a missing
 * setting. */
struct narrow_values {
    struct iam_text then, now;
    /* The bucket's public access block says so, in either state. */
    bool ignores_public_acls;
    /* The public access block of that state has RestrictPublicBuckets. */
    bool was_restricted, is_restricted;
};

/* Writes to the empty @out: the bytes of @v->then if nothing was taken away,
 * and nothing if the setting must go. */
typedef void narrow_f(const struct narrow_values *v, struct buf *out);

/* Keeps the Denies of both bucket policies, and what their Allows are known to
 * share. If either policy was public and restricted, the result admits no other
 * account either. If it is too long for a policy, it keeps @v->then. */
narrow_f narrow_policy;
narrow_f narrow_public_access;
narrow_f narrow_acl;

bool narrow_ignores_public_acls(struct iam_text public_access_block);
bool narrow_restricts_public_buckets(struct iam_text public_access_block);

/* ---- sets of identity policies ---- */

/* Adds a document to @set, which begins as an empty buf. */
void narrow_add(struct buf *set, const char *policy);
/* Returns true if the set @a is known to allow no more than the set @b,
 * whatever other policies apply. */
bool narrow_is_within(const struct buf *a, const struct buf *b);
/* Returns true if the set @others is known to have all the Allows of @policy.
 */
bool narrow_allows_no_more(const char *policy, const struct buf *others);
/* Returns true if a policy of @set has a Deny, or cannot be read. */
bool narrow_may_deny(const struct buf *set);
/* Writes one policy with the Denies of both sets, and with what their Allows
 * are known to share. It writes nothing if no statement is left. */
void narrow_identity_policies(const struct buf *a, const struct buf *b,
                              struct buf *out);

#endif
