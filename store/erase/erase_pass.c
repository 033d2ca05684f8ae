#include "store/erase/erase_pass.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "store/erase/erase_origins.h"
#include "store/erase/erase_walk.h"
#include "store/jobs/job.h"
#include "store/store.h"

struct pass {
    struct store *store;
    struct job *job;
    struct metric *selected;
    const struct meta_erase *erase;
    unsigned flags; /* of the next command */
    struct command_erased items[META_DELETE_MAX];
    size_t count;
    bool has_origins;  /* some of its items may have any (erase_origins.h) */
    uint64_t proposed; /* items, so far */
    /* The newest selected version of the key that the walk has reached. It goes
     * last, so that no older one is current in between. */
    struct command_erased newest;
};

/* ---- proposing ---- */

static void drop_items(struct pass *p)
{
    for (size_t i = 0; i < p->count; i++) {
        free((char *)p->items[i].key.p);
    }
    p->count = 0;
}

static int propose(struct pass *p, unsigned more_flags, struct err *err)
{
    int rc = 0;

    CHECK((more_flags & ERASE_ENDS) == 0 || p->newest.key.p == NULL);
    if (p->has_origins) {
        rc = erase_origins_record(p->store->meta, p->erase, p->items, p->count,
                                  err);
    }
    if (rc == 0) {
        rc = PROPOSE(p->store->meta, err, ERASE_SOME, .request = p->erase->id,
                     .flags = p->flags | more_flags,
                     .items = COMMAND_LIST(p->items, p->count),
                     .time_ms = clock_real_ms());
    }
    if (rc == 0) {
        metric_add(p->selected, p->count);
    }
    p->flags &= ~(unsigned)ERASE_BEGINS;
    p->proposed += p->count;
    drop_items(p);
    return rc;
}

static int flush(struct pass *p, struct err *err)
{
    return p->count > 0 ? propose(p, 0, err) : 0;
}

/* Takes the key of @item. */
static int add_item(struct pass *p, struct command_erased item, struct err *err)
{
    CHECK(p->count < META_DELETE_MAX);
    p->items[p->count++] = item;
    return p->count == META_DELETE_MAX ? flush(p, err) : 0;
}

/* ---- resolving the selector ---- */

static int end_key(struct pass *p, struct err *err)
{
    struct command_erased newest = p->newest;

    p->newest.key.p = NULL;
    if (newest.key.p == NULL) {
        return 0;
    }
    return add_item(p, newest, err);
}

static int add_version(void *arg, const struct meta_list_entry *e,
                       enum meta_erased_how how, struct err *err)
{
    struct pass *p = arg;
    const char *key = (const char *)p->newest.key.p;
    const struct command_erased item = {bytes_of(mem_strdup(e->name)),
                                        e->version, e->modified_ms,
                                        e->size_bytes, how};
    bool same_key = key != NULL && strcmp(key, e->name) == 0;
    int rc;

    p->has_origins |= s3_attrs_has(e->attrs, e->attrs_len, ORIGINS_ATTR, NULL);
    if (same_key) {
        return add_item(p, item, err);
    }
    rc = end_key(p, err);
    p->newest = item;
    return rc;
}

static bool pass_stops(void *arg)
{
    const struct pass *p = arg;

    return !job_goes_on(p->job);
}

static int resolve(struct pass *p, struct err *err)
{
    int rc;

    CHECK(p->count == 0);
    CHECK(p->newest.key.p == NULL);
    p->flags |= ERASE_BEGINS;
    rc = erase_walk(&(struct erase_walk){.store = p->store,
                                         .erase = p->erase,
                                         .stopping = pass_stops,
                                         .version = add_version,
                                         .upload = erase_upload,
                                         .arg = p},
                    err);
    if (rc == 0) {
        rc = end_key(p, err);
    }
    if (rc != 0) {
        return rc;
    }
    return flush(p, err);
}

/* ---- the versions for which it waits ---- */

static int add_changed(struct pass *p, struct meta *one, struct err *err)
{
    struct meta_waiting page = {.items = NULL};
    bool changed[META_DELETE_MAX];
    int rc;

    do {
        rc = meta_waiting_next(one, p->erase->id, p->erase->bucket, &page,
                               changed, err);
        for (size_t i = 0; i < page.count && rc == 0; i++) {
            struct command_erased item = command_erased_of(&page.items[i]);
            if (changed[i]) {
                p->has_origins |= item.how != META_ERASED_MARKER;
                item.key = bytes_of(mem_strdup((const char *)item.key.p));
                rc = add_item(p, item, err);
            }
        }
        if (rc == 0 && pass_stops(p)) {
            rc = err_set(err, ERR_BUSY, "the pass was stopped");
        }
    } while (rc == 0 && page.count == META_DELETE_MAX);
    meta_waiting_free(&page);
    return rc;
}

/* The erasure of a key's last object adds its delete markers to the list. */
static int erase_freed(struct pass *p, struct err *err)
{
    struct meta *m = p->store->meta;
    uint64_t before;
    int rc = 0;

    do {
        before = p->proposed;
        for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
            rc = add_changed(p, meta_partition(m, i), err);
        }
        if (rc == 0) {
            rc = flush(p, err);
        }
    } while (rc == 0 && p->proposed > before);
    return rc;
}

