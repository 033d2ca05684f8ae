#include "store/jobs/policy_walk.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "meta/meta.h"
#include "meta/tables/objects/meta_cursor.h"
#include "object/object_store.h"
#include "store/identity/access.h"
#include "store/jobs/walk_keys.h"
#include "store/objects/run_copy.h"
#include "store/store.h"

#define PAGE 1000
#define PAUSE_MS 5 /* between pages, in the background: requests go first */

bool policy_is_zoned(struct store *store, const char *bucket)
{
    struct access_bucket *b = NULL;
    bool zoned = access_bucket(store, bucket, &b, NULL) == 0 &&
                 b->demands != NULL && b->demands->realm != 0;

    access_bucket_free(b);
    return zoned;
}

char *policy_wants_sealing(struct store *store, const char *bucket,
                           const char *key)
{
    struct access_bucket *b = NULL;
    struct buf out = {0};
    const char *join = ": ";
    size_t len;

    buf_str(&out, "the bucket's policy requires the object to be sealed");
    if (key != NULL && access_bucket(store, bucket, &b, NULL) == 0) {
        for (size_t i = 0; b->demands != NULL && i < b->demands->count; i++) {
            const struct store_rule *rule = &b->demands->rules[i];
            if (rule->sealing != STORE_SEALING_NONE &&
                key_scope_has(rule->keys, key)) {
                buf_printf(&out, "%s%s by rule %s", join,
                           store_sealing_text(rule->sealing), rule->name);
                if (rule->key != NULL) {
                    buf_printf(&out, " (aws:kms with the key %s)", rule->key);
                }
                if (rule->recipient_count > 0) {
                    buf_str(&out,
                            " (only to its recipients, and not as an age file, "
                            "which does not show them)");
                }
                join = ", ";
            }
        }
    }
    access_bucket_free(b);
    buf_char(&out, '\0');
    return (char *)buf_take(&out, &len);
}

bool policy_is_due(const struct policy_seen *seen, uint64_t now_ms)
{
    const struct store_verdict *v = &seen->verdict;

    if (seen->entry->is_marker && seen->entry->is_latest) {
        return seen->alone && v->ends_ms > 0;
    }
    return v->kept == STORE_KEPT_NOT && v->ends_ms > 0 && v->ends_ms <= now_ms;
}

int policy_read_lock(struct store *store, const char *bucket,
                     const struct meta_list_entry *e, struct store_version *v,
                     struct err *err)
{
    struct meta_object o = {.attrs = NULL};
    int rc = meta_listed_get_whole(store->meta, bucket, e, false, &o, err);

    if (rc == 0) {
        v->own = o.own_lock;
    }
    meta_object_free(&o);
    /* Gone since it was listed: nothing keeps it. */
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}

int policy_see_lock(const struct policy_walk *w, const struct policy_seen *seen,
                    struct store_verdict *out, struct err *err)
{
    struct store_version v = *seen->version;
    int rc = policy_read_lock(w->store, w->bucket, seen->entry, &v, err);

    if (rc == 0) {
        store_policy_judge(w->policy, &v, w->now_ms, out);
    }
    return rc;
}

bool policy_is_within(const struct store *store, uint32_t realm,
                      const uint8_t *manifest, size_t len)
{
    return len >= 8 &&
           object_store_realm(store->objects, load_u32(manifest + 4)) == realm;
}

/* Bytes in the catalogue are on every server. */
static int look_where(const struct policy_walk *w,
                      const struct meta_list_entry *e, bool *elsewhere,
                      struct err *err)
{
    struct meta_object o = {.attrs = NULL};
    int rc = meta_listed_get_whole(w->store->meta, w->bucket, e, true, &o, err);

    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION) {
        return 0;
    }
    for (uint32_t i = 0; rc == 0 && i < run_count(&o) && !*elsewhere; i++) {
        struct meta_part run = {0};
        rc = run_get(w->store, &o, i, &run, err);
        *elsewhere = rc == 0 && run.size_bytes > 0 &&
                     !policy_is_within(w->store, w->policy->realm, run.manifest,
                                       run.manifest_len);
        meta_part_free(&run);
    }
    meta_object_free(&o);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int see(const struct policy_walk *w, struct policy_place *at,
               const struct meta_list_entry *e, bool alone, struct err *err)
{
    struct store_version v = {.key = e->name,
                              .modified_ms = e->modified_ms,
                              .is_marker = e->is_marker,
                              .is_latest = e->is_latest};
    struct policy_seen seen = {.entry = e, .version = &v, .alone = alone};
    struct object_facts facts;
    int rc = 0;

    if (e->is_latest) {
        at->newer = at->newer_markers = 0;
    }
    v.newer = at->newer;
    v.newer_markers = at->newer_markers;
    v.since_ms = at->since_ms;
    at->newer += !e->is_latest;
    at->newer_markers += !e->is_latest && e->is_marker;
    at->since_ms = e->modified_ms;
    store_policy_judge(w->policy, &v, w->now_ms, &seen.verdict);
    if (w->part != NULL) {
        return w->see(w->arg, &seen, err);
    }
    if (!e->is_marker) {
        rc = policy_read_lock(w->store, w->bucket, e, &v, err);
        object_facts_read(e->attrs, e->attrs_len, &facts);
        seen.unsealed_by =
            store_policy_unsealed(w->policy, e->name, strlen(e->name), &facts);
        if (seen.unsealed_by == NULL) {
            seen.unsealed_by =
                store_policy_readable(w->policy, e->name, strlen(e->name));
        }
    }
    if (rc == 0 && !e->is_marker && w->policy != NULL &&
        w->policy->realm != 0) {
        rc = look_where(w, e, &seen.elsewhere, err);
    }
    store_policy_judge(w->policy, &v, w->now_ms, &seen.verdict);
    return rc == 0 ? w->see(w->arg, &seen, err) : rc;
}

