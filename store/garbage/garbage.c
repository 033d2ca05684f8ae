#include "store/garbage/garbage.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_bundle.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_index.h"
#include "store/jobs/job.h"
#include "store/jobs/timekeeper.h"
#include "store/objects/bundle_fill.h"
#include "store/objects/read_plan.h"
#include "store/objects/run_end.h"
#include "store/store.h"

#define BATCH PIN_POLL_RUNS_MAX
/* Runs for each wait for the drives. One at a time would be slower than many
 * clients make garbage. */
#define TOGETHER 32

static struct metric *runs_metric(void)
{
    return metric_counter("godwit_garbage_runs_total", NULL,
                          "Deleted or overwritten objects and parts whose "
                          "chunks were removed from the drives.");
}

/* Deletes the shards of the @count @rows, which are at most TOGETHER. The list
 * of garbage and the runs' counts of references must agree; if they do not, the
 * catalogue cannot be trusted, and collection stops. */
static int delete_runs(struct store *store, const struct meta_garbage *rows,
                       size_t count, struct err *err)
{
    struct manifest runs[TOGETHER];
    struct meta_run ids[TOGETHER];
    size_t good = 0;
    int rc;

    CHECK(count <= TOGETHER);
    for (size_t i = 0; i < count; i++) {
        struct manifest *m = &runs[good];
        struct err why = {{0}};
        if (manifest_decode(rows[i].manifest, rows[i].manifest_len, m, &why) !=
            0) {
            log_errf(LOG_WARN, "garbage", "%s", why.text);
        } else {
            ids[good++] = (struct meta_run){.hi = m->id_hi, .lo = m->id_lo};
        }
    }
    rc = run_end_check(store, DELETER_GARBAGE, ids, good, err);
    for (size_t i = 0; i < good && rc == 0; i++) {
        if (runs[i].slice.bytes > 0) {
            object_index_delete(store->objects, &runs[i]);
        }
    }
    if (rc == 0) {
        object_delete_runs(store->objects, runs, good);
    }
    while (good > 0) {
        manifest_free(&runs[--good]);
    }
    return rc;
}

static void free_rows(struct meta_garbage *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        meta_garbage_free(&rows[i]);
    }
    free(rows);
}

/* Collects the @count @rows, which are at most BATCH. */
static int collect(struct store *store, struct job *job,
                   const struct meta_garbage *rows, size_t count,
                   struct err *err)
{
    uint64_t ids[BATCH];
    size_t done = 0;
    int rc = count == 0 || garbage_may_go(store, err) ? 0 : ERR_PRECONDITION;

    while (rc == 0 && done < count && job_goes_on(job)) {
        size_t n = count - done < TOGETHER ? count - done : TOGETHER;
        rc = delete_runs(store, rows + done, n, err);
        done += rc == 0 ? n : 0;
    }
    for (size_t i = 0; i < count; i++) {
        ids[i] = rows[i].id;
    }
    if (done > 0) {
        int status = PROPOSE(store->meta, err, GARBAGE_DONE,
                             .ids = COMMAND_LIST(ids, done));

        metric_add(runs_metric(), status == 0 ? done : 0);
        rc = status != 0 ? status : rc;
    }
    return rc == 0 && done < count ? ERR_CLOSED : rc;
}

static bool is_space_low(const struct store *store)
{
    return pins_space(store->objects, store->options->reserve_bytes) !=
           PIN_SPACE_AMPLE;
}

/* A walk through the garbage that is older than @delay_ms. */
struct pass {
    bool for_backups; /* through the chunks kept for backups, or the rest */
    uint64_t delay_ms;
    size_t collected, pinned;
};

/* Collects those of the @count @rows that no read needs. Returns ERR_BUSY while
 * a server is waited for. */
static int collect_unpinned(struct garbage *g, struct pass *pass,
                            const struct meta_garbage *rows, size_t count,
                            struct err *err)
{
    struct meta_garbage due[BATCH];
    struct pin_run runs[BATCH] = {{0}};
    bool pinned[BATCH], known, needs_space;
    size_t due_count = 0, given_up = 0;
    int rc;

