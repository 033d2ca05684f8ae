#include "store/erase/erase_again.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/restore/lost_erasures.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/erase/erase_pass.h"
#include "store/erase/erase_walk.h"
#include "store/store.h"
#include "store/witness/witness.h"

/* An older release gave out a number again after a restore. A request whose
 * number is taken gets the next one at this distance. */
#define NUMBERS_APART ((uint64_t)1 << 32)

/* A version that must go. It owns its texts. */
struct doomed {
    char *bucket;
    uint64_t number;
    struct command_doomed item;
    /* False if only the selector of an unfinished request has found it. The
     * other history may never have had it, so a cancellation must spare it. */
    bool is_final;
};

/* A lost request, as this catalogue has it. */
struct request {
    struct merge *merge;
    const struct lost_erasure *lost;
    uint64_t id;
    enum meta_erase_state state; /* before the merge; 0: it was not there */
    uint64_t versions;
};

struct merge {
    struct store *store;
    const struct lost_catalogue *lost;
    struct request *requests;
    struct doomed *doomed;
    size_t doomed_count;
};

/* ---- requests ---- */

static bool has_ended(enum meta_erase_state state)
{
    return state == META_ERASE_DONE || state == META_ERASE_CANCELLED;
}

static bool is_interim(const struct request *r)
{
    return r->lost->request.selector == META_ERASE_INTERIM;
}

/* Otherwise the request is carried out again, and counts what it finds. */
static bool keeps_receipt(const struct request *r)
{
    return r->merge->lost->evidence != LOST_IN_PART &&
           r->id == r->lost->request.id;
}

