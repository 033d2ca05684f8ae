#include "gateway/edge/former_redaction.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "cluster/ca_cert.h"
#include "crypto/tls/pki.h"
#include "fleet/former_policy.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_terms.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/tls_auto.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/devices/meta_device.h"
#include "store/documents/s3_replication.h"

static bool is_of_other_store(const struct request *r, const char *ca)
{
    uint8_t key[PKI_FINGERPRINT];

    return pki_key_fingerprint(ca, strlen(ca), key, &(struct err){{0}}) == 0 &&
           memcmp(key, tls_auto_ca(r->gateway->tls)->info.key, sizeof key) != 0;
}

/* Sets *@has if the bucket has a site group's link, or was migrated with its
 * rules. A group ends when its lost site is removed, and then only the bucket's
 * past destinations tell of it. */
static int has_kin(struct meta *m, const char *name, bool *has, struct err *err)
{
    struct meta_bucket bucket = {.owner = NULL};
    const struct meta_config *link = &bucket.config[META_CONFIG_REPLICATION];
    struct buf moved = {0}, destinations = {0};
    enum s3_link_kind kind;
    int rc = meta_bucket_get(m, name, &bucket, err);

    if (rc == 0) {
        rc = meta_record_get(m, name, META_RECORD_MOVED, &moved, err);
    }
    if (rc == 0) {
        rc = meta_record_get(m, name, META_RECORD_DESTINATIONS, &destinations,
                             err);
    }
    kind = s3_link_kind_of(link->value, link->len);
    *has = kind == S3_LINK_OF_GROUP ||
           (kind == S3_LINK_NONE && destinations.len > 0) ||
           (moved.len > 0 && moved.data[0] == META_MOVED_WITH_RULES);
    buf_free(&destinations);
    buf_free(&moved);
    meta_bucket_free(&bucket);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* A device's keep rules last until its first policy here. If the redaction
 * makes that policy, it must have them too. */
static char *make_patch(const struct meta_device *d,
                        const struct json_node *former)
{
    struct json_tree *settings = json_tree_of(d->settings);
    const char *document =
        json_text_or(json_tree_root(settings), "policy.document", "");
    char *patch = former_policy_patch(former, document, *document == '\0');

    json_tree_free(settings);
    return patch;
}

static int merge(struct request *r, const char *device, const char *patch,
                 struct err *err)
{
    struct json_tree *tree = json_tree_of(patch);
    const struct device_change change = {.patch = json_tree_root(tree)};
    uint64_t version;
    int rc = device_policy_change(r, device, &change, &version, err);

    json_tree_free(tree);
    if (rc == ERR_BAD_INPUT || rc == ERR_LIMIT) {
        log_errf(LOG_WARN, "a device cannot keep its redaction", "%s: %s",
                 device, err->text);
        return 0;
    }
    return rc;
}

int former_redaction_keep(struct request *r, struct meta_device *d,
                          const struct json_node *former, struct err *err)
{
    const char *bucket = json_text_or(former, "bucket", "");
    struct meta *m = r->store->meta;
    struct meta_device changed = {.policy = NULL};
    bool carries = false;
    char *patch;
    int rc;

    if (former == NULL || !device_setting_is(d, "bucket", bucket) ||
        !is_of_other_store(r, json_text_or(former, "ca", ""))) {
        return 0;
    }
    rc = has_kin(m, bucket, &carries, err);
    patch = rc == 0 && carries ? make_patch(d, former) : NULL;
    if (patch == NULL) {
        return rc;
    }
    rc = merge(r, d->name, patch, err);
    free(patch);
    if (rc == 0) {
        rc = meta_device_get(m, d->name, &changed, err);
    }
    if (rc == 0) {
        meta_device_free(d);
        *d = changed;
    }
    return rc;
}
