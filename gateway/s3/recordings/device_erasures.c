#include "gateway/s3/recordings/device_erasures.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/number.h"
#include "fleet/handover.h"
#include "fleet/keep_orders.h"
#include "gateway/http/request.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_kept.h"
#include "meta/tables/devices/meta_kept_erasures.h"
#include "policy/metadata.h"
#include "policy/store_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/erase/erase_numbers.h"
#include "store/identity/access.h"
#include "store/store.h"

/* Every poll searches the erasures above the device's mark. So the mark is also
 * moved past those that do not concern it, once there are so many. */
#define UNCONCERNED_MAX 256

_Static_assert(STORE_POLICY_RULES_MAX <= KEEP_RETENTIONS_MAX, "all rules fit");

static struct keep_selector selector_of(const char *bucket,
                                        struct key_scope keys,
                                        const char *prefix)
{
    if (!keys.is_pattern) {
        return keep_selector_of(KEEP_BY_PREFIX, bucket, keys.text);
    }
    char *sample = key_scope_sample(keys, key_prefix(prefix));

    CHECK(sample != nullptr);
    const struct keep_selector s =
        strchr(sample, KEY_SAMPLE_ANY) == nullptr
            ? keep_selector_of(KEEP_BY_PREFIX, bucket, sample)
            : keep_selector_of(KEEP_BY_PATTERN, bucket, keys.text);

    free(sample);
    return s;
}

struct keep_selector device_erasures_selector(const struct meta_erase *e,
                                              const char *prefix)
{
    switch (e->selector) {
        case META_ERASE_VERSION:
            return keep_selector_of(KEEP_BY_DELIVERED_KEY, e->bucket, e->key);
        case META_ERASE_KEY:
            return keep_selector_of(KEEP_BY_KEY, e->bucket, e->key);
        case META_ERASE_PREFIX:
        case META_ERASE_PATTERN:
            return selector_of(e->bucket, meta_erase_scope(e), prefix);
        case META_ERASE_SUBJECT:
            return keep_selector_of(KEEP_BY_SUBJECT, e->field, e->value);
        default:
            CHECK(e->selector == META_ERASE_DEVICE);
            return keep_selector_of(KEEP_BY_PREFIX, e->bucket, "");
    }
}

bool device_erasures_sends(const struct store_rule *rule)
{
    return rule->hold || rule->minimum_ms != 0 || rule->maximum_ms != 0;
}

void device_erasures_add_rules(const struct store_policy *policy,
                               const char *bucket, const char *prefix,
                               struct keep_erasures *out)
{
    for (size_t i = 0; policy != NULL && i < policy->count; i++) {
        const struct store_rule *rule = &policy->rules[i];

        if (device_erasures_sends(rule) &&
            key_scope_overlaps(rule->keys, key_prefix(prefix))) {
            out->retentions[out->retention_count++] = (struct keep_retention){
                selector_of(bucket, rule->keys, prefix), rule->minimum_ms,
                rule->maximum_ms, rule->hold};
        }
    }
}

/* ---- the orders ---- */

static struct meta_erasures_query query_of(const struct meta_device *d,
                                           const struct json_tree *settings)
{
    const bool has_former =
        json_first(json_tree_root(settings), HANDOVER_FORMER) != nullptr;
    struct json_tree *report = json_tree_of(has_former ? d->report : nullptr);
    /* A device may have gone back to an agent that knows no such fields. */
    const bool scopes =
        json_at(json_tree_root(report), HANDOVER_SERIAL) != nullptr;

    json_tree_free(report);
    return (struct meta_erasures_query){
        .device = d->name,
        .settings = has_former ? d->settings : nullptr,
        .scopes_subjects = scopes,
        .bucket = json_text_or(json_tree_root(settings), "bucket", ""),
        .prefix = json_text_or(json_tree_root(settings), "prefix", ""),
        .max = KEEP_ERASURES_MAX};
}

static struct keep_selector selector_for(const struct meta_erasures_query *q,
                                         const struct meta_erase *e)
{
    if (!q->scopes_subjects || e->selector != META_ERASE_SUBJECT) {
        return device_erasures_selector(e, meta_erasures_prefix(q));
    }
    char *field = mem_printf(KEEP_FIELD_IN_BUCKET, (int)strlen(e->bucket),
                             e->bucket, e->field);
    const struct keep_selector s =
        keep_selector_of(KEEP_BY_SUBJECT, field, e->value);

    free(field);
    return s;
}

/* @with_locked also finds those that it has confirmed but for locked objects.
 */
