/* Finds the devices and groups that a request names, as far as its caller has
 * rights on them (gateway/access/device_rights.h). Whatever the caller may not
 * see seems not to exist.
 */
#include <stdlib.h>

#include "base/err.h"
#include "gateway/access/device_rights.h"
#include "gateway/access/s3_access.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

#define NAME_REQUIRED "name: this parameter is required"

/* Returns ERR_NOT_FOUND without a message if the caller may not see @group. */
static int require_group(struct request *r, const char *group, struct err *err)
{
    if (device_rights_cover(r, nullptr, group)) {
        return 0;
    }
    if (!device_rights_cover(r, DEVICE_RIGHT_TO_SEE, group)) {
        return ERR_NOT_FOUND;
    }
    return err_set(err, ERR_DENIED, "you lack the right godwit:%s for %s%s",
                   s3_operation(r->op)->name,
                   *group != '\0' ? "the group " : "devices without a group",
                   group);
}

bool admin_device_is_covered(struct request *r, const struct meta_device *d)
{
    char *group = device_setting(d, "group");
    const bool is_covered = device_rights_cover(r, nullptr, group);

    free(group);
    return is_covered;
}

int admin_device_find(struct request *r, const char *name,
                      struct meta_device *out, struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};

    if (name == nullptr) {
        return err_set(err, ERR_BAD_INPUT, NAME_REQUIRED);
    }
    int rc = meta_device_get(r->store->meta, name, &d, err);

    if (rc == 0) {
        char *group = device_setting(&d, "group");

        rc = require_group(r, group, err);
        free(group);
    }
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, rc, "%.64s: there is no such device", name);
    }
    if (rc == 0) {
        *out = d;
        d = (struct meta_device){};
    }
    return rc;
}

int admin_device_group_find(struct request *r, const char *name,
                            struct meta_device_group *out, struct err *err)
{
    if (name == nullptr) {
        return err_set(err, ERR_BAD_INPUT, NAME_REQUIRED);
    }
    int rc = require_group(r, name, err);

    if (rc == 0) {
        rc = meta_device_group_get(r->store->meta, name, out, err);
    }
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, rc, "%.64s: there is no such group", name);
    }
    return rc;
}

int admin_device_require_all(struct request *r, const char *what,
                             struct err *err)
{
    if (device_rights_cover_all(r, nullptr)) {
        return 0;
    }
    return err_set(err, ERR_DENIED,
                   "%s needs the right godwit:%s for all devices", what,
                   s3_operation(r->op)->name);
}

int admin_device_require_object(struct request *r, const char *bucket,
                                const char *key, struct err *err)
{
    const enum audit_rule rule = r->rule;
    const bool may = device_rights_cover_all(r, nullptr) ||
                     s3_may(r, "s3:GetObject", bucket, key);

    r->rule = rule;
    return may ? 0
               : err_set(err, ERR_DENIED,
                         "bucket: you may offer only objects that you may "
                         "read, which needs s3:GetObject");
}