    CHECK(count <= BATCH);
    for (size_t i = 0; i < count; i++) {
        runs[i] = read_plan_run(rows[i].manifest, rows[i].manifest_len);
    }
    known = pin_poll_ask(&g->poll, g->store, runs, count, pinned);
    needs_space = is_space_low(g->store);
    if (!known && !needs_space) {
        g->has_pinned = true;
        return ERR_BUSY;
    }
    for (size_t i = 0; i < count; i++) {
        if (pinned[i] && !needs_space) {
            g->has_pinned = true;
            pass->pinned++;
        } else {
            due[due_count++] = rows[i];
            given_up += pinned[i];
        }
    }
    if (given_up > 0) {
        log_errf(LOG_WARN, "garbage",
                 "a drive is short of space, so deleted or replaced data is "
                 "removed although it is still being read (objects and parts: "
                 "%zu)",
                 given_up);
    }
    rc = collect(g->store, g->job, due, due_count, err);
    pass->collected += rc == 0 ? due_count : 0;
    return rc;
}

/* Collects the next rows of @pass, and returns true if more may follow. Pinned
 * rows stay at the head of the list. The page grows with their number, so that
 * listing them again is at most half of the work. */
static bool collect_page(struct garbage *g, struct pass *pass)
{
    struct meta_garbage *rows = NULL;
    size_t count = 0, max = 2 * pass->pinned + BATCH;
    struct err err = {{0}};
    uint64_t now = timekeeper_now_ms(g->store);
    uint64_t before = now > pass->delay_ms ? now - pass->delay_ms : 0;
    struct meta *m = g->store->meta;
    int rc = pass->for_backups
                 ? meta_kept_list(m, before, max, &rows, &count, &err)
                 : meta_garbage_list(m, before, max, &rows, &count, &err);

    for (size_t at = pass->pinned; at < count && rc == 0; at += BATCH) {
        rc = collect_unpinned(g, pass, rows + at,
                              (size_t)smaller_u64(count - at, BATCH), &err);
    }
    free_rows(rows, count);
    if (rc != 0 && rc != ERR_CLOSED && rc != ERR_BUSY) {
        log_errf(LOG_WARN, "garbage", "%s", err.text);
    }
    return rc == 0 && count == max && !garbage_is_urgent(g);
}

void garbage_init(struct garbage *g, struct store *store, struct job *job)
{
    *g = (struct garbage){.store = store, .job = job};
    runs_metric();
}

void garbage_close(struct garbage *g)
{
    pin_poll_close(&g->poll);
}

bool garbage_may_go(struct store *store, struct err *why)
{
    if (atomic_load(&store->runs_miscounted)) {
        err_set(why, ERR_UNAVAILABLE,
                "the catalogue's counts of references contradict its "
                "manifests");
        return false;
    }
    return store_may_delete(store, why);
}

bool garbage_is_urgent(const struct garbage *g)
{
    return g->has_pinned && is_space_low(g->store);
}

void garbage_collect_due(struct garbage *g)
{
    struct store *store = g->store;
    struct pass ordinary = {.delay_ms = store->options->gc_delay_ms};
    struct pass kept = {.for_backups = true, .delay_ms = BUNDLE_KEEP_MS};
    struct pass early = {.for_backups = true, .delay_ms = ordinary.delay_ms};

    g->has_pinned = false;
    while (collect_page(g, &ordinary)) {
    }
    while (collect_page(g, &kept)) {
    }
    /* Only the oldest batch in each round, because that may be enough. */
    if (object_space_is_short(store->objects, store->options->reserve_bytes)) {
        collect_page(g, &early);
    }
    atomic_store(&store->garbage_is_pinned, g->has_pinned);
    if (g->has_pinned) {
        pin_poll_announce(store);
    }
    if (early.collected > 0) {
        log_errf(LOG_WARN, "garbage",
                 "a drive is short of space, so %zu unused shared chunks were "
                 "deleted early. Existing catalogue backups may still refer to "
                 "them, so make a new backup",
                 early.collected);
    }
}

int garbage_collect_upto(struct store *store, struct job *job,
                         unsigned partition, uint64_t last, struct err *err)
{
    size_t count = BATCH;
    int rc = 0;

    while (rc == 0 && count == BATCH) {
        struct meta_garbage *rows = NULL;
        rc = meta_garbage_upto(meta_partition(store->meta, partition), last,
                               BATCH, &rows, &count, err);
        if (rc != 0) {
            return rc;
        }
        rc = collect(store, job, rows, count, err);
        free_rows(rows, count);
    }
    return rc;
}
