/* GET and POST of /-/devices/groups/updates: the releases of the agent that a
 * group offers (gateway/edge/device_update.h), and how far each has got.
 */
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/admin/devices/admin_rollouts.h"
#include "gateway/edge/device_terms.h"
#include "gateway/edge/device_update.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "store/devices/rollouts.h"
#include "store/store.h"

#define NAMED_MAX 20 /* fill a terminal */

/* ---- showing ---- */

/* Counts of the group's devices that take updates for the offer's processor. */
struct progress {
    struct device_offer offer;
    struct rollout rollout;
    uint64_t devices, selected, updated, failed;
};

struct census {
    const char *group;
    uint64_t now_ms;
    struct progress offers[RELEASE_ARCHS];
    size_t offer_count;
    uint64_t unreached; /* devices that none of the offers can reach */
    struct {
        char name[META_DEVICE_MAX + 1];
        const char *reason;
    } named[NAMED_MAX]; /* the first of those */
};

static void count_progress(struct progress *p, const struct rollout_device *d,
                           uint64_t now_ms)
{
    enum rollout_state state =
        rollout_standing_of(&p->rollout, d, now_ms).state;

    p->devices++;
    p->selected += release_is_in_share(d->name, p->offer.share);
    p->updated += state == ROLLOUT_CURRENT;
    p->failed += state == ROLLOUT_FAILED;
}

static const char *why_unreached(const struct json_node *report)
{
    return json_at(report, "version") == NULL ? "it has not reported yet"
           : json_at(report, "arch") == NULL
               ? "it runs without --update-key"
               : "no release is offered for its processor";
}

static void count_device(struct census *all, const struct rollout_device *d)
{
    const struct json_node *report = d->report;

    for (size_t i = 0; i < all->offer_count; i++) {
        if (json_is_text(report, "arch", all->offers[i].offer.release.arch)) {
            count_progress(&all->offers[i], d, all->now_ms);
            return;
        }
    }
    if (all->unreached < NAMED_MAX) {
        strcpy(all->named[all->unreached].name, d->name);
        all->named[all->unreached].reason = why_unreached(report);
    }
    all->unreached++;
}

static int count_devices(struct meta *m, struct census *all, struct err *err)
{
    struct device_walk walk = device_walk(m, err);
    const struct meta_device *d;

    while ((d = device_walk_next(&walk)) != NULL) {
        if (d->state == META_DEVICE_ENROLLED &&
            device_setting_is(d, "group", all->group)) {
            struct rollout_member member;

            rollout_member_read(d, &member);
            count_device(all, &member.device);
            rollout_member_free(&member);
        }
    }
    return device_walk_close(&walk);
}

static void put_progress(const struct progress *p, struct json_writer *w)
{
    json_write_object(w, NULL);
    json_write_text(w, "arch", p->offer.release.arch);
    json_write_text(w, "version", p->offer.release.version);
    json_write_text(w, "bucket", p->offer.bucket);
    json_write_text(w, "key", p->offer.key);
    json_write_u64(w, "share", p->offer.share);
    json_write_u64(w, "halted_ms", p->rollout.halted_ms);
    json_write_u64(w, "devices", p->devices);
    json_write_u64(w, "selected", p->selected);
    json_write_u64(w, "updated", p->updated);
    json_write_u64(w, "failed", p->failed);
    json_write_end(w);
}

static void put_rollout(const struct census *all, struct json_writer *w)
{
    json_write_array(w, "updates");
    for (size_t i = 0; i < all->offer_count; i++) {
        put_progress(&all->offers[i], w);
    }
    json_write_end(w);
    json_write_u64(w, "unreached", all->unreached);
    json_write_array(w, "unreached_devices");
    for (size_t i = 0; i < all->unreached && i < NAMED_MAX; i++) {
        json_write_object(w, NULL);
        json_write_text(w, "name", all->named[i].name);
        json_write_text(w, "reason", all->named[i].reason);
        json_write_end(w);
    }
    json_write_end(w);
}

