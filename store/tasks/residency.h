/* residency.h: what may leave the zones that a bucket's policy names.
 *
 * A remote or an event target is in no zone. The catalogue itself keeps the
 * data of such a bucket from links, sites and remote classes
 * (policy_is_resident). This gate is for the ways out that carry names,
 * metadata or keys. Each asks when it is set up, and whenever it acts. It
 * stays open for a policy that is not strict, whose operator knows that the
 * remotes and targets stand within the zones.
 *
 * Each function returns ERR_DENIED, with the reason, if the way is closed.
 * After any other error the answer is unknown.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_RESIDENCY_H
#define GODWIT_STORE_RESIDENCY_H

struct err;
struct meta_bucket;
struct store;
struct store_policy;
struct task;

/* Returns ERR_DENIED, with a warning, if any policy has zones for the catalogue
 * or its keys. */
int residency_warn_of_copy(struct store *store, struct err *err);
/* May the catalogue be copied to a remote? */
int residency_check_copy(struct store *store, struct err *err);
/* May the notifications, access log, inventory or link @t act? */
int residency_check_task(struct store *store, const struct task *t,
                         struct err *err);
/* May @b get @policy, or would that close a way that is in use? */
int residency_check_policy(struct store *store, const struct meta_bucket *b,
                           const struct store_policy *policy, struct err *err);

#endif
