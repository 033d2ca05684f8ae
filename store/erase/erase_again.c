#include "store/erase/erase_again.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/restore/lost_erasures.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/command_object.h"
#include "store/erase/erase_walk.h"
#include "store/store.h"
#include "store/upkeep/witness.h"

/* An older release gave out a number again after a restore. A request whose
 * number is taken gets the next one at this distance. */
#define NUMBERS_APART ((uint64_t)1 << 32)

/* Sets *@id to the request's number here. *@state is 0 if it is not there. */
static int find_request(struct meta *m, const struct meta_erase *lost,
                        uint64_t *id, enum meta_erase_state *state,
                        struct err *err)
{
    for (*id = lost->id;; *id += NUMBERS_APART) {
        struct meta_erase e = {.id = 0};
        int rc = meta_erase_get(m, *id, &e, err);
        bool same = rc == 0 && e.created_ms == lost->created_ms &&
                    strcmp(e.bucket, lost->bucket) == 0;
        *state = same ? e.state : 0;
        meta_erase_free(&e);
        if (rc != 0 || same) {
            return rc == ERR_NOT_FOUND ? 0 : rc;
        }
    }
}

/* The request ended the unfinished uploads before it was recorded. */
static int abort_uploads(struct store *store, const struct meta_erase *lost,
                         struct err *err)
{
    struct meta_erase by_time = *lost;

    by_time.version = 0;
    return lost->selector == META_ERASE_VERSION ||
                   lost->selector == META_ERASE_POLICY
               ? 0
               : erase_walk(&(struct erase_walk){.store = store,
                                                 .erase = &by_time,
                                                 .upload = erase_upload},
                            err);
}

static int add_request(struct store *store, const struct lost_erasure *lost,
                       uint64_t id, struct err *err)
{
    const struct meta_erase *r = &lost->request;
    const struct command_erase e = {bytes_of(r->bucket), r->selector,
                                    bytes_of(r->key),    r->version,
                                    bytes_of(r->field),  bytes_of(r->value),
                                    bytes_of(r->reason), bytes_of(r->by)};
    enum erase_again_mode mode =
        lost_erasure_is_whole(lost) ? ERASE_AGAIN_RUN
        : r->state == META_ERASE_DONE || r->state == META_ERASE_CANCELLED
            ? ERASE_AGAIN_LISTED
            : ERASE_AGAIN_BLOCKED;
    int rc = abort_uploads(store, r, err);

    for (unsigned i = meta_partitions(store->meta); i-- > 0 && rc == 0;) {
        rc = PROPOSE(meta_partition(store->meta, i), err, ERASE_AGAIN,
                     .request = id, .mode = mode, .erase = e,
                     .created_ms = r->created_ms);
    }
    return rc;
}

/* Gets the version @v. Returns ERR_NOT_FOUND if the catalogue lacks it. */
static int get_version(struct meta *m, const char *bucket,
                       const struct meta_erased *v, struct meta_object *o,
                       struct err *err)
{
    int rc = meta_version_get(m, bucket, v->key, v->version, false, o, err);
    bool other = rc == 0 && (o->size_bytes != v->size_bytes ||
                             strcmp(o->etag, v->etag) != 0);

    return other || rc == ERR_NO_BUCKET || rc == ERR_NO_KEY ||
                   rc == ERR_NO_VERSION
               ? ERR_NOT_FOUND
               : rc;
}

/* Adds the version @v to @items, if the catalogue has it. */
static int find_version(struct meta *m, const char *bucket,
                        const struct meta_erased *v,
                        struct command_erased *items, size_t *count,
                        struct err *err)
{
    struct meta_object o = {0};
    int rc = get_version(m, bucket, v, &o, err);

    if (rc == 0) {
        items[(*count)++] = (struct command_erased){
            bytes_of(v->key), v->version, o.modified_ms, o.size_bytes,
            v->how == META_ERASED_SHARED ? META_ERASED_BYTES : v->how};
    }
    meta_object_free(&o);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int lift(struct meta *m, enum command_type type, const char *bucket,
                const struct meta_erased *v, struct err *err)
{
    const struct command_more more = {.version = v->version, .bypass = true};
    struct buf command = {0};

    command_object_set(&command, type, bucket, v->key, &more, clock_real_ms());
    return propose_and_free(m, &command, err);
}

/* That a version was erased or deleted proves that its legal hold and its
 * governance retention had been lifted, even if the backup still has them. */
static int unlock_listed(struct meta *m, const struct lost_erasure *lost,
                         struct err *err)
{
    const char *bucket = lost->request.bucket;
    int rc = 0;

