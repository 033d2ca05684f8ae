/* policy_lint.h: finds what in an access policy cannot work as it is written.
 *
 * A mistake is *grave* if it takes a protection away: it makes a Deny miss, or
 * an Allow's exception. policy_door.h refuses those. What is right at AWS, and
 * only lacks a counterpart here, is never grave.
 *
 * Threads: any; the function is pure.
 */
#ifndef GODWIT_GATEWAY_POLICY_LINT_H
#define GODWIT_GATEWAY_POLICY_LINT_H

#include <stddef.h>

enum policy_lint {
    LINT_IDLE,         /* it never occurs here, and is not grave */
    LINT_GRAVE_NAME,   /* it is grave also in MinIO's language */
    LINT_GRAVE_CLAUSE, /* its parts do not fit together in AWS's language */
};

struct policy_finding {
    enum policy_lint kind;
    /* It begins with "statement N: ", and has no control characters. */
    const char *text;
    /* NULL, or the bucket whose name a resource repeats. That is no mistake if
     * the bucket has a folder of its own name. */
    const char *repeated;
};
typedef void policy_lint_fn(void *arg, const struct policy_finding *finding);

/* Calls @fn for each finding in the document. One that is not JSON has none. */
void policy_lint(const void *p, size_t len, policy_lint_fn *fn, void *arg);

#endif
