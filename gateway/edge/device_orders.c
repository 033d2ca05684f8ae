#include "gateway/edge/device_orders.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "crypto/tls/pki.h"
#include "fleet/keep_orders.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/device_handover.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "gateway/tls_auto.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_kept.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/store.h"

_Static_assert(META_FETCH_OPEN_MAX == KEEP_REQUESTS_MAX &&
                   META_FETCH_TEXT_MAX == KEEP_PREFIX_MAX,
               "a device takes what the catalogue has for it");

static int write_requests(struct store *store, const struct meta_device *d,
                          struct json_writer *w, struct err *err)
{
    /* The sum differs after a restore, and at another cluster. */
    struct keep_orders orders = {
        .number = d->number,
        .era = d->created_ms + meta_point_now(store->meta, 0).era};
    struct meta_order *rows = NULL;
    size_t count = 0;
    int rc = meta_orders_local(store->meta, d->name, KEEP_ORDERS_MAX, &rows,
                               &count, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count; i++) {
        if (device_handover_defers(d, &rows[i])) {
            continue;
        }
        struct keep_order *o = &orders.requests[orders.count++];

        (void)device_handover_narrow(d, &rows[i]);
        *o = (struct keep_order){.id = rows[i].id,
                                 .since_ms = rows[i].since_ms,
                                 .until_ms = rows[i].until_ms,
                                 .urgent = rows[i].urgent,
                                 .uncertain = rows[i].uncertain,
                                 .cancelled = rows[i].cancelled,
                                 .again = rows[i].again};
        memcpy(o->prefix, rows[i].prefix, sizeof o->prefix);
    }
    keep_orders_write(w, d->name, &orders);
    free(rows);
    return 0;
}

static void set_tag(struct device_orders *o)
{
    char *both = mem_printf("%llu %s", (unsigned long long)o->policy_version,
                            (const char *)o->document.data);
    uint8_t digest[DIGEST_MAX];

    digest_of(DIGEST_SHA256, both, strlen(both), digest);
    text_hex(digest, DEVICE_ORDERS_TAG_BYTES, o->tag);
    free(both);
}

int device_orders_make(struct store *store, const struct meta_device *d,
                       struct device_orders *out, struct err *err)
{
    struct buf document = {0};
    struct json_writer w = json_write_start(&document);
    struct json_tree *settings;
    int rc = write_requests(store, d, &w, err);

    if (rc == 0) {
        rc = device_erasures_write(store, d, &w, err);
    }
    if (rc != 0) {
        buf_free(&document);
        return rc;
    }
    json_write_finish(&w);
    settings = json_tree_of(d->settings);
    out->document = document;
    out->policy_version =
        json_u64_or(json_tree_root(settings), "policy.version", 0);
    json_tree_free(settings);
    set_tag(out);
    return 0;
}

void device_orders_reply(struct request *r, const struct device_orders *o)
{
    const char *document = (const char *)o->document.data;
    char message[KEEP_ORDERS_MESSAGE];
    struct buf signature = {0};
    struct err err = {{0}};

    keep_orders_message(document, o->document.len, message);
    if (tls_auto_sign_policy(r->gateway->tls, message, strlen(message),
                             &signature, &err) == 0) {
        char text[BASE64_MAX(PKI_SIGNATURE_MAX)];
        struct json_writer w = json_write_start(&r->reply_body);

        json_write_text(&w, "tag", o->tag);
        json_write_u64(&w, "policy_version", o->policy_version);
        json_write_u64(&w, "time_ms", clock_real_ms());
        json_write_text(&w, "document", document);
        json_write_text(&w, "signature",
                        base64_write(signature.data, signature.len, text));
        reply_json_finish(r, 200, &w);
    } else {
        edge_error(r, 503, "%s", err.text);
    }
    buf_free(&signature);
}

void device_orders_free(struct device_orders *o)
{
    buf_free(&o->document);
}
