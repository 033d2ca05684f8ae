/* POST of /-/devices/handover: stores the signed order by which a device
 * changes hands (fleet/handover.h). Only the device can check its signature.
 */
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "crypto/tls/pki.h"
#include "fleet/ended.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/admin/devices/enrolment_notices.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_prefix.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

/* An older server would not tell the device of its former owner's erasures. */
constexpr uint32_t HANDOVER_FORMAT = 15;

static int validate_request(const struct request *r, struct err *err)
{
    const char *hex = admin_member_text(r, "signature", "");
    uint8_t signature[PKI_SIGNATURE_MAX];
    const size_t len = strlen(hex);

    if (len > 2 * sizeof signature ||
        !text_unhex(hex, len, signature, len / 2)) {
        return err_set(err, ERR_BAD_INPUT,
                       "signature: must be at most %zu bytes in hexadecimal",
                       sizeof signature);
    }
    if (meta_format(r->store->meta) < HANDOVER_FORMAT) {
        return err_set(err, ERR_PRECONDITION,
                       "a device can change hands only after all servers are "
                       "upgraded to 0.9.0");
    }
    return 0;
}

/* Sets *@is_outdated if another request has changed the device meanwhile. */
static int hand_over(struct request *r, const struct meta_device_group *g,
                     struct ended *ended, bool *is_outdated, struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};
    [[gnu::cleanup(device_row_free)]] struct device_row row = {};
    int rc = admin_device_find(r, admin_member_text(r, "name", ""), &d, err);

    *is_outdated = false;
    if (rc != 0) {
        return rc;
    }
    rc = device_handover_row(r->store, &d, g, admin_member_text(r, "order", ""),
                             admin_member_text(r, "signature", ""), r->time_ms,
                             &row, err);
    if (rc != 0) {
        return rc;
    }
    const char *settings = (const char *)row.settings.data;

    rc = device_prefix_validate(r->store, d.name, settings, err);
    if (rc != 0) {
        return rc;
    }
    rc = device_policy_replace(r, &d, &row, ended, err);
    *is_outdated = rc == ERR_PRECONDITION;
    return rc != 0 ? rc : device_prefix_confirm(r, d.name, settings, &d, err);
}

int admin_device_handover(struct request *r, struct err *err)
{
    [[gnu::cleanup(meta_device_group_free)]] struct meta_device_group g = {};
    struct ended ended = {};
    bool is_outdated = false;
    int rc = validate_request(r, err);

    if (rc == 0) {
        rc = admin_device_group_find(r, admin_member_text(r, "group", ""), &g,
                                     err);
    }
    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    for (unsigned i = 0; revision_retry_if(i, is_outdated, &rc, err); i++) {
        rc = hand_over(r, &g, &ended, &is_outdated, err);
    }
    if (rc == 0) {
        enrolment_notices(r, g.defaults);
        rc = device_policy_renew(r, admin_member_text(r, "name", ""), &ended,
                                 err);
    }
    ended_finish(&ended, r->json);
    return admin_device_error(r, rc, err);
}
