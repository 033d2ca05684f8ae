/* device_actions.h: the actions that a policy can allow for a group of devices.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_DEVICE_ACTIONS_H
#define GODWIT_POLICY_DEVICE_ACTIONS_H

/* A group's name follows. It is not in the partition aws, so that a wildcard
 * that was written for buckets and users gives no rights on devices. */
#define DEVICE_GROUP_ARN "arn:godwit:devices:::group/"

/* Returns true if @action, in any case, applies to such an ARN. */
bool device_action_is_of_groups(const char *action);

#endif
