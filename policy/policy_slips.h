/* policy_slips.h: finds the rules of a bucket's policy that cannot mean what
 * their author meant: a prefix or pattern that fits no key, "6m", and a
 * period that another rule cuts short.
 *
 * Such a rule is refused when it is new. A stored one keeps its meaning.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_POLICY_SLIPS_H
#define GODWIT_POLICY_POLICY_SLIPS_H

#include <stddef.h>

#include "base/s3/key_scope.h"

struct err;
struct store_policy;

struct policy_slip {
    const char *text; /* its place, what is wrong, and the right spelling */
    /* It is no slip if a stored key is among these. Without a text, it is one
     * anyway. */
    struct key_scope unless_key;
};

typedef int policy_slip_fn(void *arg, const struct policy_slip *slip,
                           struct err *err);

/* Calls @fn for each slip of the policy @stored, except those that @present,
 * which may be NULL, has already. Returns the first error of @fn, or one of
 * store_policy_read. */
[[nodiscard]] int policy_slips_each(const void *stored, size_t len,
                                    const struct store_policy *present,
                                    policy_slip_fn *fn, void *arg,
                                    struct err *err);

#endif
