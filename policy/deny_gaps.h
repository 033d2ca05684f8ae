/* deny_gaps.h: finds Denies that another form of the same request gets around.
 *
 * Another Deny of the same document closes a gap if its principals, resources
 * and conditions plainly include those of the first. In doubt, the gap is
 * reported.
 *
 * Threads: any; the function is pure.
 */
#ifndef GODWIT_POLICY_DENY_GAPS_H
#define GODWIT_POLICY_DENY_GAPS_H

enum deny_gap {
    /* It refuses a public canned ACL, but not the same in grant headers. */
    DENY_GAP_GRANTS,
    /* It refuses an action, but not if the request names a version. */
    DENY_GAP_VERSIONS,
    DENY_GAP_KINDS
};

/* @text names the statement and the remedy. It quotes nothing of the policy. */
typedef void deny_gap_fn(void *arg, enum deny_gap kind, const char *text);

/* Calls @fn at most once for each statement and kind. A @policy that is not
 * JSON has no gaps. */
void deny_gaps_find(const char *policy, deny_gap_fn *fn, void *arg);

#endif
