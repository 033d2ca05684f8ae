/* restored_policy.h: the policies that a restore gives a bucket.
 *
 * A Godwit policy (store_policy.h) has two parts. Its *privacy* is the member
 * "redact" and each rule's member "privacy". That part says who may read and
 * what may be delivered, so a restore leaves it as it is. The rest goes back.
 *
 * All documents are texts, and "" is a missing one.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_RESTORED_POLICY_H
#define GODWIT_POLICY_RESTORED_POLICY_H

struct buf;

/* Appends the Godwit policy @older with the privacy of @later in place of its
 * own, or with @adds beside its own. Appends nothing if no policy is left. The
 * result may exceed the limits of a policy. */
void restored_policy_compose(const char *older, const char *later, bool adds,
                             struct buf *out);
[[nodiscard]] bool restored_policy_same_privacy(const char *a, const char *b);

/* Appends a bucket policy with only the Denies of @older and @later, or nothing
 * if they have none. */
void restored_policy_denies(const char *older, const char *later,
                            struct buf *out);

#endif
