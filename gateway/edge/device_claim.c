#include "gateway/edge/device_claim.h"

#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_claim.h"
#include "meta/tables/devices/meta_device.h"
#include "store/store.h"

constexpr uint32_t CLAIMS_FORMAT = 15;

/* The key for names comes with the code, and no server has it. Only the same
 * sealed prefix shows that it is the device's key. */
static bool has_names_key(const struct meta_device *d, const char *sealed)
{
    struct json_tree *tree = json_tree_of(d->settings);
    const struct json_node *settings = json_tree_root(tree);
    bool has = json_is_true(settings, "names")
                   ? json_is_text(settings, "prefix", sealed)
                   : *sealed == '\0';

    json_tree_free(tree);
    return has;
}

static bool is_fresh(const struct meta_claims *claims, const uint8_t *key,
                     uint64_t now_ms)
{
    for (size_t i = 0; i < claims->count; i++) {
        const struct meta_claim *c = &claims->items[i];

        if (memcmp(c->fingerprint, key, META_FINGERPRINT) == 0) {
            return now_ms < c->asked_ms + META_CLAIM_REPEAT_MS;
        }
    }
    return false;
}

static int record(struct request *r, const char *name,
                  const struct device_claimant *who, struct err *err)
{
    [[gnu::cleanup(meta_claims_free)]] struct meta_claims claims = {};
    int rc = meta_claims_read(r->store->meta, name, r->time_ms, &claims, err);

    static_assert(sizeof r->peer <= META_CLAIM_ADDRESS_MAX + 1);
    if (rc != 0 || is_fresh(&claims, who->fingerprint, r->time_ms)) {
        return rc;
    }
    buf_clear(&r->command);
    COMMAND(&r->command, DEVICE_CLAIM, .name = bytes_of(name),
            .address = bytes_of(r->peer), .code_hash = who->code_hash,
            .fingerprint = who->fingerprint, .time_ms = r->time_ms);
    return request_propose_wait(r, nullptr, err);
}

/* Agents show 200 bytes of a reason, so each has the name only once. */
int device_claim_answer(struct request *r, const struct meta_device *d,
                        const struct device_claimant *who, struct err *err)
{
    char shown[DEVICE_CLAIM_SHOWN_TEXT];

    if (meta_format(r->store->meta) < CLAIMS_FORMAT) {
        edge_error(r, 409,
                   "a device named %s exists, and this one can wait for "
                   "approval only once all servers are upgraded",
                   d->name);
        return 0;
    }
    if (!has_names_key(d, who->sealed_prefix)) {
        edge_error(r, 409,
                   "a device named %s exists, and does not seal names as this "
                   "code's group does: use a code of its own group",
                   d->name);
        return 0;
    }
    int rc = record(r, d->name, who, err);

    if (rc == ERR_LIMIT) {
        edge_error(r, 409,
                   "a device named %s exists, and too many others with this "
                   "code wait for approval: approve them, or make a new code",
                   d->name);
        return 0;
    }
    if (rc == 0) {
        edge_error(r, 409,
                   "a device of this name exists, so this one waits for "
                   "approval: godwit edge approve %s --fingerprint %s",
                   d->name,
                   text_hex(who->fingerprint, DEVICE_CLAIM_SHOWN_BYTES, shown));
    }
    return rc;
}
