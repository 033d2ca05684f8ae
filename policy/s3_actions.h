/* s3_actions.h: the actions that S3 has, whether Godwit does them or not.
 *
 * Source: AWS Service Authorization Reference, "Actions, resources, and
 * condition keys for Amazon S3", of June 2026. Threads: any.
 */
#ifndef GODWIT_POLICY_S3_ACTIONS_H
#define GODWIT_POLICY_S3_ACTIONS_H

#include <stdbool.h>
#include <stddef.h>

/* Returns the @i-th action, such as "GetObject", or NULL past the last. */
const char *s3_action_name(size_t i);
/* @name as "GetObject", in any case. */
bool s3_action_is_known(const char *name);
/* Returns the action as AWS spells it, or NULL if it is not known. */
const char *s3_action_spelling(const char *name);
/* What can it be done to? Of some neither is said. */
bool s3_action_is_of_objects(const char *name);
bool s3_action_is_of_buckets(const char *name);

#endif
