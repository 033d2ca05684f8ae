#include "store/erase/eraser.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/erasures/meta_purge.h"
#include "store/erase/erase_pass.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define LOOK_MS 1000
/* A lock that was lifted is noticed after this time. */
#define AGAIN_MS 10000
/* Blocked requests can wait for millions of versions. So the next look is later
 * by this factor of the processor time that they took, up to a period. */
#define AGAIN_TIMES 500
#define PAGE 100 /* requests */

struct eraser {
    struct store *store;
    struct job *job;
    uint64_t again_ms; /* when blocked ones are gone over */
    /* The cluster's time at which one of them is due before that. */
    uint64_t until_ms;
    uint64_t blocked_us; /* of a processor, for those in this round */
    struct metric *erased;
    bool folders_are_gone;
};

/* Who took the request may have died before all partitions had said what was
 * there. Nobody was told that it was taken, so they may say it now. */
static int see_places(struct eraser *e, struct meta_erase *erase,
                      struct err *err)
{
    struct meta_erase now;
    int rc;

    if (!erase->unplaced) {
        return 0;
    }
    rc = PROPOSE(e->store->meta, err, ERASE_PLACE,
                 .bucket = bytes_of(erase->bucket), .request = erase->id);
    if (rc == 0) {
        rc = meta_erase_get(e->store->meta, erase->id, &now, err);
    }
    if (rc == 0) {
        meta_erase_free(erase);
        *erase = now;
    }
    return rc;
}

static void go_over(struct eraser *e, struct meta_erase *erase)
{
    struct err err = {{0}};
    int rc = see_places(e, erase, &err);

    if (rc == 0) {
        rc = erase_pass(e->store, e->job, e->erased, erase, &err);
    }
    if (rc != 0 && rc != ERR_BUSY && rc != ERR_PRECONDITION &&
        rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "erasure", "%llu: %s", (unsigned long long)erase->id,
                 err.text);
    }
}

/* Such a request takes all that is due when it runs, perhaps after an outage.
 */
static bool may_expire(struct eraser *e, const char *name)
{
    struct meta_bucket bucket = {0};
    struct err err = {{0}};
    int rc = meta_bucket_get(e->store->meta, name, &bucket, &err);
    bool may = rc == ERR_NO_BUCKET ||
               (!job_fails(e->job, "read a request's bucket", rc, &err) &&
                store_may_expire(e->store, e->job, &bucket, clock_mono_ms()));

    meta_bucket_free(&bucket);
    return may;
}

/* Is it time for it? After a restore, a lock that blocked it may be lost, or a
 * policy be an old one. So only new requests of people run until deletion is
 * resumed. */
static bool is_due(struct eraser *e, const struct meta_erase *erase,
                   uint64_t cluster_ms, bool again)
{
    bool running = erase->state == META_ERASE_RUNNING;
    bool ran_out = erase->until_ms != 0 && erase->until_ms <= cluster_ms;

    if (running && erase->selector != META_ERASE_POLICY) {
        return true;
    }
    return (running || ran_out || again) && store_may_delete(e->store, NULL) &&
           (erase->selector != META_ERASE_POLICY ||
            may_expire(e, erase->bucket));
}

static void see_request(struct eraser *e, struct meta_erase *erase, bool again)
{
    bool blocked = erase->state == META_ERASE_BLOCKED;
    uint64_t began_us = clock_worked_us();

    if (!is_due(e, erase, meta_clock_ms(e->store->meta), again)) {
        /* It waits. */
    } else if (blocked) {
        go_over(e, erase);
        e->blocked_us += clock_worked_us() - began_us;
    } else {
        go_over(e, erase);
        e->until_ms = 0; /* it may be blocked now */
    }
    if (erase->until_ms != 0 && erase->until_ms < e->until_ms) {
        e->until_ms = erase->until_ms;
    }
}

