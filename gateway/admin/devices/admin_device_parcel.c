/* GET and POST of /-/devices/groups/parcels: the parcel that a group offers
 * (gateway/edge/device_parcel.h), and how far each of its devices has got.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal/seal_key.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/admin/devices/admin_rollouts.h"
#include "gateway/edge/device_parcel.h"
#include "gateway/edge/device_terms.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/history/meta_timeline.h"
#include "policy/store_policy.h"
#include "store/devices/rollouts.h"
#include "store/documents/bucket_policy.h"
#include "store/store.h"

/* A group, as it was read once. */
struct view {
    struct meta_device_group group;
    struct parcel_offers offers;
    struct rollout rollout; /* of the newest, if there is one */
    char *place;            /* "BUCKET/PREFIX" of its devices */
    struct parcel parcel;   /* the newest, once it is loaded */
};

static int view_read(struct request *r, struct view *v, struct err *err)
{
    int rc = admin_device_group_find(r, admin_param(r, "name"), &v->group, err);

    if (rc == 0) {
        const struct json_node *terms;
        device_parcels_read(v->group.defaults, &v->offers);
        terms = json_tree_root(v->offers.defaults);
        CHECK(rollout_read(terms, ROLLOUT_OF_PARCEL, &v->rollout) ==
              (v->offers.count > 0));
        v->place = mem_printf("%s/%s", json_text_or(terms, "bucket", ""),
                              json_text_or(terms, "prefix", ""));
    }
    return rc;
}

static void view_free(struct view *v)
{
    meta_device_group_free(&v->group);
    device_parcels_free(&v->offers);
    parcel_free(&v->parcel);
    free(v->place);
}

/* ---- showing ---- */

static void put_device(struct request *r, const struct view *v,
                       const struct meta_device *d)
{
    [[gnu::cleanup(rollout_member_free)]] struct rollout_member member = {};

    rollout_member_read(d, &member);
    const struct json_node *report = member.device.report;
    const struct rollout_standing s =
        rollout_standing_of(&v->rollout, &member.device, r->time_ms);
    uint64_t serial = json_u64_or(report, "parcel_serial", 0);
    uint64_t missing = json_u64_or(report, "parcel_missing", UINT64_MAX);
    uint64_t bytes = v->parcel.bytes;
    struct json_writer *w = r->json;

    json_write_object(w, NULL);
    json_write_text(w, "name", d->name);
    json_write_text(w, "state", rollout_state_name(s.state));
    json_write_text(w, "reason", s.reason);
    if (serial == v->parcel.serial && bytes > 0 && missing <= bytes) {
        json_write_u64(w, "percent", (bytes - missing) * 100 / bytes);
    }
    json_write_u64(w, "serial", serial);
    json_write_u64(w, "files_serial", json_u64_or(report, "parcel_files", 0));
    json_write_u64(w, "seen_ms", d->seen_ms);
    json_write_end(w);
}

static bool is_member(const struct view *v, const struct meta_device *d)
{
    return d->state == META_DEVICE_ENROLLED &&
           device_setting_is(d, "group", v->group.name);
}

/* Writes up to @max enrolled members after ?after, or only ?device. */
static int put_devices(struct request *r, const struct view *v, uint64_t max,
                       struct err *err)
{
    const char *only = admin_param(r, "device");
    struct device_walk walk = device_walk(r->store->meta, err);
    const struct meta_device *d;

    if (only != NULL) {
        struct meta_device one = {.policy = NULL};
        int rc = admin_device_find(r, only, &one, err);
        if (rc == 0 && is_member(v, &one)) {
            put_device(r, v, &one);
        }
        meta_device_free(&one);
        return rc;
    }
    walk.after = admin_param_text(r, "after");
    while (max > 0 && (d = device_walk_next(&walk)) != NULL) {
        if (is_member(v, d)) {
            put_device(r, v, d);
            max--;
        }
    }
    return device_walk_close(&walk);
}

static void put_content(const struct parcel *p, struct json_writer *w)
{
    json_write_array(w, "recipients");
    for (size_t i = 0; i < p->recipient_count; i++) {
        json_write_text(w, NULL, p->recipients[i]);
    }
    json_write_end(w);
    json_write_u64(w, "bytes", p->bytes);
    json_write_array(w, "files");
    for (size_t i = 0; i < p->file_count; i++) {
        json_write_object(w, NULL);
        json_write_text(w, "path", p->files[i].path);
        json_write_u64(w, "size", p->files[i].size);
        json_write_text(w, "sha256", p->files[i].sha256);
        json_write_end(w);
    }
    json_write_end(w);
    json_write_text(w, "text", p->text != NULL ? p->text : "");
}

