/* What devices say of themselves and are told: POST /-/edge/v1/report and GET
 * /-/edge/v1/settings, /-/edge/v1/update and /-/edge/v1/parcel.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "base/text.h"
#include "fleet/agent_needs.h"
#include "fleet/habit.h"
#include "fleet/rollout.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/edge_auth.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_parcel.h"
#include "gateway/edge/device_policy.h"
#include "gateway/edge/device_rollouts.h"
#include "gateway/edge/device_update.h"
#include "gateway/http/request.h"
#include "gateway/s3/access_line.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

/* Returns NULL if an error reply was sent. A newer agent may report members
 * that are unknown here. */
static struct json_tree *read_report(struct request *r)
{
    struct json_tree *tree = NULL;
    struct err err = {{0}};

    if (r->document.len > META_DEVICE_REPORT_MAX) {
        edge_error(r, 413, "a report may have at most %d bytes",
                   META_DEVICE_REPORT_MAX);
    } else if (json_tree_read(r->document.data, r->document.len, &tree, &err) !=
               0) {
        edge_error(r, 400, "report: %s", err.text);
    } else if (json_tree_root(tree)->kind != JSON_OBJECT) {
        edge_error(r, 400, "report: not an object");
    } else {
        return tree;
    }
    json_tree_free(tree);
    return NULL;
}

/* Only a device that takes updates reports its processor. If the catalogue
 * cannot be read, the device is told nothing and goes on as before. */
static void tell_offer(struct request *r, const struct meta_device *d,
                       const struct json_node *report)
{
    const char *arch = json_text_or(report, "arch", "");
    const char *version = json_text_or(report, "version", "");
    struct device_offer o = {.bucket = NULL};
    struct buf line = {0};
    int rc = *arch != '\0'
                 ? device_offer_find(r->store, d, report, arch, &o, NULL)
                 : ERR_UNSUPPORTED;

    if (rc == 0 && release_is_newer(o.release.version, version)) {
        release_format(&o.release, &line);
        reply_header(r, "x-godwit-update", "%llu %s", (unsigned long long)o.id,
                     (char *)line.data);
    } else if (rc == 0 || rc == ERR_NOT_FOUND) {
        reply_header(r, "x-godwit-update", "none");
    }
    buf_free(&line);
    device_offer_free(&o);
}

/* As for updates, only a device that takes parcels is told of them. */
static void tell_parcel(struct request *r, const struct meta_device *d,
                        const struct json_node *report)
{
    struct parcel_offers all;
    const struct parcel_offer *o;

    if (json_at(report, "parcel") == NULL ||
        device_parcels_of(r->store, d, &all, NULL) != 0) {
        return;
    }
    o = device_parcel_for(&all, d->name, report);
    if (o != NULL) {
        reply_header(r, "x-godwit-parcel", "%llu %llu %s",
                     (unsigned long long)o->id, (unsigned long long)o->size,
                     o->sha256);
    } else {
        reply_header(r, "x-godwit-parcel", "none");
    }
    device_parcels_free(&all);
}

/* The version makes the device fetch a new policy. The floor shows it whether a
 * copy of it has delivered. */
static void tell_state(struct request *r, const struct json_node *report)
{
    struct meta_device d = {.policy = NULL};

    if (meta_device_local(r->store->meta, r->user->device, &d, NULL) == 0) {
        struct json_tree *settings = json_tree_of(d.settings);
        reply_header(r, "x-godwit-policy", "%llu",
                     (unsigned long long)json_u64_or(json_tree_root(settings),
                                                     "policy.version", 0));
        reply_header(r, "x-godwit-floor", "%llu",
                     (unsigned long long)meta_device_floor(r->store->meta,
                                                           d.number, d.floor));
        tell_offer(r, &d, report);
        /* It would refuse its new group's parcel before it has changed hands.
         */
        if (handover_is_unconfirmed(handover_state_of(json_tree_root(settings),
                                                      d.number, report))) {
            reply_header(r, "x-godwit-parcel", "none");
        } else {
            tell_parcel(r, &d, report);
        }
        json_tree_free(settings);
        meta_device_free(&d);
    }
}

/* Makes the command that stores the report with the device's updated habit.
 * Returns true if a rollout may have to halt for it. */
static bool make_command(struct request *r, const struct json_node *parsed)
{
    struct meta_device d = {.policy = NULL};
    const struct buf *report = &r->document;
    const struct agent_release agent =
        agent_release_named(request_header(r, "user-agent"));
    struct buf stored = {0};
    struct err err = {{0}};
    struct json_tree *before;
    struct habit habit;
    bool is_failure;

    if (meta_device_local(r->store->meta, r->user->device, &d, NULL) == 0 &&
        device_policy_insist(r, &d, parsed, &err) != 0) {
        log_line(LOG_WARN, "could not give a policy a higher version", "device",
                 d.name, "err", err.text, NULL);
    }
    if (device_handover_settle(r, &d, parsed, &err) != 0) {
        /* The next report tries again. */
        log_line(LOG_WARN, "could not end a device's former rights", "device",
                 d.name, "err", err.text, nullptr);
    }
    habit_read(d.report, &habit);
    habit_note(&habit, d.seen_ms, r->time_ms);
    before = json_tree_of(d.report);
    habit_note_losses(&habit, json_tree_root(before), parsed, r->time_ms);
    json_tree_free(before);
    memcpy(habit.agent, agent.name, sizeof habit.agent);
    is_failure = device_rollouts_report(r, &d, parsed, &habit);
    habit_put(&habit, (const char *)report->data, report->len, &stored);
    if (stored.len <= META_DEVICE_REPORT_MAX) {
        report = &stored;
    }
    COMMAND(&r->command, DEVICE_REPORT, .number = r->user->device,
            .report = bytes_of_buf(report), .time_ms = r->time_ms);
    buf_free(&stored);
    meta_device_free(&d);
    return is_failure;
}

