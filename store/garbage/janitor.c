/* Background work of one server: garbage, abandoned uploads and idle
 * memory. One thread; garbage every gc_interval_ms. In a cluster
 * garbage and uploads are seen to where the catalogue is led, the rest by each
 * server.
 */
#include <stdlib.h>

#include "base/log.h"
#include "base/monitor/deletion.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/threads/pool.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/objects/command_object.h"
#include "store/garbage/garbage.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/jobs/timekeeper.h"
#include "store/keys/root_change.h"
#include "store/objects/upload_end.h"
#include "store/store.h"

#define BATCH 1000
#define UPLOADS_EVERY_MS ((uint64_t)60000)
#define BUCKETS_EVERY_MS ((uint64_t)30000)
#define ROUND_EVERY_MS ((uint64_t)500)

struct janitor {
    struct store *store;
    struct job *job;
    struct garbage garbage;
    uint64_t garbage_at_ms, uploads_at_ms;
    uint64_t buckets_at_ms;
    size_t spared_uploads; /* old ones with a lifecycle rule or a recent part */
    struct metric *uploads_aborted;
};

/* Log that @what failed with @rc, unless that is 0 or the stop's doing. */
static void complain(const char *what, int rc, const struct err *err)
{
    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, what, "%s", err->text);
    }
}

static void abort_upload(struct janitor *j, const struct meta_upload *upload,
                         uint64_t now_ms)
{
    struct store *store = j->store;
    struct err err = {{0}};
    int rc;

    if (!job_goes_on(j->job) || !store_may_delete(store, NULL)) {
        return;
    }
    if (upload->created_ms + store->options->upload_expiry_ms > now_ms) {
        deletion_refuse(
            DELETER_EXPIRY, 0,
            "an upload in the bucket %s is listed as abandoned, but "
            "is younger than --upload-expiry",
            upload->bucket);
        return;
    }
    rc = PROPOSE(
        store->meta, &err, UPLOAD_ABORT, .bucket = bytes_of(upload->bucket),
        .key = bytes_of(upload->key), .upload = upload->id, .time_ms = now_ms);
    metric_add(j->uploads_aborted, rc == 0);
    if (rc != ERR_NO_UPLOAD && rc != ERR_NO_BUCKET) {
        complain("could not abort an abandoned upload", rc, &err);
    }
}

static void abort_old_uploads(struct janitor *j)
{
    struct store *store = j->store;
    uint64_t now = timekeeper_now_ms(store);
    struct meta_upload *uploads = NULL;
    struct err err = {{0}};
    size_t count = 0;
    int rc;

    if (now < store->options->upload_expiry_ms) {
        return;
    }
    rc = meta_uploads_older(store->meta, now - store->options->upload_expiry_ms,
                            j->spared_uploads + BATCH, &uploads, &count, &err);
    if (rc != 0) {
        complain("could not list the abandoned uploads", rc, &err);
        return;
    }
    j->spared_uploads = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t end_ms;

        rc = upload_end_by_expiry(store, &uploads[i], &end_ms, &err);
        complain("could not tell whether an upload is abandoned", rc, &err);
        j->spared_uploads += end_ms > now;
        if (end_ms <= now) {
            abort_upload(j, &uploads[i], now);
        }
        meta_upload_free(&uploads[i]);
    }
    free(uploads);
}

static void round_of(struct janitor *j)
{
    const struct server_options *o = j->store->options;
    uint64_t now = job_clock_ms();
    bool leader = store_leads(j->store);

    if (leader &&
        (job_is_due(j->job, j->garbage_at_ms) ||
         garbage_is_urgent(&j->garbage)) &&
        garbage_may_go(j->store, NULL)) {
        garbage_collect_due(&j->garbage);
        j->garbage_at_ms = now + o->gc_interval_ms;
    }
    if (leader && job_goes_on(j->job)) {
        access_keep_root(j->store);
    }
    if (leader && job_goes_on(j->job)) {
        struct err err = {{0}};
        complain("could not collect the audit entries of other partitions",
                 meta_gather_audit(j->store->meta, &err), &err);
    }
    if (leader && job_goes_on(j->job) && job_is_due(j->job, j->buckets_at_ms)) {
        struct err err = {{0}};
        complain(
            "could not finish interrupted bucket changes in other catalogue "
            "partitions",
            meta_settle_buckets(j->store->meta, &err), &err);
        j->buckets_at_ms = now + BUCKETS_EVERY_MS;
    }
    if (leader && job_goes_on(j->job) && job_is_due(j->job, j->uploads_at_ms) &&
        store_may_delete(j->store, NULL)) {
        abort_old_uploads(j);
        j->uploads_at_ms =
            now + smaller_u64(UPLOADS_EVERY_MS, o->upload_expiry_ms);
    }
    root_change_end(j->store);
    pool_relax(j->store->pool);
}

static uint64_t janitor_round(void *state)
{
    struct janitor *j = state;

    round_of(j);
    return smaller_u64(j->store->options->gc_interval_ms, ROUND_EVERY_MS);
}

static void janitor_begin(void *state)
{
    struct janitor *j = state;

    garbage_init(&j->garbage, j->store, j->job);
    j->uploads_aborted = metric_counter(
        "godwit_uploads_expired_total", NULL,
        "Unfinished multipart uploads aborted because of their age.");
}

static void janitor_close(void *state)
{
    struct janitor *j = state;

    garbage_close(&j->garbage);
}

const struct job_kind janitor_job = {
    JOB_NAME("janitor"),
    .purpose = "deletes unreferenced data and abandoned uploads",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct janitor),
    .begin = janitor_begin,
    .round = janitor_round,
    .close = janitor_close,
};