static int put_sources(struct request *r, const struct view *v, struct err *err)
{
    const struct parcel_file *f = &v->parcel.sources;
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    if (f->size == 0) {
        return 0;
    }
    int rc = device_parcel_fetch(r->store, &v->offers.items[0], f->sha256, 0,
                                 f->size, &text, err);

    if (rc == 0) {
        buf_char(&text, '\0');
        json_write_text(r->json, "sources", (const char *)text.data);
    }
    return rc;
}

/* The devices are shown even if the parcel's objects are gone. */
static void put_parcel(struct request *r, struct view *v)
{
    const struct parcel_offer *o = &v->offers.items[0];
    struct json_writer *w = r->json;
    struct err why = {{0}};

    json_write_object(w, "parcel");
    json_write_u64(w, "serial", o->serial);
    json_write_u64(w, "share", o->share);
    json_write_u64(w, "halted_ms", v->rollout.halted_ms);
    json_write_text(w, "sha256", o->sha256);
    json_write_text(w, "bucket", o->bucket);
    json_write_text(w, "prefix", o->prefix);
    json_write_bool(w, "restored",
                    o->era != meta_point_now(r->store->meta, 0).era);
    if (v->offers.count > 1) {
        json_write_u64(w, "earlier_serial", v->offers.items[1].serial);
    }
    if (device_parcel_load(r->store, o, &v->parcel, &why) != 0 ||
        device_parcel_check_files(r->store, o, &v->parcel, &why) != 0 ||
        put_sources(r, v, &why) != 0) {
        json_write_text(w, "error", why.text);
    }
    put_content(&v->parcel, w);
    json_write_end(w);
}

int admin_device_parcels(struct request *r, struct err *err)
{
    struct view v = {.place = NULL};
    uint64_t max = admin_number(r, "max");
    int rc;

    rc = view_read(r, &v, err);
    if (rc == 0) {
        json_write_u64(r->json, "now_ms", r->time_ms);
        json_write_text(r->json, "place", v.place);
        json_write_text(
            r->json, "seal",
            json_text_or(json_tree_root(v.offers.defaults), "seal", ""));
        if (v.offers.count > 0) {
            put_parcel(r, &v);
        }
        json_write_array(r->json, "devices");
        rc = v.offers.count > 0 ? put_devices(r, &v, max, err) : 0;
    }
    view_free(&v);
    return admin_device_error(r, rc, err);
}

/* ---- changing ---- */

/* Returns a rule for keys below @prefix that does not allow @recipient. */
static const struct store_rule *rule_against(const struct store_policy *p,
                                             const char *prefix,
                                             const char *recipient)
{
    uint8_t id[SEAL_RECIPIENT_ID];
    struct seal_recipient key;

    if (p == NULL || seal_recipient_parse(recipient, &key, NULL) != 0) {
        return NULL;
    }
    seal_recipient_id(&key, id);
    for (const struct store_rule *rule = p->rules; rule < p->rules + p->count;
         rule++) {
        bool allows = rule->recipient_count == 0 ||
                      !key_scope_overlaps(rule->keys, key_prefix(prefix));
        for (size_t i = 0; i < rule->recipient_count; i++) {
            allows = allows || memcmp(rule->recipients[i], id, sizeof id) == 0;
        }
        if (!allows) {
            return rule;
        }
    }
    return NULL;
}

/* A device cannot seal its objects again, so what the bucket's policy refuses
 * would stay on it. */
static int check_recipients(struct request *r, const struct view *v,
                            struct err *err)
{
    const struct json_node *terms = json_tree_root(v->offers.defaults);
    struct store_policy *policy;
    struct meta_bucket bucket;
    int rc = meta_bucket_get(r->store->meta, json_text_or(terms, "bucket", ""),
                             &bucket, err);

