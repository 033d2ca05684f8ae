/* narrow.h: tells whether some policies allow no more than others.
 *
 * A migration uses this to compare a user with the old store's. The comparison
 * is sound but not complete: a grant that it cannot prove to be in both counts
 * as an excess.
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

#endif