static int find_request(struct request *r, struct err *err)
{
    const struct meta_erase *lost = &r->lost->request;

    for (r->id = lost->id;; r->id += NUMBERS_APART) {
        struct meta_erase e = {.id = 0};
        int rc = meta_erase_get(r->merge->store->meta, r->id, &e, err);
        bool same =
            rc == 0 && (is_interim(r) || (e.created_ms == lost->created_ms &&
                                          strcmp(e.bucket, lost->bucket) == 0));
        if (same) {
            r->state = e.state;
            r->versions = e.versions;
        }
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

static enum erase_again_mode mode_of(const struct request *r)
{
    CHECK(r->state == 0);
    CHECK(!is_interim(r));
    if (!has_ended(r->lost->request.state)) {
        return ERASE_AGAIN_BLOCKED;
    }
    if (!keeps_receipt(r) && lost_erasure_selects(r->lost)) {
        return ERASE_AGAIN_RUN;
    }
    return ERASE_AGAIN_LISTED;
}

static int add_request(const struct request *r, struct err *err)
{
    const struct meta_erase *lost = &r->lost->request;
    const struct command_erase e = {
        bytes_of(lost->bucket), lost->selector,        bytes_of(lost->key),
        lost->version,          bytes_of(lost->field), bytes_of(lost->value),
        bytes_of(lost->reason), bytes_of(lost->by)};
    struct meta *m = r->merge->store->meta;
    int rc = abort_uploads(r->merge->store, lost, err);

    log_errf(LOG_INFO, "an erasure from before the restore is applied again",
             "number %llu", (unsigned long long)r->id);
    for (unsigned i = meta_partitions(m); i-- > 0 && rc == 0;) {
        rc = PROPOSE(meta_partition(m, i), err, ERASE_AGAIN, .request = r->id,
                     .mode = mode_of(r), .erase = e,
                     .created_ms = lost->created_ms);
    }
    return rc;
}

/* ---- finding what must go ---- */

/* A catalogue in which @v was returned has its fact although a lock has kept
 * it, so that catalogue proves nothing about the lock. */
static struct doomed *doom(struct merge *g, const struct meta_identity *v,
                           uint64_t request, bool reveals, bool seems_unlocked)
{
    bool unlocked = seems_unlocked && !lost_has_returned(g->lost, v);

    g->doomed = array_grow(g->doomed, g->doomed_count, sizeof *g->doomed);
    g->doomed[g->doomed_count] =
        (struct doomed){mem_strdup(v->bucket),
                        v->number,
                        {bytes_of(mem_strdup(v->key)), v->version,
                         v->modified_ms, request, reveals, unlocked},
                        true};
    return &g->doomed[g->doomed_count++];
}

/* An erasure proves that the lock had ended, unless it has met only a replica.
 * Then the other history may never have had the version. */
static void see_identity(void *merge, const struct meta_identity *v)
{
    struct merge *g = merge;
    const struct lost_fact *fact = lost_fact_of(g->lost, v);

    if (fact != NULL) {
        doom(
            g, v, fact->request, fact->reveals,
            g->lost->evidence == LOST_DESCENDS || !lost_has_unseen(g->lost, v));
    }
}

static bool is_absent(int rc)
{
    return rc == ERR_NO_BUCKET || rc == ERR_NO_KEY || rc == ERR_NO_VERSION;
}

/* An erasure from before the ledger has only its list, which has no times. */
static int see_listed(const struct request *r, const struct meta_erased *listed,
                      struct err *err)
{
    const struct meta_erase *lost = &r->lost->request;
    struct meta *m = r->merge->store->meta;
    struct meta_object o = {0};
    int rc = meta_version_get_whole(m, lost->bucket, listed->key,
                                    listed->version, false, &o, err);
    const struct meta_identity v = {lost->bucket,  listed->key, listed->version,
                                    o.modified_ms, o.number,    o.body};
    const struct command_erased item = {
        bytes_of(v.key), v.version, v.modified_ms, o.size_bytes,
        listed->how == META_ERASED_SHARED ? META_ERASED_BYTES : listed->how};
    bool same =
        rc == 0 && o.size_bytes == listed->size_bytes &&
        strcmp(o.etag, listed->etag) == 0 &&
        (v.version != META_VERSION_NULL || v.modified_ms <= lost->created_ms);

    meta_object_free(&o);
    if (!same) {
        return is_absent(rc) ? 0 : rc;
    }
    if (lost_fact_of(r->merge->lost, &v) == NULL) {
        doom(r->merge, &v, r->id, erase_reveals(lost), true);
    }
    if (keeps_receipt(r)) {
        return 0;
    }
    return PROPOSE(m, err, ERASE_SOME, .request = r->id,
                   .flags = erase_pass_flags(m, lost),
                   .items = COMMAND_LIST(&item, 1), .time_ms = clock_real_ms());
}

/* The walk has just passed the newer versions of @v's key. */
static void keep_hidden(struct merge *g, const struct meta_identity *v)
{
    for (size_t i = g->doomed_count; i-- > 0;) {
        struct command_doomed *newer = &g->doomed[i].item;
        if (!newer->reveals ||
            strcmp((const char *)newer->key.p, v->key) != 0) {
            return;
        }
        newer->reveals = false;
    }
}

/* A version that was deleted goes as it did then, and uncovers the next one,
 * unless the erasure covers that too. */
static int see_selected(void *request, const struct meta_list_entry *e,
                        enum meta_erased_how how, struct err *err)
{
    const struct request *r = request;
    const char *bucket = r->lost->request.bucket;
    struct merge *g = r->merge;
    struct meta_object o = {0};
    int rc = meta_listed_get(g->store->meta, bucket, e, false, &o, err);
    const struct meta_identity v = {bucket,         e->name,  e->version,
                                    e->modified_ms, e->order, o.body};

    (void)how;
    /* Only a catalogue that was read in full shows what was deleted. */
    CHECK(g->lost->evidence != LOST_IN_PART);
    CHECK(lost_erasure_selects(r->lost));
    if (rc == 0 && lost_keeps(g->lost, &v)) {
        keep_hidden(g, &v);
    } else if (rc == 0 && lost_fact_of(g->lost, &v) == NULL) {
        struct doomed *d =
            doom(g, &v, r->id, true, g->lost->evidence == LOST_DESCENDS);
        d->is_final = has_ended(r->lost->request.state);
    }
    meta_object_free(&o);
    return is_absent(rc) ? 0 : rc;
}

/* The request had finished, and runs again. That pass will leave what is locked
 * here, and wait for it. */
static int see_repeated(void *request, const struct meta_list_entry *e,
                        enum meta_erased_how how, struct err *err)
{
    const struct request *r = request;
    struct meta *m = r->merge->store->meta;
    const struct meta_identity v = {.bucket = r->lost->request.bucket,
                                    .key = e->name,
                                    .version = e->version,
                                    .modified_ms = e->modified_ms};
    struct meta_object o = {0};
    int rc = meta_listed_get(m, v.bucket, e, false, &o, err);
    bool may_be_locked = rc == 0 && (o.hold || o.retain_ms != 0);

    (void)how;
    CHECK(r->lost->request.state == META_ERASE_DONE);
    meta_object_free(&o);
    if (!may_be_locked) {
        return is_absent(rc) ? 0 : rc;
    }
    return meta_ledger_note_returned(m, &v, r->id, true, err);
}

static int walk_selected(struct request *r,
                         int (*see)(void *, const struct meta_list_entry *,
                                    enum meta_erased_how, struct err *),
                         struct err *err)
{
    struct meta_erase here = {.id = 0};
    int rc = meta_erase_get(r->merge->store->meta, r->id, &here, err);

    if (rc == 0) {
        rc = erase_walk(&(struct erase_walk){.store = r->merge->store,
                                             .erase = &here,
                                             .version = see,
                                             .arg = r},
                        err);
    }
    meta_erase_free(&here);
    return rc;
}

static int begin_request(struct request *r, struct err *err)
{
    int rc = find_request(r, err);

    if (rc != 0 || has_ended(r->state) || is_interim(r)) {
        return rc;
    }
    if (r->state == 0) {
        rc = add_request(r, err);
    }
    for (size_t i = 0; i < r->lost->erased_count && rc == 0; i++) {
        rc = see_listed(r, &r->lost->erased[i], err);
    }
    if (rc != 0 || !lost_erasure_selects(r->lost)) {
        return rc;
    }
    if (keeps_receipt(r)) {
        return walk_selected(r, see_selected, err);
    }
    return r->lost->request.state == META_ERASE_DONE
               ? walk_selected(r, see_repeated, err)
               : 0;
}

/* ---- erasing ---- */

/* Puts the older versions of each key first. */
static int compare_doomed(const void *a, const void *b)
{
    const struct doomed *x = a, *y = b;
    int order = strcmp(x->bucket, y->bucket);

    return order != 0 ? order
                      : (x->number > y->number) - (x->number < y->number);
}

/* Nothing has shown that this version's lock had ended. The receipt of its
 * erasure must not change, so a new request waits for it. Nobody may read it
 * meanwhile. */
static int await_if_locked(struct store *store, const struct doomed *d,
                           struct err *err)
{
    const struct meta_identity v = {.bucket = d->bucket,
                                    .key = (const char *)d->item.key.p,
                                    .version = d->item.version,
                                    .modified_ms = d->item.modified_ms};
    struct meta_object o = {0};
    struct buf reason = {0}, command = {0};
    int rc = meta_version_get(store->meta, v.bucket, v.key, v.version, false,
                              &o, err);
    bool stays =
        rc == 0 && !o.is_marker && o.modified_ms == d->item.modified_ms;

    CHECK(!d->item.unlocked);
    meta_object_free(&o);
    if (!stays) {
        return is_absent(rc) ? 0 : rc;
    }
    rc = meta_ledger_note_returned(store->meta, &v, d->item.request,
                                   d->is_final, err);
    if (rc != 0) {
        return rc;
    }
    buf_printf(&reason, "a restore has brought back a version of erasure %llu",
               (unsigned long long)d->item.request);
    log_errf(LOG_WARN, "a new erasure waits for a lock", "%s",
             (const char *)reason.data);
    const struct command_erase request = {
        .bucket = bytes_of(d->bucket),
        .selector = META_ERASE_VERSION,
        .key = d->item.key,
        .version = d->item.version,
        .field = bytes_of(""),
        .value = bytes_of(META_ERASE_HIDE_OLDER),
        .reason = bytes_of_buf(&reason),
        .by = bytes_of("")};
    COMMAND(&command, ERASE_REQUEST, .erase = request,
            .time_ms = clock_real_ms());
    buf_free(&reason);
    rc = propose_and_free(store->meta, &command, err);
    return rc == ERR_LIMIT ? 0 : rc; /* or the server could never start */
}

/* Only time ends a retention in compliance mode. So if a version still has one,
 * it was erased in a history that had lost it. */
static int heed_compliance(struct meta *m, struct doomed *d, struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_version_get(m, d->bucket, (const char *)d->item.key.p,
                              d->item.version, false, &o, err);

    if (o.lock == META_LOCK_COMPLIANCE && o.retain_ms > clock_real_ms()) {
        d->item.unlocked = false;
    }
    meta_object_free(&o);
    return is_absent(rc) ? 0 : rc;
}

static int erase_doomed(struct merge *g, struct err *err)
{
    struct command_doomed *items = mem_calloc(META_DELETE_MAX, sizeof *items);
    int rc = 0;

    for (size_t i = 0; i < g->doomed_count && rc == 0; i++) {
        if (g->lost->evidence != LOST_DESCENDS) {
            rc = heed_compliance(g->store->meta, &g->doomed[i], err);
        }
    }
    qsort(g->doomed, g->doomed_count, sizeof *g->doomed, compare_doomed);
    for (size_t next = 0; next < g->doomed_count && rc == 0;) {
        const char *bucket = g->doomed[next].bucket;
        size_t count = 0;
        while (next < g->doomed_count && count < META_DELETE_MAX &&
               strcmp(g->doomed[next].bucket, bucket) == 0) {
            items[count++] = g->doomed[next++].item;
        }
        rc = PROPOSE(g->store->meta, err, LEDGER_ERASE,
                     .bucket = bytes_of(bucket), .time_ms = clock_real_ms(),
                     .items = COMMAND_LIST(items, count));
    }
    free(items);
    for (size_t i = 0; i < g->doomed_count && rc == 0; i++) {
        if (!g->doomed[i].item.unlocked) {
            rc = await_if_locked(g->store, &g->doomed[i], err);
        }
    }
    return rc;
}

static int add_facts(const struct merge *g, unsigned partition, struct err *err)
{
    struct command_fact items[META_DELETE_MAX];
    size_t count = 0;
    int rc = 0;

    for (size_t i = 0; i < g->lost->fact_count && rc == 0; i++) {
        const struct lost_fact *f = &g->lost->facts[i];
        if (f->partition == partition) {
            items[count++] =
                (struct command_fact){f->id.bytes, f->request, f->reveals};
        }
        if (count == META_DELETE_MAX || i + 1 == g->lost->fact_count) {
            rc = PROPOSE(meta_partition(g->store->meta, partition), err,
                         LEDGER_ADD, .items = COMMAND_LIST(items, count));
            count = 0;
        }
    }
    return rc;
}

/* The facts go in last, because a backup that has one is taken to obey it. */
static int merge_ledger(struct merge *g, struct err *err)
{
    struct meta *m = g->store->meta;
    int rc = 0;

    if (g->lost->fact_count > 0) {
        rc = meta_identities_each(m, see_identity, g, err);
    }
    if (rc == 0 && g->doomed_count > 0) {
        rc = erase_doomed(g, err);
    }
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        rc = add_facts(g, i, err);
    }
    return rc;
}

/* ---- receipts ---- */

static int copy_receipt(struct meta *m, const struct buf *commands,
                        struct err *err)
{
    struct wire_reader in;
    int rc = 0;

    wire_init(&in, commands->data, commands->len);
    while (rc == 0 && in.left > 0) {
        unsigned partition = get_u16(&in);
        struct buf command = {0};
        size_t len = 0;
        const uint8_t *bytes = get_blob(&in, META_COMMAND_MAX, &len);
        if (!wire_ok(&in) || partition >= meta_partitions(m)) {
            return err_set(err, ERR_CORRUPT, "a receipt is damaged");
        }
        buf_append(&command, bytes, len);
        rc = propose_and_free(meta_partition(m, partition), &command, err);
    }
    return rc;
}

static int end_request(const struct request *r, struct err *err)
{
    const struct meta_erase *lost = &r->lost->request;
    struct meta *m = r->merge->store->meta;
    bool is_stale = !has_ended(lost->state) && lost->versions < r->versions;

    CHECK(r->id % NUMBERS_APART == lost->id % NUMBERS_APART);
    if (has_ended(r->state) || is_stale) {
        return 0;
    }
    if (keeps_receipt(r)) {
        return copy_receipt(m, &r->lost->receipt, err);
    }
    if (is_interim(r) || !has_ended(lost->state)) {
        return 0;
    }
    if (lost->state == META_ERASE_CANCELLED) {
        return PROPOSE(m, err, ERASE_CANCEL, .request = r->id);
    }
    /* No lock has kept what it lists. */
    return PROPOSE(
        m, err, ERASE_SOME, .request = r->id,
        .flags = command_erase_flags(true, !lost_erasure_selects(r->lost)),
        .time_ms = clock_real_ms());
}

/* A request ends last, so that a merge which was cut off is repeated. */
static int merge_catalogue(struct store *store,
                           const struct lost_catalogue *lost, struct err *err)
{
    struct merge g = {.store = store, .lost = lost};
    int rc = 0;

    g.requests = mem_calloc(lost->request_count + 1, sizeof *g.requests);
    for (size_t i = 0; i < lost->request_count && rc == 0; i++) {
        g.requests[i] =
            (struct request){.merge = &g, .lost = &lost->requests[i]};
        rc = begin_request(&g.requests[i], err);
    }
    if (rc == 0) {
        rc = merge_ledger(&g, err);
    }
    for (size_t i = 0; i < lost->request_count && rc == 0; i++) {
        rc = end_request(&g.requests[i], err);
    }
    for (size_t i = 0; i < g.doomed_count; i++) {
        free(g.doomed[i].bucket);
        free((void *)g.doomed[i].item.key.p);
    }
    free(g.doomed);
    free(g.requests);
    return rc;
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
        rc = all.items[i].era != era
                 ? merge_catalogue(store, &all.items[i], err)
                 : 0;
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
    lasts = meta_erase_running(store->meta, 0, META_ERASE_OPEN_MAX, &list,
                               &count, NULL) != 0;
    for (size_t i = 0; i < count; i++) {
        lasts = lasts || (list[i].selector != META_ERASE_POLICY &&
                          list[i].created_ms < era);
        meta_erase_free(&list[i]);
    }
    free(list);
    return lasts;
}
