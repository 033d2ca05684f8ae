/* deny_gaps.h: finds Denies that a request gets around by naming a version.
 *
 * Another Deny of the same document closes a gap if its principals, resources
 * and conditions plainly include those of the first. In doubt, the gap is
 * reported.
 *
 * Threads: any; the function is pure.
 */
#ifndef GODWIT_POLICY_DENY_GAPS_H
#define GODWIT_POLICY_DENY_GAPS_H

/* @text names the statement and the remedy. It quotes nothing of the policy. */
typedef void deny_gap_fn(void *arg, const char *text);

/* Calls @fn at most once for each statement. A @policy that is not
 * JSON has no gaps. */
void deny_gaps_find(const char *policy, deny_gap_fn *fn, void *arg);

#endif
