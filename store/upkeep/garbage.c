#include "store/upkeep/garbage.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/metrics.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_bundle.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_index.h"
#include "store/jobs/job.h"
#include "store/jobs/timekeeper.h"
#include "store/objects/bundle_fill.h"
#include "store/store.h"

#define BATCH 1000
/* Runs for each wait for the drives. One at a time would be slower than many
 * clients make garbage. */
#define TOGETHER 32

static struct metric *runs_metric(void)
{
    return metric_counter("godwit_garbage_runs_total", NULL,
                          "Deleted or overwritten objects and parts whose "
                          "chunks were removed from the drives.");
}

/* Deletes the shards of the @count @rows, which are at most TOGETHER. */
static void delete_runs(struct store *store, const struct meta_garbage *rows,
                        size_t count)
{
    struct manifest runs[TOGETHER];
    size_t good = 0;

    for (size_t i = 0; i < count; i++) {
        struct err err = {{0}};
        if (manifest_decode(rows[i].manifest, rows[i].manifest_len, &runs[good],
                            &err) != 0) {
            log_errf(LOG_WARN, "garbage", "%s", err.text);
        } else if (runs[good++].slice.bytes > 0) {
            object_index_delete(store->objects, &runs[good - 1]);
        }
    }
    object_delete_runs(store->objects, runs, good);
    while (good > 0) {
        manifest_free(&runs[--good]);
    }
}

/* Collects and frees the @count @rows, which are at most BATCH. */
static int collect(struct store *store, struct job *job,
                   struct meta_garbage *rows, size_t count, struct err *err)
{
    struct buf command = {0};
    uint64_t ids[BATCH];
    size_t done = 0;
    int rc = count == 0 || store_may_delete(store, err) ? 0 : ERR_PRECONDITION;

    while (rc == 0 && done < count && job_goes_on(job)) {
        size_t n = count - done < TOGETHER ? count - done : TOGETHER;
        delete_runs(store, rows + done, n);
        done += n;
    }
    for (size_t i = 0; i < count; i++) {
        ids[i] = rows[i].id;
        meta_garbage_free(&rows[i]);
    }
    free(rows);
    if (done > 0) {
        COMMAND(&command, GARBAGE_DONE, .ids = COMMAND_LIST(ids, done));
        rc = meta_propose_wait(store->meta, &command, NULL, err);
        buf_free(&command);
    }
    metric_add(runs_metric(), rc == 0 ? done : 0);
    return rc == 0 && done < count ? ERR_CLOSED : rc;
}

/* Collects a batch of the garbage that is older than @delay_ms: of the @kept
 * chunks, or of the rest. Returns how many runs were collected. */
static size_t collect_batch(struct store *store, struct job *job, bool kept,
                            uint64_t delay_ms)
{
    struct meta_garbage *rows = NULL;
    size_t count = 0;
    struct err err = {{0}};
    uint64_t now = timekeeper_now_ms(store);
    uint64_t before = now > delay_ms ? now - delay_ms : 0;
    int rc = (kept ? meta_kept_list : meta_garbage_list)(
        store->meta, before, BATCH, &rows, &count, &err);

    rc = rc == 0 ? collect(store, job, rows, count, &err) : rc;
    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "garbage", "%s", err.text);
    }
    return rc == 0 ? count : 0;
}

void garbage_begin(void)
{
    runs_metric();
}

void garbage_collect_due(struct store *store, struct job *job)
{
    uint64_t delay_ms = store->options->gc_delay_ms;
    size_t early = 0;

    while (collect_batch(store, job, false, delay_ms) == BATCH) {
    }
    while (collect_batch(store, job, true, BUNDLE_KEEP_MS) == BATCH) {
    }
    /* Only the oldest batch in each round, because that may be enough. */
    if (object_space_is_short(store->objects, store->options->reserve_bytes)) {
        early = collect_batch(store, job, true, delay_ms);
    }
    if (early > 0) {
        log_errf(LOG_WARN, "garbage",
                 "a drive is short of space, so %zu unused shared chunks were "
                 "deleted early. Existing catalogue backups may still refer to "
                 "them, so make a new backup",
                 early);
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
        rc = rc == 0 ? collect(store, job, rows, count, err) : rc;
    }
    return rc;
}
