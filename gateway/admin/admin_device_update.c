/* GET and POST of /-/devices/groups/updates: the releases of the agent that a
 * group offers (gateway/edge/device_update.h), and how far each has got.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/admin_devices.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/device_update.h"
#include "gateway/http/request.h"
#include "meta/command/command_device.h"
#include "meta/read/meta_device.h"
#include "store/store.h"

#define PAGE 1000
#define NAMED_MAX 20 /* fill a terminal */

/* ---- showing ---- */

/* Counts of the group's devices that take updates for the offer's processor. */
struct progress {
    struct device_offer offer;
    uint64_t devices, selected, updated, failed;
};

struct rollout {
    const char *group;
    struct progress offers[RELEASE_ARCHS];
    size_t offer_count;
    uint64_t unreached; /* devices that none of the offers can reach */
    struct buf named;   /* the first of those, as JSON objects */
};

static void count_progress(struct progress *p, const struct meta_device *d)
{
    const struct release *release = &p->offer.release;
    char *version = json_text(d->report, "version");

    p->devices++;
    p->selected += release_is_in_share(d->name, p->offer.share);
    p->updated += !release_is_newer(release->version, version) &&
                  !json_is(d->report, "update", "trial");
    p->failed += json_is(d->report, "update", "failed") &&
                 json_is(d->report, "update_version", release->version);
    free(version);
}

static const char *why_unreached(const struct meta_device *d)
{
    size_t len;

    if (d->report == NULL || json_find(d->report, "version", &len) == NULL) {
        return "it has not reported yet";
    }
    return json_find(d->report, "arch", &len) == NULL
               ? "it runs without --update-key"
               : "no release is offered for its processor";
}

static void count_device(struct rollout *all, const struct meta_device *d)
{
    if (d->state != META_DEVICE_ENROLLED ||
        !json_is(d->settings, "group", all->group)) {
        return;
    }
    for (size_t i = 0; i < all->offer_count; i++) {
        if (json_is(d->report, "arch", all->offers[i].offer.release.arch)) {
            count_progress(&all->offers[i], d);
            return;
        }
    }
    if (all->unreached++ < NAMED_MAX) {
        buf_str(&all->named, all->named.len > 0 ? ",{" : "{");
        put_json_member(&all->named, "name", d->name, false);
        put_json_member(&all->named, "reason", why_unreached(d), true);
        buf_char(&all->named, '}');
    }
}

static int count_devices(struct meta *m, struct rollout *all, struct err *err)
{
    char after[META_DEVICE_MAX + 1] = "";

    for (size_t count = PAGE; count == PAGE;) {
        struct meta_device *list = NULL;
        int rc = meta_devices(m, after, PAGE, &list, &count, err);
        if (rc != 0) {
            return rc;
        }
        for (size_t i = 0; i < count; i++) {
            count_device(all, &list[i]);
            memcpy(after, list[i].name, sizeof after);
            meta_device_free(&list[i]);
        }
        free(list);
    }
    return 0;
}

static void put_progress(const struct progress *p, struct buf *b)
{
    buf_char(b, '{');
    put_json_member(b, "arch", p->offer.release.arch, false);
    put_json_member(b, "version", p->offer.release.version, false);
    put_json_member(b, "bucket", p->offer.bucket, false);
    put_json_member(b, "key", p->offer.key, false);
    put_json_u64(b, "share", p->offer.share, false);
    put_json_u64(b, "devices", p->devices, false);
    put_json_u64(b, "selected", p->selected, false);
    put_json_u64(b, "updated", p->updated, false);
    put_json_u64(b, "failed", p->failed, true);
    buf_char(b, '}');
}

static void put_rollout(const struct rollout *all, struct buf *b)
{
    buf_str(b, "{\"updates\":[");
    for (size_t i = 0; i < all->offer_count; i++) {
        buf_str(b, i > 0 ? "," : "");
        put_progress(&all->offers[i], b);
    }
    buf_printf(b, "],\"unreached\":%llu,\"unreached_devices\":[%s]}\n",
               (unsigned long long)all->unreached,
               all->named.len > 0 ? (const char *)all->named.data : "");
}

void admin_device_updates(struct request *r)
{
    struct meta_device_group group = {.policy = NULL};
    struct rollout all = {.group = group.name};
    struct err err = {{0}};
    int rc = 0;

    if (!admin_is_ready(r) ||
        !admin_device_group_find(r, request_param(r, "name"), &group)) {
        return;
    }
    for (size_t i = 0; i < RELEASE_ARCHS; i++) {
        all.offer_count +=
            device_offer_read(group.defaults, release_archs[i],
                              &all.offers[all.offer_count].offer);
    }
    if (all.offer_count > 0) {
        rc = count_devices(r->store->meta, &all, &err);
    }
    if (admin_device_ok(r, rc, &err)) {
        reply_json(r);
        put_rollout(&all, &r->reply_body);
    }
    for (size_t i = 0; i < all.offer_count; i++) {
        device_offer_free(&all.offers[i].offer);
    }
    buf_free(&all.named);
    meta_device_group_free(&group);
}

