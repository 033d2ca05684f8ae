/* GET /-/devices/groups/rollouts: how far the policy, the parcel and the
 * updates of a group have got (fleet/rollout.h). And the steps of those
 * rollouts.
 */
#include "gateway/admin/devices/admin_rollouts.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/number.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/devices/admin_devices.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "store/devices/rollouts.h"
#include "store/store.h"

/* Older servers enrol no device in a group that has records of rollouts. */
constexpr uint32_t FORMAT_ROLLOUTS = 15;

static bool is_available(const struct request *r)
{
    return meta_format(r->store->meta) >= FORMAT_ROLLOUTS;
}

/* ---- showing ---- */

static const char *state_of(const struct rollout *o,
                            const struct rollout_progress *p)
{
    if (o->halted_ms != 0) {
        return "halted";
    }
    return p->states[ROLLOUT_CURRENT] + p->states[ROLLOUT_UNABLE] ==
                   p->tally.selected
               ? "done"
               : "running";
}

static void put_subject(const struct rollout *o, struct json_writer *w)
{
    json_write_text(w, "kind", o->kind == ROLLOUT_UPDATE ? "update" : o->name);
    if (o->kind == ROLLOUT_PARCEL) {
        json_write_u64(w, "serial", json_u64_or(o->offer, "serial", 0));
    } else if (o->kind == ROLLOUT_UPDATE) {
        json_write_text(w, "arch", o->name);
        json_write_text(w, "version", o->version);
        json_write_text(w, "bucket", json_text_or(o->offer, "bucket", ""));
        json_write_text(w, "key", json_text_or(o->offer, "key", ""));
    }
}

static void put_rollout(const struct rollout *o,
                        const struct rollout_progress *p, struct json_writer *w)
{
    json_write_object(w, nullptr);
    put_subject(o, w);
    json_write_text(w, "state", state_of(o, p));
    json_write_u64(w, "share", o->share);
    json_write_u64(w, "tolerate", o->tolerate);
    json_write_u64(w, "halted_ms", o->halted_ms);
    json_write_u64(w, "devices", p->devices);
    json_write_u64(w, "selected", p->tally.selected);
    for (enum rollout_state s = 0; s < ROLLOUT_UNSELECTED; s++) {
        json_write_u64(w, rollout_state_name(s), p->states[s]);
    }
    json_write_array(w, "problems");
    for (size_t i = 0; i < p->problem_count; i++) {
        json_write_object(w, nullptr);
        json_write_text(w, "name", p->problems[i].device);
        json_write_text(w, "state", rollout_state_name(p->problems[i].state));
        json_write_text(w, "reason", p->problems[i].reason);
        json_write_end(w);
    }
    json_write_end(w);
    json_write_end(w);
}

int admin_device_rollouts(struct request *r, struct err *err)
{
    [[gnu::cleanup(meta_device_group_free)]] struct meta_device_group g = {};
    [[gnu::cleanup(rollouts_free)]] struct rollouts all = {};
    int rc = admin_device_group_find(r, admin_param(r, "name"), &g, err);

    if (rc != 0) {
        return admin_device_error(r, rc, err);
    }
    rollouts_of(&g, &all);
    if (all.count > 0) {
        rc = rollouts_count(r->store->meta, &all, r->time_ms, err);
    }
    json_write_bool(r->json, "available", is_available(r));
    json_write_array(r->json, "rollouts");
    for (size_t i = 0; i < all.count; i++) {
        put_rollout(&all.items[i], &all.progress[i], r->json);
    }
    return admin_device_error(r, rc, err);
}

/* ---- steps ---- */

/* Finishes the patch of @w, and applies it to @defaults. */
static void apply_patch(struct json_writer *w, struct buf *defaults)
{
    json_write_finish(w);
    struct json_tree *patch = json_tree_of((const char *)w->out->data);

    CHECK(patch != nullptr);
    char *merged =
        json_merge((const char *)defaults->data, json_tree_root(patch));

    buf_clear(defaults);
    buf_str(defaults, merged);
    free(merged);
    json_tree_free(patch);
}

/* Leaves the record @name open in @w. */
static int begin_record(struct request *r, const struct rollout *old,
                        const char *name, bool is_same, struct json_writer *w,
                        struct err *err)
{
    const struct rollout_step step = {.share = admin_number(r, "share"),
                                      .tolerate = admin_number(r, "tolerate"),
                                      .now_ms = r->time_ms,
                                      .is_same = is_same};

    json_write_object(w, "rollouts");
    json_write_object(w, name);
    return rollout_put_step(old, &step, w, err);
}