static int find_unconfirmed(struct meta *m, uint64_t number, bool with_locked,
                            struct meta_erasures_query q,
                            struct keep_erasures *out, struct err *err)
{
    struct meta_kept kept = {.holdings = NULL};
    struct meta_erase *list = NULL;
    int rc = meta_newest_erasure_local(m, &q.upto, err);

    if (rc == 0) {
        rc = meta_kept_local(m, number, &kept, err);
    }
    out->confirmed = keep_mark_parse(kept.mark);
    if (with_locked && out->confirmed.locked_from != 0) {
        out->confirmed = (struct keep_mark){
            .upto = smaller_u64(out->confirmed.upto,
                                out->confirmed.locked_from - 1)};
    }
    out->upto = q.after = out->confirmed.upto;
    meta_kept_free(&kept);
    if (rc != 0 || q.upto <= q.after) {
        return rc;
    }
    rc = meta_device_erasures_local(m, &q, &list, &out->count, err);
    if (rc != 0) {
        return rc;
    }
    if (q.upto - q.after >= UNCONCERNED_MAX) {
        out->upto = q.upto;
    }
    for (size_t i = 0; i < out->count; i++) {
        out->items[i] = (struct keep_erasure){list[i].id, list[i].created_ms,
                                              selector_for(&q, &list[i])};
        out->upto = list[i].id;
    }
    meta_erase_free_all(list, out->count);
    return 0;
}

static int find_cancelled(struct meta *m, struct meta_erasures_query q,
                          struct keep_erasures *out, struct err *err)
{
    struct meta_erase *list = NULL;
    int rc;

    if (out->confirmed.locked_from == 0) {
        return 0;
    }
    q.after = out->confirmed.locked_from - 1;
    q.upto = out->confirmed.locked_to;
    q.cancelled = true;
    rc = meta_device_erasures_local(m, &q, &list, &out->cancelled_count, err);
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < out->cancelled_count; i++) {
        out->cancelled[i] = list[i].id;
    }
    meta_erase_free_all(list, out->cancelled_count);
    return 0;
}

static int find_retentions(struct meta *m, const struct meta_erasures_query *q,
                           struct keep_erasures *out, struct err *err)
{
    struct store_policy *policy = NULL;
    struct buf text = {0};
    int rc = meta_store_policy_local(m, q->bucket, &text, err);

    if (rc == 0 && text.len > 0) {
        rc = store_policy_read(text.data, text.len, &policy, err);
    }
    device_erasures_add_rules(policy, q->bucket, q->prefix, out);
    store_policy_free(policy);
    buf_free(&text);
    return rc;
}

/* Two places in one bucket can have the same rules. */
static int add_retention(struct keep_erasures *e,
                         const struct keep_retention *rule, struct err *err)
{
    for (size_t i = 0; i < e->retention_count; i++) {
        const struct keep_retention *known = &e->retentions[i];

        if (memcmp(known->selector.digest, rule->selector.digest,
                   KEEP_DIGEST) == 0 &&
            known->minimum_ms == rule->minimum_ms &&
            known->maximum_ms == rule->maximum_ms &&
            known->hold == rule->hold) {
            return 0;
        }
    }
    if (e->retention_count == KEEP_RETENTIONS_MAX) {
        return err_set(err, ERR_LIMIT,
                       "more than %d rules of retention reach the device and "
                       "its former places",
                       KEEP_RETENTIONS_MAX);
    }
    e->retentions[e->retention_count++] = *rule;
    return 0;
}

static int add_former_retentions(struct meta *m, const struct json_node *place,
                                 struct keep_erasures *out, struct err *err)
{
    const struct meta_erasures_query q = {
        .bucket = json_text_or(place, "bucket", ""),
        .prefix = json_text_or(place, "prefix", "")};
    struct keep_erasures *its = mem_alloc(sizeof *its);
    int rc = find_retentions(m, &q, its, err);

    for (size_t i = 0; rc == 0 && i < its->retention_count; i++) {
        rc = add_retention(out, &its->retentions[i], err);
    }
    free(its);
    return rc;
}

/* The rules are read last, so a hold that preceded an erasure is among them. */
int device_erasures_write(struct store *store, const struct meta_device *d,
                          struct json_writer *w, struct err *err)
{
    struct json_tree *settings = json_tree_of(d->settings);
    const struct meta_erasures_query q = query_of(d, settings);
    struct keep_erasures *e = mem_alloc(sizeof *e);
    int rc = find_unconfirmed(store->meta, d->number, false, q, e, err);

    if (rc == 0) {
        rc = find_cancelled(store->meta, q, e, err);
    }
    if (rc == 0) {
        rc = find_retentions(store->meta, &q, e, err);
    }
    JSON_EACH (place, json_tree_root(settings), HANDOVER_FORMER) {
        if (rc == 0) {
            rc = add_former_retentions(store->meta, place, e, err);
        }
    }
    if (rc == 0) {
        e->created_ms = d->created_ms;
        keep_erasures_write(w, e);
    }
    free(e);
    json_tree_free(settings);
    return rc;
}