/* ---- changing ---- */

/* Returns ERR_PRECONDITION if the group has changed since @old was read. */
static int replace_defaults(struct request *r, const char *name,
                            const char *old, const struct buf *defaults,
                            struct err *err)
{
    const struct command_device_group g = {
        .name = bytes_of(name),
        .defaults = bytes_of((const char *)defaults->data)};
    int rc;

    if (defaults->len > META_DEVICE_SETTINGS_MAX) {
        return err_set(err, ERR_LIMIT,
                       "the device group's settings would be too large; "
                       "shorten its prefix or the object keys of its releases");
    }
    if (old != NULL && meta_knows_updates(r->store->meta)) {
        COMMAND(&r->command, DEVICE_GROUP_IF, .group = g,
                .read = command_device_digest(bytes_of(old), bytes_of(""),
                                              (uint8_t[META_FINGERPRINT]){0}),
                .time_ms = r->time_ms);
    } else {
        COMMAND(&r->command, DEVICE_GROUP_PUT, .group = g,
                .time_ms = r->time_ms);
    }
    rc = request_propose_wait(r, NULL, err);
    buf_clear(&r->command);
    return rc;
}

int admin_device_group_change(struct request *r, const char *name,
                              const char *terms,
                              const struct device_offer *offer, struct err *err)
{
    int rc = ERR_PRECONDITION;

    for (int i = 0; i < DEVICE_TRIES_MAX && rc == ERR_PRECONDITION; i++) {
        struct meta_device_group old = {.defaults = NULL};
        struct buf defaults = {0};
        rc = meta_device_group_get(r->store->meta, name, &old, err);
        if (rc == 0 || (rc == ERR_NOT_FOUND && terms != NULL)) {
            device_offers_put(terms != NULL ? terms : old.defaults,
                              rc == 0 ? old.defaults : "{}", offer, &defaults);
            rc = replace_defaults(r, name, old.defaults, &defaults, err);
        }
        buf_free(&defaults);
        meta_device_group_free(&old);
    }
    return rc;
}

/* Withdraws the offers for all processors. Their objects may be gone. */
static int withdraw(struct request *r, const struct meta_device_group *g,
                    struct err *err)
{
    int rc = 0;

    for (size_t i = 0; release_archs[i] != NULL && rc == 0; i++) {
        struct device_offer o = {.bucket = NULL};
        if (device_offer_read(g->defaults, release_archs[i], &o)) {
            o.share = 0;
            rc = admin_device_group_change(r, g->name, NULL, &o, err);
            device_offer_free(&o);
        }
    }
    return rc;
}

static int offer(struct request *r, const struct meta_device_group *g,
                 uint64_t share, struct err *err)
{
    const char *bucket = request_param(r, "bucket");
    const char *key = request_param(r, "key");
    struct device_offer o = {.id = r->time_ms, .share = share};
    int rc;

    if (bucket == NULL && key == NULL && share == 0) {
        return withdraw(r, g, err);
    }
    if (bucket == NULL || key == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "bucket, key: both are required, to identify the object "
                       "that holds the release");
    }
    o.bucket = mem_strdup(bucket);
    o.key = mem_strdup(key);
    rc = device_offer_inspect(r->store, &o, err);
    if (rc == 0) {
        rc = admin_device_group_change(r, g->name, NULL, &o, err);
    } else {
        err_wrap(err, rc, "s3://%.64s/%.128s", bucket, key);
    }
    device_offer_free(&o);
    return rc;
}

void admin_device_update_put(struct request *r)
{
    struct meta_device_group group = {.policy = NULL};
    struct err err = {{0}};
    uint64_t share;

    if (!admin_is_ready(r) ||
        !request_param_u64(r, "share", 0, 0, 100, &share)) {
        return;
    }
    if (request_param(r, "share") == NULL) {
        reply_error(r, S3_InvalidArgument, "share: this parameter is required");
    } else if (!meta_knows_updates(r->store->meta)) {
        reply_error(r, S3_PreconditionFailed,
                    "upgrade all servers before offering updates to devices");
    } else if (admin_device_group_find(r, request_param(r, "name"), &group) &&
               admin_device_ok(r, offer(r, &group, share, &err), &err)) {
        admin_device_updates(r);
    }
    meta_device_group_free(&group);
}
