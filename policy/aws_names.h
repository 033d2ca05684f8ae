/* aws_names.h: actions and condition keys that AWS has. A policy that was
 * written for AWS may use them, also where Godwit lacks them.
 *
 * Source: AWS Service Authorization Reference; AWS IAM User Guide, "AWS global
 * condition context keys". Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_AWS_NAMES_H
#define GODWIT_POLICY_AWS_NAMES_H

/* Returns true if @action, which may have wildcards, covers one of AWS's
 * actions of S3, IAM or STS. Its case is ignored. */
bool aws_names_has_action(const char *action);
/* Returns true if @key is one of AWS's global keys, or of its keys of those
 * services, and action_keys.h has no row for it. Its case is ignored. */
bool aws_names_has_key(const char *key);

#endif