    for (size_t i = 0; i < lost->erased_count && rc == 0; i++) {
        const struct meta_erased *v = &lost->erased[i];
        struct meta_object o = {0};
        rc = get_version(m, bucket, v, &o, err);
        if (rc == 0 && o.hold) {
            rc = lift(m, COMMAND_OBJECT_HOLD, bucket, v, err);
        }
        if (rc == 0 && o.lock == META_LOCK_GOVERNANCE) {
            rc = lift(m, COMMAND_OBJECT_RETAIN, bucket, v, err);
        }
        rc = rc == ERR_NOT_FOUND || rc == ERR_RETAINED ? 0 : rc;
        meta_object_free(&o);
    }
    return rc;
}

/* Erases the versions that the request had erased, and ends it if it had ended.
 */
static int erase_listed(struct meta *m, const struct lost_erasure *lost,
                        uint64_t id, struct err *err)
{
    struct command_erased *items = mem_calloc(META_DELETE_MAX, sizeof *items);
    size_t next = 0;
    int rc = 0;

    do {
        size_t count = 0;
        bool end;
        while (rc == 0 && next < lost->erased_count &&
               count < META_DELETE_MAX) {
            rc = find_version(m, lost->request.bucket, &lost->erased[next++],
                              items, &count, err);
        }
        end = next == lost->erased_count &&
              lost->request.state == META_ERASE_DONE;
        if (rc == 0 && (count > 0 || end)) {
            rc = PROPOSE(m, err, ERASE_SOME, .request = id,
                         .flags = command_erase_flags(false, end),
                         .items = COMMAND_LIST(items, count),
                         .time_ms = clock_real_ms());
        }
    } while (rc == 0 && next < lost->erased_count);
    if (rc == 0 && lost->request.state == META_ERASE_CANCELLED) {
        rc = PROPOSE(m, err, ERASE_CANCEL, .request = id);
    }
    free(items);
    return rc;
}

static int repeat(struct store *store, const struct lost_erasure *lost,
                  struct err *err)
{
    enum meta_erase_state state = 0;
    uint64_t id = 0;
    int rc = find_request(store->meta, &lost->request, &id, &state, err);

    if (rc != 0 || state == META_ERASE_DONE || state == META_ERASE_CANCELLED) {
        return rc;
    }
    rc = unlock_listed(store->meta, lost, err);
    if (rc == 0 && state == 0 &&
        (rc = add_request(store, lost, id, err)) == 0) {
        log_errf(LOG_INFO,
                 "an erasure from before the restore is applied again",
                 "number %llu", (unsigned long long)id);
    }
    return rc != 0 || lost_erasure_is_whole(lost)
               ? rc
               : erase_listed(store->meta, lost, id, err);
}

int erase_again(struct store *store, struct err *err)
{
    const char *data = store->options->data;
    uint64_t era = meta_point_now(store->meta, 0).era;
    struct lost_erasures all = {0};
    int rc = lost_erasures_load(data, &all, err);
    bool any = all.count > 0;

    for (size_t i = 0; i < all.count && rc == 0; i++) {
        /* In the same era, the catalogue has lost nothing. */
        rc = all.items[i].era != era ? repeat(store, &all.items[i], err) : 0;
    }
    lost_erasures_free(&all);
    if (rc == 0 && any) {
        rc = lost_erasures_save(data, &all, err);
    }
    return rc == 0 ? 0 : err_wrap(err, rc, "erasures from before the restore");
}

bool erase_again_lasts(struct store *store)
{
    uint64_t era = meta_point_now(store->meta, 0).era;
    struct meta_erase *list = NULL;
    size_t count = 0;
    bool lasts;

    if (era == 0 || witness_refuses_changes(store->witness) ||
        store_may_delete(store, NULL)) {
        return false;
    }
    /* The era is the time of the restore. */
    lasts = meta_erase_pending(store->meta, 0, META_ERASE_OPEN_MAX, &list,
                               &count, NULL) != 0;
    for (size_t i = 0; i < count; i++) {
        lasts = lasts || (list[i].state == META_ERASE_RUNNING &&
                          list[i].selector != META_ERASE_POLICY &&
                          list[i].created_ms < era);
        meta_erase_free(&list[i]);
    }
    free(list);
    return lasts;
}
