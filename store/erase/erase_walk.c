#include "store/erase/erase_walk.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/objects/version_order.h"
#include "policy/metadata.h"
#include "policy/subject_encoding.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/jobs/key_slice.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/upload_abort.h"
#include "store/store.h"

enum erase_match erase_match(const struct meta_list_entry *e, const char *field,
                             const char *value)
{
    char *name = mem_printf(METADATA_HEADER "%s", field);
    char *stored = s3_attrs_get(e->attrs, e->attrs_len, name);
    enum erase_match match = subject_encoding_match(stored, value);

    free(stored);
    free(name);
    return match;
}

static bool has(const struct meta_list_entry *e, const char *field,
                const char *value)
{
    return erase_match(e, field, value) == ERASE_MATCH_WHOLE;
}

bool erase_reveals(const struct meta_erase *e)
{
    return e->selector == META_ERASE_VERSION &&
           strcmp(e->value, META_ERASE_HIDE_OLDER) != 0;
}

static bool was_there(const struct erase_walk *w,
                      const struct meta_list_entry *entry)
{
    const struct meta_erase *e = w->erase;
    uint64_t place = meta_erase_place(w->store->meta, e, entry->name);

    if (e->selector == META_ERASE_VERSION) {
        return true; /* it was named */
    }
    if (entry->is_replica && entry->modified_ms > e->created_ms) {
        return false; /* it may have been inserted below the place since */
    }
    return place != 0 ? entry->order < place
                      : entry->modified_ms <= e->created_ms;
}

/* Another store's clock may be ahead, so it is enough that its version has
 * arrived before the request. A low order alone does not prove that. A move may
 * also bring a version after the request that is dated before it. */
static int was_brought(const struct erase_walk *w,
                       const struct meta_list_entry *entry, bool *out,
                       struct err *err)
{
    const struct meta_erase *e = w->erase;
    uint64_t place = meta_erase_place(w->store->meta, e, entry->name);
    bool older = entry->modified_ms <= e->created_ms;
    struct meta_object o = {0};
    int rc = 0;

    if (entry->is_replica && (older || entry->order < place)) {
        rc = meta_listed_get(w->store->meta, e->bucket, entry, false, &o, err);
    }
    *out = o.is_replica &&
           ((older && o.is_moved) ||
            version_came_before(entry->order, o.is_marker ? 0 : o.body, place));
    meta_object_free(&o);
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}

bool erase_selects(const struct meta_erase *e,
                   const struct meta_list_entry *entry)
{
    switch (e->selector) {
        case META_ERASE_VERSION:
            return strcmp(entry->name, e->key) == 0 &&
                   entry->version == e->version;
        case META_ERASE_KEY:
            return strcmp(entry->name, e->key) == 0;
        case META_ERASE_PREFIX:
        case META_ERASE_PATTERN:
            return key_scope_has(meta_erase_scope(e), entry->name);
        case META_ERASE_SUBJECT:
            return has(entry, e->field, e->value);
        default:
            return has(entry, METADATA_OWN "device", e->value);
    }
}

static enum meta_erased_how how_of(const struct meta_list_entry *e)
{
    static const char *const keys[] = {"godwit-sse-key", "godwit-sse-c-key"};

    if (e->is_marker) {
        return META_ERASED_MARKER;
    }
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (s3_attrs_has(e->attrs, e->attrs_len, keys[i], NULL)) {
            return META_ERASED_KEY;
        }
    }
    return META_ERASED_BYTES;
}

static int check_stop(void *arg, struct err *err)
{
    const struct erase_walk *w = arg;

    return w->stopping != NULL && w->stopping(w->arg)
               ? err_set(err, ERR_BUSY, "the walk was stopped")
               : 0;
}

static int see(const struct erase_walk *w, const struct meta_list_entry *e,
               struct err *err)
{
    bool selected = erase_selects(w->erase, e);
    bool covered = selected && was_there(w, e);
    int rc = covered || !selected ? 0 : was_brought(w, e, &covered, err);

    if (!covered && w->other != NULL) {
        w->other(w->arg, e, selected);
    }
    return covered && w->version != NULL ? w->version(w->arg, e, how_of(e), err)
                                         : rc;
}

static bool is_later_slice(const struct erase_walk *w)
{
    return w->slice != NULL && w->slice->after != NULL;
}