void edge_report(struct request *r)
{
    struct json_tree *report = read_report(r);
    struct err err = {{0}};
    int rc;

    if (report == NULL) {
        return;
    }
    const bool is_failure = make_command(r, json_tree_root(report));

    rc = meta_propose_wait(r->store->meta, &r->command, NULL, &err);
    buf_clear(&r->command);
    if (is_failure) {
        job_wake(jobs_find(r->store->jobs, "devices"));
    }
    if (rc == 0) {
        reply(r, 204);
        tell_state(r, json_tree_root(report));
    } else if (rc == ERR_DENIED) {
        edge_error(r, 403, "the device is not enrolled, or was revoked");
    } else {
        edge_error(r, 503, "%s", err.text);
    }
    json_tree_free(report);
}

void edge_settings(struct request *r)
{
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};

    if (meta_device_local(r->store->meta, r->user->device, &d, &err) != 0) {
        edge_error(r, 503, "%s", err.text);
        return;
    }
    reply_json(r);
    device_handover_put_settings(&d, request_header(r, "user-agent"),
                                 &r->reply_body);
    meta_device_free(&d);
}

static void log_piece(struct request *r, const char *bucket, const char *key)
{
    const struct access_line_object o = {.operation = "REST.GET.OBJECT",
                                         .bucket = bucket,
                                         .key = key,
                                         .status = 206};

    audit_key(r, "GetObject", bucket, key, META_VERSION_CURRENT, false);
    access_line_object(r, &o);
}

/* The piece is in r->reply_body. */
static void reply_piece(struct request *r, int rc, const struct err *err)
{
    if (rc == 0) {
        reply_typed(r, 200, "application/octet-stream");
    } else {
        buf_clear(&r->reply_body);
        edge_error(r,
                   rc == ERR_NOT_FOUND ? 404
                   : rc == ERR_RANGE   ? 400
                                       : 503,
                   "%s", err->text);
    }
}

/* Appends the piece of the offered program that the request names. */
static int read_piece(struct request *r, const struct device_offer *o,
                      struct buf *out, struct err *err)
{
    char hex[2 * PRIM_SHA256 + 1];
    uint64_t offset, bytes;

    if (strcmp(request_param_text(r, "sha256"),
               text_hex(o->release.sha256, PRIM_SHA256, hex)) != 0) {
        return err_set(err, ERR_NOT_FOUND,
                       "this release is not offered to the device");
    }
    if (!text_u64(request_param_text(r, "offset"), &offset) ||
        !text_u64(request_param_text(r, "bytes"), &bytes) || bytes == 0 ||
        bytes > RELEASE_PIECE_MAX || offset > o->release.size ||
        bytes > o->release.size - offset) {
        return err_set(err, ERR_RANGE,
                       "offset, bytes: these parameters must select a range of "
                       "1 to %u bytes within the update's program file",
                       RELEASE_PIECE_MAX);
    }
    return device_offer_fetch(r->store, o, offset, (size_t)bytes, out, err);
}

void edge_update(struct request *r)
{
    struct meta_device d = {.policy = NULL};
    struct device_offer o = {.bucket = NULL};
    struct err err = {{0}};
    int rc = meta_device_local(r->store->meta, r->user->device, &d, &err);

    if (rc == 0) {
        rc = device_offer_find(r->store, &d, NULL,
                               request_param_text(r, "arch"), &o, &err);
    }
    if (rc == 0) {
        rc = read_piece(r, &o, &r->reply_body, &err);
    }
    if (rc == 0) {
        log_piece(r, o.bucket, o.key);
    }
    reply_piece(r, rc, &err);
    device_offer_free(&o);
    meta_device_free(&d);
}

static int read_parcel_piece(struct request *r, const struct parcel_offer *o,
                             struct err *err)
{
    const char *sha256 = request_param_text(r, "sha256");
    uint64_t offset = UINT64_MAX, bytes = 0; /* out of range, unless given */

    if (o == NULL) {
        return err_set(err, ERR_NOT_FOUND,
                       "no parcel is offered to this device");
    }
    (void)text_u64(request_param_text(r, "offset"), &offset);
    (void)text_u64(request_param_text(r, "bytes"), &bytes);
    int rc = device_parcel_fetch(r->store, o, sha256, offset, bytes,
                                 &r->reply_body, err);

    if (rc == 0) {
        char *key = device_parcel_key(o, sha256);

        log_piece(r, o->bucket, key);
        free(key);
    }
    return rc;
}

void edge_parcel(struct request *r)
{
    struct meta_device d = {.policy = NULL};
    struct parcel_offers all = {.count = 0};
    struct err err = {{0}};
    int rc = meta_device_local(r->store->meta, r->user->device, &d, &err);

    rc = rc == 0 ? device_parcels_of(r->store, &d, &all, &err) : rc;
    if (rc == 0) {
        const struct parcel_offer *o = device_parcel_for(&all, d.name, NULL);

        rc = read_parcel_piece(r, o, &err);
        /* A halt offers the earlier parcel, but ends no download. */
        if (rc == ERR_NOT_FOUND && o == all.items && all.count > 1 &&
            rollout_holds_back(json_tree_root(all.defaults), ROLLOUT_OF_PARCEL,
                               NULL)) {
            rc = read_parcel_piece(r, o + 1, &err);
        }
    }
    reply_piece(r, rc, &err);
    device_parcels_free(&all);
    meta_device_free(&d);
}
