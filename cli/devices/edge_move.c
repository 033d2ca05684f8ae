#include "cli/devices/edge_move.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/devices/edge_groups.h"
#include "cli/frame/answer.h"
#include "crypto/tls/pki.h"
#include "fleet/handover.h"

/* ---- the order ---- */

/* The recipients are never taken from the server, which might name its own. */
static void write_order(const struct edge_options *o, const char *name,
                        const char *key_sha256, const char *bucket,
                        const char *prefix, struct buf *out)
{
    struct json_writer w = json_write_start(out);

    json_write_u64(&w, HANDOVER_MAGIC, 1);
    json_write_u64(&w, "serial", clock_real_ms());
    cli_write_texts(&w, STRINGS("device", name, "key", key_sha256, "bucket",
                                bucket, "prefix", prefix));
    if (o->recipient.count > 0) {
        json_write_array(&w, "recipients");
    }
    for (size_t i = 0; i < o->recipient.count; i++) {
        json_write_text(&w, nullptr, o->recipient.items[i]);
    }
    json_write_finish(&w);
}

/* Appends the request that carries @order with its signature. */
static int sign(const struct edge_options *o, const char *name,
                const struct buf *order, struct buf *out, struct err *err)
{
    [[gnu::cleanup(buf_wipe)]] struct buf key = {};
    [[gnu::cleanup(buf_free)]] struct buf signature = {};
    char hex[2 * PKI_SIGNATURE_MAX + 1];
    int rc = text_file_value(o->key, PKI_PEM_MAX, &key, err);

    if (rc == 0) {
        rc = pki_sign(&key, order->data, order->len, &signature, err);
    }
    if (rc != 0) {
        return err_wrap(err, rc, "--key");
    }
    struct json_writer w = json_write_start(out);

    cli_write_texts(&w, STRINGS("name", name, "group", o->group, "order",
                                (const char *)order->data, "signature",
                                text_hex(signature.data, signature.len, hex)));
    json_write_finish(&w);
    return 0;
}

static int send_order(const struct edge_options *o, const char *name,
                      const struct json_node *device,
                      const struct json_node *group, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf order = {}, body = {}, prefix = {};
    const char *bucket = answer_text(group, "defaults.bucket");

    if (answer_at(device, "key_sha256?") == nullptr) {
        return err_set(err, ERR_UNSUPPORTED,
                       "a device can change hands only after all servers are "
                       "upgraded to 0.9.0");
    }
    if (o->recipient.count == 0 &&
        !answer_is(group, "defaults.seal", "cluster")) {
        return err_set(err, ERR_BAD_INPUT,
                       "--recipient is required: give each public key of the "
                       "new owner, because no server may choose what you sign");
    }
    buf_printf(&prefix, "%s%s/", answer_text(group, "defaults.prefix"), name);
    write_order(o, name, answer_text(device, "key_sha256"), bucket,
                (const char *)prefix.data, &order);
    int rc = sign(o, name, &order, &body, err);

    if (rc == 0) {
        rc = edge_change(o, "/-/devices/handover", nullptr, &body, err);
    }
    if (rc == 0 && !o->common.json) {
        answer_print(
            group,
            "Signed the order for s3://{defaults.bucket}/{defaults.prefix}");
        printf(
            "%s/.\n%s is changing hands, and learns of it with its next "
            "report. godwit edge show %s\ntells from when its data is the new "
            "owner's.\n",
            name, name, name);
    }
    return rc;
}

static int hand_over(const struct edge_options *o, const char *name,
                     struct err *err)
{
    [[gnu::cleanup(answer_free)]] struct answer devices = {}, groups = {};
    const struct json_node *group;

    if (o->group == nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--group is required with --key: the new owner's group");
    }
    if (o->bucket != nullptr || o->prefix != nullptr) {
        return err_set(
            err, ERR_BAD_INPUT,
            "the device gets the bucket and prefix of its new group; "
            "set them with godwit edge group");
    }
    int rc = cli_ask(&o->common, "GET", "/-/devices", STRINGS("name", name),
                     &devices, err);

    if (rc == 0) {
        rc = edge_group_find(o, &groups, &group, err);
    }
    if (rc != 0) {
        return rc;
    }
    return send_order(o, name, json_first(devices.root, "devices"), group, err);
}

int edge_move(const struct edge_options *o, const char *device, struct err *err)
{
    if (o->key != nullptr) {
        return hand_over(o, device, err);
    }
    if (o->recipient.count > 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--recipient needs --key, because a device takes new "
                       "keys only from a signed order");
    }
    return edge_change(
        o, "/-/devices/move",
        STRINGS("name", device, "group", o->group != nullptr ? o->group : ""),
        nullptr, err);
}

/* ---- showing ---- */

bool edge_move_is_unconfirmed(const struct json_node *device)
{
    return answer_is(device, "handover_state?", "changing") ||
           answer_is(device, "handover_state?", "refused");
}

void edge_move_print(const struct json_node *device)
{
    if (edge_move_is_unconfirmed(device)) {
        printf("handover      changing hands: the device has %s the order",
               answer_is(device, "handover_state", "refused")
                   ? "refused"
                   : "not confirmed");
        answer_print_set(device, ", because {report.handover_reason?}");
        printf(
            "\n              Until it confirms, its data is its former "
            "owner's.\n");
    } else {
        answer_print_set(device, "changed hands {report.handover_ms?:time}\n");
    }
    answer_print_each(device, "settings.handover.former?",
                      "older data to s3://{bucket}/{prefix}\n");
}