    if (rc != 0) {
        return rc == ERR_NO_BUCKET ? 0 : rc;
    }
    policy = policy_of_bucket(&bucket);
    meta_bucket_free(&bucket);
    for (size_t i = 0; i < v->parcel.recipient_count && rc == 0; i++) {
        const struct store_rule *rule = rule_against(
            policy, json_text_or(terms, "prefix", ""), v->parcel.recipients[i]);
        if (rule != NULL) {
            rc = err_set(
                err, ERR_BAD_INPUT,
                "the rule \"%s\" of the bucket's policy would refuse objects "
                "for the recipient %s; add it to the policy first",
                rule->name, v->parcel.recipients[i]);
        }
    }
    store_policy_free(policy);
    return rc;
}

/* Completes @o, which names a new parcel, or refuses it. */
static int inspect(struct request *r, struct view *v, struct parcel_offer *o,
                   struct err *err)
{
    const struct parcel_offer *old = &v->offers.items[0];
    const struct parcel *p = &v->parcel;
    int rc = device_parcel_load(r->store, o, &v->parcel, err);

    if (rc != 0) {
        return rc;
    }
    o->serial = p->serial;
    o->size = p->len;
    o->has_sources = p->sources.size > 0;
    o->era = meta_point_now(r->store->meta, 0).era;
    if (strcmp(p->place, v->place) != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "the parcel is not for the group's bucket and prefix");
    }
    if (p->recipient_count > 0 &&
        json_is_text(json_tree_root(v->offers.defaults), "seal", "cluster")) {
        return err_set(err, ERR_BAD_INPUT,
                       "the parcel has recipients, but the group seals to the "
                       "cluster");
    }
    if (p->serial <= old->serial && strcmp(o->sha256, old->sha256) != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "the parcel is not newer than parcel %llu",
                       (unsigned long long)old->serial);
    }
    rc = p->recipient_count > 0 ? check_recipients(r, v, err) : 0;
    return rc != 0 ? rc : device_parcel_check_files(r->store, o, p, err);
}

static int make_offer(struct request *r, struct view *v, struct parcel_offer *o,
                      struct err *err)
{
    const char *previous = admin_param(r, "previous");
    bool any = v->offers.count > 0;

    if (previous != NULL &&
        strcmp(previous, any ? v->offers.items[0].sha256 : "none") != 0) {
        return err_set(
            err, ERR_PRECONDITION,
            "previous: another parcel was sent to the group meanwhile");
    }
    if (admin_param(r, "sha256") == NULL) {
        *o = v->offers.items[0];
        return any ? 0
                   : err_set(err, ERR_BAD_INPUT,
                             "no parcel was sent to the group");
    }
    *o = (struct parcel_offer){.sha256 = admin_param(r, "sha256"),
                               .bucket = admin_param(r, "bucket"),
                               .prefix = admin_param_text(r, "prefix")};
    if (!parcel_is_digest(o->sha256) || o->bucket == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "bucket, sha256: both are required, the second in "
                       "lower-case hex, to identify the parcel's object");
    }
    char *key = device_parcel_key(o, o->sha256);
    int rc = admin_device_require_object(r, o->bucket, key, err);

    free(key);
    return rc != 0 ? rc : inspect(r, v, o, err);
}

/* Returns ERR_BUSY if another request changed the group meanwhile. */
static int change(struct request *r, uint64_t share, bool *is_outdated,
                  struct err *err)
{
    struct view v = {.place = NULL};
    struct parcel_offer o = {.id = 0};
    struct buf defaults = {0};
    int rc = view_read(r, &v, err);

    rc = rc == 0 ? make_offer(r, &v, &o, err) : rc;
    if (rc == 0) {
        uint64_t last = v.offers.items[0].id;
        o.id = r->time_ms > last ? r->time_ms : last + 1;
        o.share = share;
        device_parcels_put(v.group.defaults, &o, &defaults);
        rc = admin_rollout_step(r, v.group.defaults, ROLLOUT_OF_PARCEL,
                                &defaults, err);
    }
    if (rc == 0) {
        rc = admin_device_group_replace(r, v.group.name, v.group.defaults,
                                        &defaults, err);
        *is_outdated = rc == ERR_PRECONDITION;
    }
    buf_free(&defaults);
    view_free(&v);
    return rc;
}

int admin_device_parcel_put(struct request *r, struct err *err)
{
    uint64_t share = admin_number(r, "share");
    bool is_outdated = false;
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, is_outdated, &rc, err); i++) {
        is_outdated = false;
        rc = change(r, share, &is_outdated, err);
    }
    return admin_device_error(r, rc, err);
}
