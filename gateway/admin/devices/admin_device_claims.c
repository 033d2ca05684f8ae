/* The machines that wait for a device's name: their part of GET /-/devices, and
 * POST /-/devices/approve (meta/tables/devices/command_claim.h).
 */
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "gateway/access/device_rights.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/edge/device_claim.h"
#include "gateway/edge/device_prefix.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_claim.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

#define NOBODY_WAITS "name: no machine waits for the name %s"

static const char *shown(const struct meta_claim *c,
                         char out[DEVICE_CLAIM_SHOWN_TEXT])
{
    return text_hex(c->fingerprint, DEVICE_CLAIM_SHOWN_BYTES, out);
}

static void write_claim(struct request *r, const struct meta_claim *c)
{
    char text[DEVICE_CLAIM_SHOWN_TEXT];

    json_write_text(r->json, "fingerprint", shown(c, text));
    if (device_rights_cover(r, nullptr, c->group)) {
        json_write_text(r->json, "address", c->address);
        json_write_text(r->json, "code_group", c->group);
    }
    json_write_u64(r->json, "since_ms", c->since_ms);
    json_write_bool(r->json, "contested", c->is_contested);
}

void admin_device_claims_json(struct request *r, struct meta_claims claims)
{
    json_write_array(r->json, "waiting");
    for (size_t i = 0; i < claims.count; i++) {
        json_write_object(r->json, nullptr);
        write_claim(r, &claims.items[i]);
        json_write_end(r->json);
    }
    json_write_end(r->json);
}

/* Finds the one claim that has @fingerprint, or the only one. */
static int choose(const struct meta_claims *claims, const char *name,
                  const char *fingerprint, const struct meta_claim **out,
                  struct err *err)
{
    char text[DEVICE_CLAIM_SHOWN_TEXT];
    size_t fitting = 0;

    if (claims->count == 0) {
        return err_set(err, ERR_NOT_FOUND, NOBODY_WAITS, name);
    }
    for (size_t i = 0; i < claims->count; i++) {
        if (fingerprint == nullptr ||
            text_ieq(fingerprint, shown(&claims->items[i], text))) {
            *out = &claims->items[i];
            fitting++;
        }
    }
    if (fitting == 0) {
        return err_set(err, ERR_NOT_FOUND,
                       "fingerprint: no machine with it waits for the name %s",
                       name);
    }
    if (fitting > 1) {
        return err_set(err, ERR_PRECONDITION,
                       "fingerprint: %zu machines wait for the name %s; give "
                       "the fingerprint that the right one has in its log",
                       fitting, name);
    }
    return 0;
}

static int propose(struct request *r, const struct meta_claim *c,
                   struct err *err)
{
    COMMAND(&r->command, DEVICE_APPROVE, .name = bytes_of(c->name),
            .fingerprint = c->fingerprint, .time_ms = r->time_ms);
    int rc = request_propose_wait(r, nullptr, err);

    buf_clear(&r->command);
    if (rc == ERR_PRECONDITION) {
        return err_set(err, rc,
                       "name: %s has reported since that machine began to "
                       "wait, so they are two machines; to replace the device "
                       "all the same, revoke it first",
                       c->name);
    }
    return rc == ERR_NOT_FOUND ? err_set(err, rc, NOBODY_WAITS, c->name) : rc;
}

/* Another device may have taken the prefix of a revoked one. */
static int revive(struct request *r, const struct meta_device *d,
                  const struct meta_claim *c, struct err *err)
{
    int rc = device_prefix_validate(r->store, d->name, d->settings, err);

    if (rc != 0 || (rc = propose(r, c, err)) != 0) {
        return rc;
    }
    return device_prefix_confirm(r, d->name, d->settings, nullptr, err);
}

static int approve(struct request *r, struct err *err)
{
    [[gnu::cleanup(meta_device_free)]] struct meta_device d = {};
    [[gnu::cleanup(meta_claims_free)]] struct meta_claims claims = {};
    const struct meta_claim *c = nullptr;
    int rc = admin_device_find(r, admin_param(r, "name"), &d, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_claims_read(r->store->meta, d.name, r->time_ms, &claims, err);
    if (rc != 0) {
        return rc;
    }
    rc = choose(&claims, d.name, admin_param(r, "fingerprint"), &c, err);
    if (rc != 0) {
        return rc;
    }
    CHECK(c != nullptr);
    /* Or whoever guessed a name could capture another group's new machine. */
    if (!device_rights_cover(r, nullptr, c->group)) {
        return err_set(err, ERR_DENIED,
                       "the machine has another group's code, so its approval "
                       "needs the right for that group too");
    }
    json_write_text(r->json, "name", d.name);
    write_claim(r, c);
    return d.state == META_DEVICE_REVOKED ? revive(r, &d, c, err)
                                          : propose(r, c, err);
}

int admin_device_approve(struct request *r, struct err *err)
{
    return admin_device_error(r, approve(r, err), err);
}
