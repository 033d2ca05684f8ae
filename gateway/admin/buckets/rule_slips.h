/* rule_slips.h: refuses the slips in a bucket's new policy (policy_slips.h),
 * and names those in the stored ones. Keys in the bucket can prove that an odd
 * prefix is meant.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_RULE_SLIPS_H
#define GODWIT_GATEWAY_RULE_SLIPS_H

struct buf;
struct err;
struct store;
struct store_policy;

/* Returns ERR_BAD_INPUT, with the right spelling, if the policy @stored of
 * @bucket has a slip that @present, which may be NULL, lacks. The bucket need
 * not exist. New patterns must also pass pattern_guard.h. */
[[nodiscard]] int rule_slips_refuse(struct store *store, const char *bucket,
                                    const struct buf *stored,
                                    const struct store_policy *present,
                                    struct err *err);

/* Calls @fn with a line for each slip in the policies of all buckets. */
[[nodiscard]] int rule_slips_each_stored(struct store *store,
                                         void (*fn)(void *arg,
                                                    const char *line),
                                         void *arg, struct err *err);

#endif
