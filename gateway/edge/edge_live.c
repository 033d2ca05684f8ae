/* /-/edge/v1/live: a GET asks whether somebody follows the device, and a POST
 * brings its live pieces in a batch. Both get 200 if so, and otherwise 204.
 * For a GET that may wait, listeners.h asks again when somebody begins. */
#include "gateway/edge/edge_live.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "fleet/batch.h"
#include "fleet/edge_policy.h"
#include "fleet/reading_line.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_terms.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/live/live_hub.h"
#include "meta/tables/devices/meta_device.h"
#include "policy/metadata.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"

static const char *metadata_of(const struct batch_object *o, const char *name)
{
    for (size_t i = 0; i < o->pair_count; i++) {
        if (strcmp(o->pairs[i].name, name) == 0) {
            return o->pairs[i].value;
        }
    }
    return nullptr;
}

static void put_attrs(const struct batch_object *o, const char *device,
                      struct buf *out)
{
    bool is_gathered = metadata_of(o, EDGE_READINGS) != nullptr;

    s3_attrs_begin(out);
    s3_attrs_add(out, METADATA_HEADER METADATA_OWN "device", device);
    for (size_t i = 0; i < o->pair_count; i++) {
        if (!is_gathered || !edge_gather_owns(o->pairs[i].name)) {
            char *name = mem_printf(METADATA_HEADER "%s", o->pairs[i].name);

            s3_attrs_add(out, name, o->pairs[i].value);
            free(name);
        }
    }
}

static void publish(struct request *r, const struct batch_object *o,
                    const char *bucket, enum live_kind kind, bool with_bytes)
{
    struct live_piece piece = {
        .age_ms = (clock_mono_us() - r->start_us) / 1000,
        .received_ms = r->date_ms,
        .taken_ms = o->time_ms,
        .number = r->user->device,
        .first_line = live_first_line(metadata_of(o, EDGE_FIRST_LINE),
                                      metadata_of(o, EDGE_INDEX)),
        .kind = kind,
        .bucket = bucket,
        .key = o->key,
        .device = r->user->name + strlen(ACCESS_DEVICE_PREFIX)};
    struct access_bucket *access = nullptr;
    struct buf attrs = {}, bytes = {};

    CHECK(r->user->device != 0);
    if (access_bucket(r->store, bucket, &access, nullptr) != 0) {
        return;
    }
    piece.site = access->site;
    access_bucket_free(access);
    put_attrs(o, piece.device, &attrs);
    piece.attrs = attrs.data;
    piece.attrs_len = attrs.len;
    if (with_bytes) {
        batch_content(o, &bytes);
    }
    piece.bytes = bytes.data;
    piece.len = bytes.len;
    live_hub_publish(r->gateway->live, &piece);
    buf_free(&attrs);
    buf_free(&bytes);
}

static bool may_have_readings(const struct batch_object *o)
{
    if (o->content_type != nullptr &&
        strcmp(o->content_type, LIVE_CONTENT_TYPE) == 0) {
        return true;
    }
    return o->len > 0 && o->len <= GATHER_SMALL + GATHER_SEAL_BYTES &&
           metadata_of(o, GATHER_WATCHED) == nullptr;
}

void edge_live_stored(struct request *r, const struct batch_object *o,
                      const char *bucket, bool is_backlog)
{
    bool is_gathered = metadata_of(o, EDGE_READINGS) != nullptr;

    if ((is_gathered || !is_backlog) && may_have_readings(o) &&
        live_hub_is_followed(r->gateway->live, bucket, o->key)) {
        publish(r, o, bucket, is_gathered ? LIVE_GATHERED : LIVE_STORED,
                !is_backlog);
    }
}

/* A piece needs the right that its object will need, or it is left out. */
static void take_piece(struct request *r, const struct batch_object *o,
                       const char *bucket)
{
    const char *why;

    if ((o->flags & ~BATCH_SEALED) == 0 && s3_bucket_name_valid(bucket, &why) &&
        strlen(o->key) <= META_KEY_MAX && text_utf8(o->key, strlen(o->key)) &&
        edge_batch_may_put(r, o, bucket)) {
        publish(r, o, bucket, LIVE_PIECE, true);
    }
}

static int take_pieces(struct request *r, const char *bucket, struct err *err)
{
    struct batch_reader reader;
    bool more = true;
    int rc = batch_open(&reader, r->document.data, r->document.len, err);

    while (rc == 0 && more) {
        struct batch_object o;

        rc = batch_next(&reader, &o, &more, err);
        if (rc == 0 && more) {
            take_piece(r, &o, o.bucket != nullptr ? o.bucket : bucket);
        }
    }
    return rc;
}

static bool is_followed(const void *arg, const char *bucket, const char *prefix)
{
    const struct request *r = arg;

    return live_hub_is_followed(r->gateway->live, bucket, prefix);
}

/* The former owner may follow until the device has changed hands. */
static bool is_followed_by_former(struct request *r,
                                  const struct meta_device *d)
{
    return device_handover_any_former(d, is_followed, r) &&
           handover_is_unconfirmed(device_handover_state(d));
}

static void answer(struct request *r, const struct meta_device *d)
{
    char *bucket = device_setting(d, "bucket");
    char *prefix = device_setting(d, "prefix");
    struct err err = {};

    if (!is_followed(r, bucket, prefix) && !is_followed_by_former(r, d)) {
        reply(r, 204);
    } else if (r->op == S3_OP_EdgeLive && take_pieces(r, bucket, &err) != 0) {
        edge_error(r, 400, "%s", err.text);
    } else {
        reply(r, 200);
    }
    free(bucket);
    free(prefix);
}

void edge_live(struct request *r)
{
    struct meta_device d = {};
    struct err err = {};
    int rc = meta_device_local(r->store->meta, r->user->device, &d, &err);

    if (rc == 0 && d.state == META_DEVICE_ENROLLED) {
        answer(r, &d);
    } else if (rc == 0 || rc == ERR_NOT_FOUND) {
        edge_error(r, 403, "the device is not enrolled, or was revoked");
    } else {
        edge_error(r, 503, "%s", err.text);
    }
    meta_device_free(&d);
}