static int walk_versions(const struct erase_walk *w, struct err *err)
{
    struct meta_cursor c =
        meta_cursor_versions(w->store->meta, w->erase->bucket, "");
    const struct meta_list_entry *e;
    int rc = 0;

    meta_cursor_limit(&c, meta_erase_scope(w->erase));
    c.query.whole = true;
    c.query.exact = w->erase->selector == META_ERASE_VERSION ||
                    w->erase->selector == META_ERASE_KEY;
    if (is_later_slice(w)) {
        c.query.after = w->slice->after;
    }
    c.before_page = check_stop;
    c.arg = (void *)w;
    while (rc == 0 && (e = meta_cursor_next(&c)) != NULL) {
        if (w->slice != NULL && !key_slice_takes(w->slice, e->name)) {
            meta_cursor_skip_rest(&c);
            break;
        }
        rc = see(w, e, err);
    }
    return meta_cursor_close(&c, rc, err);
}

static int walk_uploads(const struct erase_walk *w, struct err *err)
{
    struct meta_cursor c =
        meta_cursor_uploads(w->store->meta, w->erase->bucket, "");
    const struct meta_list_entry *e;
    int rc = 0;

    if (w->upload == NULL || w->erase->version != 0 || is_later_slice(w)) {
        return 0;
    }
    meta_cursor_limit(&c, meta_erase_scope(w->erase));
    c.before_page = check_stop;
    c.arg = (void *)w;
    while (rc == 0 && (e = meta_cursor_next(&c)) != NULL) {
        if (erase_selects(w->erase, e) && was_there(w, e)) {
            rc = w->upload(w, e, err);
        }
    }
    return meta_cursor_close(&c, rc, err);
}

/* ---- what a policy has ended ---- */

struct ended {
    const struct erase_walk *w;
    struct meta_bucket bucket; /* with the policy that it goes by */
    struct policy_walk walk;
};

static int see_ended(void *arg, const struct policy_seen *seen, struct err *err)
{
    const struct ended *e = arg;
    struct policy_seen locked = *seen;
    int rc = 0;

    if (seen->verdict.at_end != STORE_END_ERASE ||
        !policy_is_due(seen, e->walk.now_ms)) {
        return 0;
    }
    if (!seen->entry->is_marker) {
        rc = policy_see_lock(&e->walk, seen, &locked.verdict, err);
    }
    return rc == 0 && policy_is_due(&locked, e->walk.now_ms)
               ? e->w->version(e->w->arg, seen->entry, how_of(seen->entry), err)
               : rc;
}

static bool ended_stops(void *arg)
{
    static const enum meta_config_kind kind = META_CONFIG_STORE_POLICY;
    const struct ended *e = arg;

    return (e->w->stopping != NULL && e->w->stopping(e->w->arg)) ||
           !bucket_still_has(e->w->store, &e->bucket, &kind, 1);
}

/* As the bucket's policy is now: what it keeps by then, stays. The lifecycle
 * has seen to it that all that is due can be found by its time. */
static int walk_ended(const struct erase_walk *w, struct err *err)
{
    struct ended e = {.w = w};
    struct meta *m = w->store->meta;
    struct store_policy *policy;
    uint64_t now_ms;
    int rc = meta_bucket_get(m, w->erase->bucket, &e.bucket, err);

    if (rc != 0) {
        return rc;
    }
    policy = policy_of_bucket(&e.bucket);
    now_ms = meta_clock_ms(m);
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        e.walk = (struct policy_walk){.store = w->store,
                                      .bucket = w->erase->bucket,
                                      .policy = policy,
                                      .now_ms = now_ms,
                                      .part = meta_partition(m, i),
                                      .due = true,
                                      .by = META_DUE_BY_TIME,
                                      .until = now_ms,
                                      .stopping = ended_stops,
                                      .see = see_ended,
                                      .arg = &e};
        rc = policy_walk(&e.walk, err);
    }
    meta_bucket_free(&e.bucket);
    store_policy_free(policy);
    return rc;
}

int erase_upload(const struct erase_walk *w, const struct meta_list_entry *e,
                 struct err *err)
{
    return upload_abort(w->store, w->erase->bucket, e->name, e->upload, err);
}

int erase_walk(const struct erase_walk *w, struct err *err)
{
    bool ended = w->erase->selector == META_ERASE_POLICY;
    /* Uploads first: one that is completed meanwhile would be of later. */
    int rc = ended ? walk_ended(w, err) : walk_uploads(w, err);

    if (rc == 0 && !ended && (w->version != NULL || w->other != NULL)) {
        rc = walk_versions(w, err);
    }
    return rc == ERR_NO_BUCKET ? 0 : rc; /* gone, with all that it had */
}
