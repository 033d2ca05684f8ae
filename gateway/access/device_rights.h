/* device_rights.h: the groups of devices on which the caller has a right.
 *
 * A group is the resource DEVICE_GROUP_ARN and its name, and a device belongs
 * to the resource of its group (policy/device_actions.h). A device without a
 * group needs "*". A request is admitted if its action may be allowed for some
 * group, so its handler must ask about everything that it shows or changes.
 *
 * An @action of nullptr is that of the request. Only device_rights_admit
 * changes what the audit log records. Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_DEVICE_RIGHTS_H
#define GODWIT_GATEWAY_DEVICE_RIGHTS_H

struct request;

#define DEVICE_RIGHT_TO_SEE "godwit:AdminDevices"

/* Like s3_may_administer, but it is enough if @action can be allowed for a
 * group, and is for one. */
[[nodiscard]] bool device_rights_admit(struct request *r, const char *action);
/* @group is "" for the devices that have none. */
[[nodiscard]] bool device_rights_cover(struct request *r, const char *action,
                                       const char *group);
/* Returns true if @action is allowed for every device, in any group or none. */
[[nodiscard]] bool device_rights_cover_all(struct request *r,
                                           const char *action);
/* Returns true if the caller may see some devices, but not all. */
[[nodiscard]] bool device_rights_are_limited(struct request *r);

#endif