int admin_rollout_step(struct request *r, const char *before, const char *name,
                       struct buf *defaults, struct err *err)
{
    if (!is_available(r)) {
        return admin_has(r, "tolerate") && admin_number(r, "tolerate") < 100
                   ? err_set(
                         err, ERR_BAD_INPUT,
                         "tolerate: upgrade all servers of the cluster first")
                   : 0;
    }
    struct json_tree *was = json_tree_of(before);
    struct json_tree *is = json_tree_of((const char *)defaults->data);
    [[gnu::cleanup(buf_free)]] struct buf patch = {};
    struct json_writer w = json_write_start(&patch);
    struct rollout old = {}, next = {};
    const bool existed = rollout_read(json_tree_root(was), name, &old);

    CHECK(rollout_read(json_tree_root(is), name, &next));
    const char *what = next.kind == ROLLOUT_PARCEL ? "sha256" : "release";
    int rc = begin_record(
        r, existed ? &old : nullptr, name,
        json_is_text(old.offer, what, json_text_or(next.offer, what, "")), &w,
        err);

    json_tree_free(was);
    json_tree_free(is);
    if (rc == 0) {
        apply_patch(&w, defaults);
    }
    return rc;
}

static bool is_same_policy(const char *a, const char *b)
{
    struct json_tree *none = json_tree_of("{}");
    char *plain_a = json_merge(a, json_tree_root(none));
    char *plain_b = json_merge(b, json_tree_root(none));
    const bool is_same = strcmp(plain_a, plain_b) == 0;

    free(plain_a);
    free(plain_b);
    json_tree_free(none);
    return is_same;
}

static bool goes_to_all(const struct rollout *o)
{
    return o->share == 100 && o->halted_ms == 0;
}

static int end_policy(struct request *r, const struct rollout *old,
                      bool is_same, char **policy, struct json_writer *w,
                      struct err *err)
{
    const bool withdraws = admin_has(r, "share");

    if (withdraws && !is_same) {
        return err_set(err, ERR_BAD_INPUT,
                       "share: 0 withdraws a rollout, and changes no field");
    }
    if (old == nullptr) {
        return 0;
    }
    if (withdraws) {
        free(*policy);
        *policy = mem_strdup(json_text_or(old->offer, "earlier", "{}"));
    } else if (!goes_to_all(old)) {
        return err_set(err, ERR_BAD_INPUT,
                       "share: is required, because the group's policy has "
                       "not been rolled out to all devices; give the share for "
                       "this change, or first withdraw that policy with a "
                       "share of 0");
    }
    json_write_object(w, "rollouts");
    json_write_raw(w, ROLLOUT_OF_POLICY, "null");
    return 0;
}

static int offer_policy(struct request *r, const struct rollout *old,
                        const char *present, bool is_same,
                        struct json_writer *w, struct err *err)
{
    if (!is_available(r)) {
        return err_set(err, ERR_BAD_INPUT,
                       "share: upgrade all servers of the cluster first");
    }
    if (old == nullptr && is_same) {
        return 0;
    }
    int rc = begin_record(r, old, ROLLOUT_OF_POLICY, is_same, w, err);

    json_write_u64(w, "share", admin_number(r, "share"));
    if (is_same) {
        return rc;
    }
    json_write_u64(w, "id",
                   larger_u64(r->time_ms, old != nullptr ? old->id + 1 : 0));
    if (old == nullptr || goes_to_all(old)) {
        json_write_text(w, "earlier", *present != '\0' ? present : "{}");
    }
    return rc;
}

int admin_rollout_policy(struct request *r, const struct meta_device_group *g,
                         char **policy, struct buf *defaults, struct err *err)
{
    struct json_tree *tree = json_tree_of(g->defaults);
    [[gnu::cleanup(buf_free)]] struct buf patch = {};
    struct json_writer w = json_write_start(&patch);
    const size_t empty_len = patch.len;
    const bool is_same = is_same_policy(g->policy, *policy);
    struct rollout found;
    const struct rollout *old =
        rollout_read(json_tree_root(tree), ROLLOUT_OF_POLICY, &found) ? &found
                                                                      : nullptr;
    int rc = admin_number(r, "share") > 0
                 ? offer_policy(r, old, g->policy, is_same, &w, err)
                 : end_policy(r, old, is_same, policy, &w, err);

    CHECK(defaults->len == 0);
    json_tree_free(tree);
    if (rc != 0 || patch.len == empty_len) {
        return rc;
    }
    buf_str(defaults, g->defaults);
    apply_patch(&w, defaults);
    return admin_device_group_validate_size(defaults, err);
}