int admin_device_updates(struct request *r, struct err *err)
{
    struct meta_device_group group = {.policy = NULL};
    struct census all = {.group = group.name, .now_ms = r->time_ms};
    int rc = admin_device_group_find(r, admin_param(r, "name"), &group, err);
    struct json_tree *defaults = json_tree_of(group.defaults);

    for (size_t i = 0; i < RELEASE_ARCHS && rc == 0; i++) {
        struct progress *p = &all.offers[all.offer_count];

        all.offer_count +=
            rollout_read(json_tree_root(defaults), release_archs[i],
                         &p->rollout) &&
            device_offer_read(group.defaults, release_archs[i], &p->offer);
    }
    if (all.offer_count > 0) {
        rc = count_devices(r->store->meta, &all, err);
    }
    put_rollout(&all, r->json);
    for (size_t i = 0; i < all.offer_count; i++) {
        device_offer_free(&all.offers[i].offer);
    }
    json_tree_free(defaults);
    meta_device_group_free(&group);
    return admin_device_error(r, rc, err);
}

/* ---- changing ---- */

int admin_device_group_validate_size(const struct buf *defaults,
                                     struct err *err)
{
    /* A halt must always find room for its time. */
    const size_t most = META_DEVICE_SETTINGS_MAX - ROLLOUTS_MAX * 16;

    if (defaults->len > most) {
        return err_set(err, ERR_LIMIT,
                       "the device group's settings would exceed %zu bytes; "
                       "shorten its prefix or the object keys of its releases "
                       "and parcels",
                       most);
    }
    return 0;
}

int admin_device_group_replace(struct request *r, const char *name,
                               const char *old, const struct buf *defaults,
                               struct err *err)
{
    const struct command_device_group g = {
        .name = bytes_of(name),
        .defaults = bytes_of((const char *)defaults->data)};
    int rc;

    if (admin_device_group_validate_size(defaults, err) != 0) {
        return ERR_LIMIT;
    }
    if (old != NULL) {
        COMMAND(&r->command, DEVICE_GROUP_IF, .group = g,
                .read = REVISION_OF(bytes_of(old), {}).bytes,
                .time_ms = r->time_ms);
    } else {
        COMMAND(&r->command, DEVICE_GROUP_PUT, .group = g,
                .time_ms = r->time_ms);
        revision_add(&r->command, meta_format(r->store->meta),
                     REVISION_OF({}, {}));
    }
    rc = request_propose_wait(r, NULL, err);
    buf_clear(&r->command);
    return rc;
}

/* Changes one offer of the group @name without undoing another change. */
static int change_offer(struct request *r, const char *name,
                        const struct device_offer *offer, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; revision_retry(i, &rc, err); i++) {
        struct meta_device_group old = {.defaults = NULL};
        struct buf defaults = {0};
        rc = meta_device_group_get(r->store->meta, name, &old, err);
        if (rc == 0) {
            device_offers_put(old.defaults, old.defaults, offer, &defaults);
        }
        if (rc == 0 && offer->share > 0) {
            rc = admin_rollout_step(r, old.defaults, offer->release.arch,
                                    &defaults, err);
        }
        if (rc == 0) {
            rc = admin_device_group_replace(r, name, old.defaults, &defaults,
                                            err);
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
            rc = change_offer(r, g->name, &o, err);
            device_offer_free(&o);
        }
    }
    return rc;
}

static int offer(struct request *r, const struct meta_device_group *g,
                 uint64_t share, struct err *err)
{
    const char *bucket = admin_param(r, "bucket");
    const char *key = admin_param(r, "key");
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
    if (admin_device_require_object(r, bucket, key, err) != 0) {
        return ERR_DENIED;
    }
    o.bucket = mem_strdup(bucket);
    o.key = mem_strdup(key);
    rc = device_offer_inspect(r->store, &o, err);
    if (rc == 0) {
        rc = change_offer(r, g->name, &o, err);
    } else {
        err_wrap(err, rc, "s3://%.64s/%.128s", bucket, key);
    }
    device_offer_free(&o);
    return rc;
}

int admin_device_update_put(struct request *r, struct err *err)
{
    struct meta_device_group group = {.policy = NULL};
    uint64_t share = admin_number(r, "share");
    int rc;

    rc = admin_device_group_find(r, admin_param(r, "name"), &group, err);
    rc = rc == 0 ? offer(r, &group, share, err) : rc;
    meta_device_group_free(&group);
    return rc == 0 ? admin_device_updates(r, err)
                   : admin_device_error(r, rc, err);
}
