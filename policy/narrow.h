/* narrow.h: finds the access that two values of a setting both allow.
 *
 * A restore uses this to keep the restrictions that followed its backup, and a
 * migration to compare a user with the old store's. The comparison is sound but
 * not complete: a grant that it cannot prove to be in both values is dropped.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_NARROW_H
#define GODWIT_POLICY_NARROW_H

#include <stdbool.h>

#include "base/buf.h"
#include "policy/iam.h"

struct json_node;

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
/* Looks for an action on a resource that the set @a may allow, and the set @b
 * does not. If it finds one, it appends "ACTION on RESOURCE" to @words. Set
 * @is_alone if no other policy applies beside @a; a Deny of @b then counts only
 * where @a may allow. */
enum narrow_excess {
    NARROW_NO_EXCESS,
    NARROW_ALLOWS_MORE,
    NARROW_DENIES_LESS,
    NARROW_UNREADABLE,
};
enum narrow_excess narrow_find_excess(const struct buf *a, const struct buf *b,
                                      bool is_alone, struct buf *words);
/* Returns true if a bucket policy's @statement names everyone, or all but some.
 */
bool narrow_is_for_everyone(const struct json_node *statement);
/* Returns true if a policy of @set has a Deny, or cannot be read. */
bool narrow_may_deny(const struct buf *set);
/* Writes one policy with the Denies of both sets, and with what their Allows
 * are known to share. It writes nothing if no statement is left. */
void narrow_identity_policies(const struct buf *a, const struct buf *b,
                              struct buf *out);

#endif