/* Is entry @i a marker with nothing behind it? */
static bool is_alone(const struct meta_list *list, size_t i)
{
    const struct meta_list_entry *e = &list->entries[i];

    return e->is_marker && e->is_latest &&
           (i + 1 == list->count ? !list->truncated
                                 : list->entries[i + 1].is_latest);
}

static int see_some(const struct policy_walk *w, struct policy_place *at,
                    const struct meta_list *list, size_t count, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = see(w, at, &list->entries[i], is_alone(list, i), err);
    }
    return rc;
}

int policy_walk_list(const struct policy_walk *w, const struct meta_list *list,
                     struct err *err)
{
    struct policy_place at = {.key = NULL};

    return see_some(w, &at, list, list->count, err);
}

static int walk_all(const struct policy_walk *w, struct policy_place *at,
                    bool *more, struct err *err)
{
    struct meta_list_query q = {.bucket = w->bucket,
                                .prefix = w->prefix,
                                .exact = w->exact,
                                .whole = true,
                                .delimiter = "",
                                .after = at->key != NULL ? at->key : "",
                                .after_version = at->version,
                                .max = PAGE};
    struct meta_list list = {0};
    int rc = meta_list_versions(w->part != NULL ? w->part : w->store->meta, &q,
                                &list, err);
    size_t count;

    *more = rc == 0 && list.truncated && list.count > 1;
    /* Whether the last one is alone the next page tells. */
    count = *more ? list.count - 1 : list.count;
    if (rc == 0) {
        rc = see_some(w, at, &list, count, err);
    }
    if (*more) {
        free(at->key);
        at->key = mem_strdup(list.entries[count - 1].name);
        at->version = list.entries[count - 1].version;
    }
    meta_list_free(&list);
    return rc;
}

static int walk_due(const struct policy_walk *w, struct policy_place *at,
                    struct meta_due_place *due, bool *more, struct err *err)
{
    struct meta_list list = {0};
    int rc = meta_due_list(w->part, w->bucket, w->by, w->until, PAGE, due,
                           &list, err);

    *more = list.count > 0;
    if (rc == 0) {
        rc = see_some(w, at, &list, list.count, err);
    }
    meta_list_free(&list);
    return rc;
}

int policy_walk(const struct policy_walk *w, struct err *err)
{
    struct policy_place own = {.key = NULL};
    struct policy_place *at = w->place != NULL ? w->place : &own;
    struct meta_due_place due = {.horizon = w->horizon};
    bool more = true;
    int rc = 0;

    while (rc == 0 && more) {
        if (w->stopping != NULL && w->stopping(w->arg)) {
            rc = ERR_BUSY;
            break;
        }
        rc = w->due ? walk_due(w, at, &due, &more, err)
                    : walk_all(w, at, &more, err);
        if (more && w->part != NULL) {
            clock_sleep_ms(PAUSE_MS);
        }
    }
    free(own.key);
    return rc;
}

/* ---- steps of the walker ---- */

struct stepping {
    const struct policy_walk *walk;
    struct policy_place at;
    bool is_newer; /* the current version of the key at hand */
};

static int see_unless_newer(void *arg, const struct walk_item *item,
                            struct err *err)
{
    struct stepping *s = arg;

    if (item->entry->is_latest) {
        s->is_newer = item->is_newer;
    }
    return s->is_newer ? 0
                       : see(s->walk, &s->at, item->entry, item->is_alone, err);
}

int policy_walk_keys(const struct policy_walk *w, struct walk_step *step,
                     struct err *err)
{
    struct stepping s = {.walk = w};
    int rc = w->stopping(w->arg)
                 ? ERR_BUSY
                 : walk_versions(step, see_unless_newer, &s, err);

    if (!step->place.has_ended) {
        clock_sleep_ms(PAUSE_MS);
    }
    return rc;
}

int policy_walk_due(const struct policy_walk *w, struct walk_step *step,
                    size_t versions, struct err *err)
{
    struct walk_place *place = &step->place;
    struct meta_due_place due = {.at = place->at};
    struct policy_place at = {.key = NULL};
    size_t count = 0;
    int rc;

    snprintf(due.key, sizeof due.key, "%s", place->key);
    do {
        struct meta_list list = {0};
        rc = w->stopping(w->arg)
                 ? ERR_BUSY
                 : meta_due_list(w->part, w->bucket, META_DUE_BY_TIME,
                                 place->began_ms, versions, &due, &list, err);
        if (rc == 0) {
            rc = see_some(w, &at, &list, list.count, err);
        }
        count += list.count;
        meta_list_free(&list);
    } while (rc == 0 && due.version != 0);
    place->at = due.at;
    walk_place_move(place, due.key);
    place->has_ended = count < versions;
    clock_sleep_ms(PAUSE_MS * count / PAGE);
    return rc;
}
