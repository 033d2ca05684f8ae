/* bucket_policy.h: access to a bucket's parsed policy (docs/operate/POLICY.md).
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_BUCKET_POLICY_H
#define GODWIT_STORE_BUCKET_POLICY_H

struct meta_bucket;
struct store_policy;

/* Returns the policy that was loaded with @bucket, or NULL. */
struct store_policy *policy_of_bucket(const struct meta_bucket *bucket);

#endif