/* Returns false if they could not be listed. */
static bool see_requests(struct eraser *e, bool again)
{
    struct meta *m = e->store->meta;
    bool all = again || e->until_ms <= meta_clock_ms(m);
    uint64_t after = 0;
    size_t count = PAGE;

    if (all) {
        e->until_ms = UINT64_MAX;
    }
    while (count == PAGE && job_goes_on(e->job)) {
        struct meta_erase *list = NULL;
        struct err err = {{0}};
        int rc = all ? meta_erase_pending(m, after, PAGE, &list, &count, &err)
                     : meta_erase_running(m, after, PAGE, &list, &count, &err);
        if (job_fails(e->job, "list the requests", rc, &err)) {
            e->until_ms = 0; /* The next round looks at all. */
            return false;
        }
        for (size_t i = 0; i < count && job_goes_on(e->job); i++) {
            after = list[i].id;
            see_request(e, &list[i], again);
        }
        meta_erase_free_all(list, count);
    }
    return true;
}

static uint64_t eraser_round(void *state)
{
    struct eraser *e = state;
    uint64_t now = job_clock_ms();
    bool again = job_is_due(e->job, e->again_ms);

    e->blocked_us = 0;
    if (!see_requests(e, again)) {
        return AGAIN_MS;
    }
    if (!e->folders_are_gone) {
        struct err err = {};
        int rc = meta_purge_folders(e->store->meta, &e->folders_are_gone, &err);
        job_fails(e->job, "remove the notes of folders", rc, &err);
    }
    if (again) {
        uint64_t rest_ms = e->blocked_us * AGAIN_TIMES / 1000;
        uint64_t most_ms = e->store->options->erase_interval_ms;
        e->again_ms = now + AGAIN_MS + (rest_ms < most_ms ? rest_ms : most_ms);
    }
    return LOOK_MS;
}

static void eraser_begin(void *state)
{
    struct eraser *e = state;

    e->erased =
        metric_counter("godwit_erased_versions_total", NULL,
                       "Object versions selected for permanent erasure.");
    e->store->eraser = e;
}

static void eraser_close(void *state)
{
    struct eraser *e = state;

    e->store->eraser = NULL;
}

const struct job_kind eraser_job = {
    JOB_NAME("eraser"),
    .purpose = "carries out requests to erase objects permanently",
    .place = JOB_LEADER,
    JOB_STATE(struct eraser),
    .begin = eraser_begin,
    .round = eraser_round,
    .close = eraser_close,
};

void eraser_wake(struct eraser *e)
{
    if (e != NULL) {
        job_wake(e->job);
    }
}

/* ---- what a policy has ended ---- */

/* Is a request of the bucket's policy at work? It takes what is due by now. */
static int is_asked(struct store *store, const char *bucket, bool *asked,
                    struct err *err)
{
    struct meta_erase *list = NULL;
    size_t count = 0;
    int rc = meta_erase_running(store->meta, 0, META_ERASE_OPEN_MAX, &list,
                                &count, err);

    *asked = false;
    for (size_t i = 0; i < count; i++) {
        *asked = *asked || (list[i].selector == META_ERASE_POLICY &&
                            strcmp(list[i].bucket, bucket) == 0);
        meta_erase_free(&list[i]);
    }
    free(list);
    return rc;
}

int eraser_ask_ended(struct store *store, const char *bucket, struct err *err)
{
    const struct command_erase e = {
        .bucket = bytes_of(bucket),
        .selector = META_ERASE_POLICY,
        .key = bytes_of(""),
        .field = bytes_of(""),
        .value = bytes_of(""),
        .reason = bytes_of("expired under the bucket's policy"),
        .by = bytes_of("")};
    struct buf command = {0};
    bool asked;
    int rc = is_asked(store, bucket, &asked, err);

    if (rc != 0 || asked) {
        return rc;
    }
    COMMAND(&command, ERASE_REQUEST, .erase = e, .time_ms = clock_real_ms());
    rc = propose_and_free(store->meta, &command, err);
    eraser_wake(store->eraser);
    return rc;
}