int device_erasures_left(struct store *store, uint64_t number,
                         const struct meta_erasures_query *place,
                         struct keep_erasures *out, struct err *err)
{
    struct meta_erasures_query q = *place;
    int rc = meta_barrier(store->meta, err);

    if (rc != 0) {
        return rc;
    }
    q.max = KEEP_ERASURES_MAX;
    rc = find_unconfirmed(store->meta, number, true, q, out, err);
    if (rc != 0) {
        return rc;
    }
    return find_retentions(store->meta, &q, out, err);
}

/* ---- deliveries ---- */

/* Gets the id of the first erasure that the device has to confirm, or 0. */
static int find_first(struct meta *m, const struct meta_device *d, uint64_t *id,
                      struct err *err)
{
    struct json_tree *settings = json_tree_of(d->settings);
    struct keep_erasures *e = mem_alloc(sizeof *e);
    int rc =
        find_unconfirmed(m, d->number, false, query_of(d, settings), e, err);

    *id = e->items[0].id;
    free(e);
    json_tree_free(settings);
    return rc;
}

int device_erasures_unfinished(struct store *store, const struct meta_device *d,
                               uint64_t *id, struct err *err)
{
    struct meta_kept kept = {.holdings = NULL};
    int rc = meta_kept_local(store->meta, d->number, &kept, err);
    struct json_tree *holdings = json_tree_of(kept.holdings);
    bool keeps = keep_is_wanted(d->settings) ||
                 json_first(json_tree_root(holdings), "rules") != NULL;

    *id = keep_mark_parse(kept.mark).locked_from;
    json_tree_free(holdings);
    meta_kept_free(&kept);
    if (rc != 0 || *id != 0 || d->number == 0 || !keeps) {
        return rc;
    }
    return find_first(store->meta, d, id, err);
}

int device_erasures_all_unfinished(struct store *store,
                                   const struct meta_device *d,
                                   struct erase_numbers *out, struct err *err)
{
    struct meta_kept kept = {};
    uint64_t first = 0;
    int rc = device_erasures_unfinished(store, d, &first, err);

    if (rc != 0 || first == 0) {
        return rc;
    }
    rc = meta_kept_local(store->meta, d->number, &kept, err);
    const struct keep_mark mark = keep_mark_parse(kept.mark);

    meta_kept_free(&kept);
    if (rc != 0) {
        return rc;
    }
    struct json_tree *settings = json_tree_of(d->settings);
    struct keep_erasures *e = mem_alloc(sizeof *e);

    rc = find_unconfirmed(store->meta, d->number, true, query_of(d, settings),
                          e, err);
    for (size_t i = 0; i < e->count && rc == 0; i++) {
        if (e->items[i].id <= mark.locked_to || e->items[i].id > mark.upto) {
            erase_numbers_add(out, e->items[i].id);
        }
    }
    free(e);
    json_tree_free(settings);
    return rc;
}

bool device_erasures_admit(struct request *r)
{
    struct meta *m = r->store->meta;
    struct meta_device d = {.policy = NULL};
    struct err err = {{0}};
    uint64_t id = 0;
    /* This read is current, so the local ones after it miss no erasure. */
    int rc = meta_device_get(m, r->user->name + strlen(ACCESS_DEVICE_PREFIX),
                             &d, &err);

    if (rc == 0) {
        rc = find_first(m, &d, &id, &err);
    }
    meta_device_free(&d);
    if (!request_ok(r, rc == ERR_NOT_FOUND ? ERR_DENIED : rc, &err)) {
        return false;
    }
    if (id != 0) {
        reply_error(r, S3_PreconditionFailed,
                    "the device must confirm an erasure before it delivers "
                    "kept objects");
        reply_header(r, KEEP_UNCONFIRMED_HEADER, "%llu",
                     (unsigned long long)id);
    }
    return id == 0;
}

static bool is_device(const struct request *r)
{
    return r->user != NULL && r->user->device != 0;
}

bool device_erasures_admit_object(struct request *r, const void *attrs,
                                  size_t attrs_len)
{
    return !is_device(r) ||
           !s3_attrs_has(attrs, attrs_len, METADATA_HEADER KEEP_RECORDED,
                         NULL) ||
           device_erasures_admit(r);
}

bool device_erasures_must_check(const struct request *r)
{
    return is_device(r) &&
           request_header(r, METADATA_HEADER KEEP_RECORDED) != NULL;
}