/* ---- the end of a pass ---- */

/* Each receipt wipes the whole store, and retentions may end one by one for
 * years. So the pauses between receipts double, up to --erase-interval. */
static bool is_next_due(struct store *store, const struct meta_erase *last)
{
    uint64_t pause_ms = last->done_ms - last->created_ms;
    uint64_t most_ms = store->options->erase_interval_ms;

    return last->done_ms < last->created_ms ||
           store_date_ms(store) >=
               last->done_ms + (pause_ms < most_ms ? pause_ms : most_ms);
}

/* Sets *@lacks if @e is blocked, and it is time for a receipt of what it has
 * erased since its last one. */
static int lacks_receipt(struct store *store, const struct meta_erase *e,
                         bool *lacks, struct err *err)
{
    struct meta_erase last = {.id = 0};
    uint64_t id, counted = 0;
    int rc;

    *lacks = false;
    if (e->state != META_ERASE_BLOCKED || e->versions == 0) {
        return 0;
    }
    rc = meta_erase_interim(store->meta, e->id, &id, &counted, err);
    if (rc != 0 || counted >= e->versions) {
        return rc;
    }
    if (id != 0) {
        rc = meta_erase_get(store->meta, id, &last, err);
    }
    *lacks = rc == 0 && (id == 0 || is_next_due(store, &last));
    meta_erase_free(&last);
    return rc;
}

static int make_interim(struct store *store, uint64_t request, struct err *err)
{
    uint64_t now_ms = store_date_ms(store);
    struct meta_proposal answer = {0};
    struct buf command = {0};
    int rc;

    COMMAND(&command, ERASE_RESERVE, .request = request, .time_ms = now_ms);
    rc = meta_propose_wait(store->meta, &command, &answer, err);
    buf_free(&command);
    if (rc != 0) {
        return rc;
    }
    return PROPOSE(store->meta, err, ERASE_INTERIM, .id = answer.body,
                   .request = request, .time_ms = now_ms);
}

static int end_pass(struct pass *p, struct err *err)
{
    struct meta_erase now = {.id = 0};
    bool lacks = false;
    int rc = propose(p, ERASE_ENDS, err);

    if (rc == 0) {
        rc = meta_erase_get(p->store->meta, p->erase->id, &now, err);
    }
    if (rc == 0) {
        rc = lacks_receipt(p->store, &now, &lacks, err);
    }
    meta_erase_free(&now);
    return lacks ? make_interim(p->store, p->erase->id, err) : rc;
}

/* Rules erase all the time, so they are spared this command. */
static int note_if_unlinked(const struct pass *p, struct err *err)
{
    struct meta_erase now = {.id = 0};
    int rc = meta_erase_get(p->store->meta, p->erase->id, &now, err);

    if (rc == 0 && now.state == META_ERASE_DONE &&
        now.selector != META_ERASE_POLICY) {
        rc = meta_ledger_note_unlinked(p->store->meta, &now, err);
    }
    meta_erase_free(&now);
    return rc;
}

static int run_pass(struct pass *p, struct err *err)
{
    const struct meta_erase *e = p->erase;
    bool blocked = e->state == META_ERASE_BLOCKED;
    bool resolved = false, lacks = false;
    int rc = 0;

    /* A request that an earlier release has blocked has no list. */
    if (blocked) {
        rc = meta_waiting_any(p->store->meta, e->id, &resolved, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (blocked && !resolved && e->held + e->retained + e->until_ms == 0) {
        return 0; /* ERASE_AGAIN_LISTED: another server is merging it */
    }
    rc = resolved ? lacks_receipt(p->store, e, &lacks, err) : resolve(p, err);
    if (rc == 0) {
        rc = erase_freed(p, err);
    }
    if (rc != 0 || (resolved && !lacks && p->proposed == 0)) {
        return rc;
    }
    rc = end_pass(p, err);
    return rc == 0 ? note_if_unlinked(p, err) : rc;
}

int erase_pass(struct store *store, struct job *job, struct metric *selected,
               const struct meta_erase *erase, struct err *err)
{
    struct pass *p = mem_alloc(sizeof *p);
    int rc;

    CHECK(erase->interim_of == 0);
    p->store = store;
    p->job = job;
    p->selected = selected;
    p->erase = erase;
    p->flags = erase_pass_flags(store->meta, erase);
    rc = run_pass(p, err);
    drop_items(p);
    free((char *)p->newest.key.p);
    free(p);
    return rc;
}

unsigned erase_pass_flags(const struct meta *m, const struct meta_erase *erase)
{
    bool counts = meta_format(m) >= ERASE_COUNTS_FORMAT;

    return ERASE_SEES_COPIES | ERASE_KEEPS_LEDGER | ERASE_RECORDS_COPIES |
           (counts ? ERASE_COUNTS_COPIES : 0) |
           (erase_reveals(erase) ? ERASE_REVEALS : 0);
}
