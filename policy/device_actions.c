#include "policy/device_actions.h"

#include "base/text.h"

/* The handler of each must keep to gateway/access/device_rights.h. The settings
 * of a group can name any bucket, so AdminDeviceGroupPut is not among them. */
static const char *const actions[] = {
    "godwit:AdminDevices",
    "godwit:AdminDevicePut",
    "godwit:AdminDeviceApprove",
    "godwit:AdminDeviceRevoke",
    "godwit:AdminDeviceRemove",
    "godwit:AdminDevicePolicy",
    "godwit:AdminDeviceMove",
    "godwit:AdminDeviceHandover",
    "godwit:AdminDeviceMetrics",
    "godwit:AdminDeviceGroups",
    "godwit:AdminDeviceGroupCode",
    "godwit:AdminDeviceGroupRemove",
    "godwit:AdminDeviceUpdates",
    "godwit:AdminDeviceUpdatePut",
    "godwit:AdminDeviceParcels",
    "godwit:AdminDeviceParcelPut",
    "godwit:AdminDeviceRollouts",
    "godwit:AdminFetch",
    "godwit:AdminFetches",
    "godwit:AdminFetchCancel",
    "godwit:AdminKept",
};

bool device_action_is_of_groups(const char *action)
{
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        if (text_ieq(action, actions[i])) {
            return true;
        }
    }
    return false;
}
