#include "store/health/lateness.h"

#include <pthread.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/settings/typed.h"
#include "base/units.h"
#include "store/health/late_rule.h"
#include "store/health/oldest_due.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define REST_MIN_MS 1000
#define REST_MAX_MS 15000 /* a step of the store's time */
#define REST_PER_WORK 20  /* the job takes at most 5% of a core */

static const char *const waits[DUE_WAITS] = {[DUE_WAITS_NOT] = "nothing",
                                             [DUE_WAITS_PAUSE] = "pause",
                                             [DUE_WAITS_LOCK] = "lock",
                                             [DUE_WAITS_REMOTE] = "remote"};

struct report {
    struct oldest_due oldest;
    struct late_watch watches[DUE_JOBS];
};

struct lateness {
    struct store *store;
    struct job *job;
    struct metric *ages[DUE_JOBS][DUE_WAITS];
    pthread_mutex_t mutex; /* guards changes of @report by the job's thread */
    struct report report;
};

/* Returns how long @job may leave an item due in the ordinary course. */
static uint64_t period_ms(const struct server_options *o, enum due_job job)
{
    switch (job) {
        case DUE_LIFECYCLE:
            return o->lifecycle_interval_ms;
        case DUE_TRANSITION: /* looks each minute at what lifecycle has found */
            return o->lifecycle_interval_ms + MINUTE_MS;
        case DUE_JANITOR: /* looks at uploads each minute */
            return larger_u64(o->gc_interval_ms, MINUTE_MS);
        case DUE_RECODE:
            return DAY_MS;
        default: /* It has no interval, but one item can be much work. */
            return HOUR_MS;
    }
}

static void measure(struct lateness *l, struct report *out)
{
    struct err err = {{0}};
    int rc = oldest_due_measure(l->store, l->job, &out->oldest, &err);

    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "could not measure the lateness of all jobs", "%s",
                 err.text);
    }
    for (enum due_job i = 0; i < DUE_JOBS; i++) {
        out->watches[i] = l->report.watches[i];
        late_judge(&out->watches[i], out->oldest.items[i][DUE_WAITS_NOT].age_ms,
                   period_ms(l->store->options, i), job_clock_ms());
    }
}

static uint64_t lateness_round(void *state)
{
    struct lateness *l = state;
    uint64_t began_us = clock_worked_us();
    uint64_t rest_ms =
        smaller_u64(l->store->options->lifecycle_interval_ms, REST_MAX_MS);
    struct report report = {0};

    if (store_leads(l->store)) {
        measure(l, &report);
    }
    pthread_mutex_lock(&l->mutex);
    l->report = report;
    pthread_mutex_unlock(&l->mutex);
    for (enum due_job i = 0; i < DUE_JOBS; i++) {
        for (enum due_wait n = 0; n < DUE_WAITS; n++) {
            metric_set(l->ages[i][n],
                       (int64_t)(report.oldest.items[i][n].age_ms / 1000));
        }
    }
    return larger_u64(larger_u64(rest_ms, REST_MIN_MS),
                      (clock_worked_us() - began_us) * REST_PER_WORK / 1000);
}

/* The registry of metrics keeps the labels' addresses. */
static void register_metrics(struct lateness *l)
{
    static char labels[DUE_JOBS][DUE_WAITS][64];

    for (enum due_job i = 0; i < DUE_JOBS; i++) {
        for (enum due_wait n = 0; n < DUE_WAITS; n++) {
            snprintf(labels[i][n], sizeof labels[i][n], "%s,waits_for=\"%s\"",
                     due_job_kind(i)->labels, waits[n]);
            l->ages[i][n] = metric_gauge(
                "godwit_job_oldest_due_seconds", labels[i][n],
                "Age of a background job's oldest due item, by what else the "
                "item waits for. It is 0 except on the leader.");
        }
    }
}

static void lateness_begin(void *state)
{
    struct lateness *l = state;

    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0);
    register_metrics(l);
    l->store->lateness = l;
}

static void lateness_close(void *state)
{
    struct lateness *l = state;

    l->store->lateness = NULL;
    pthread_mutex_destroy(&l->mutex);
}

const struct job_kind lateness_job = {
    JOB_NAME("lateness"),
    .purpose = "measures the age of the oldest due item of the other jobs",
    .place = JOB_EVERY_SERVER, /* a former leader must withdraw its report */
    JOB_STATE(struct lateness),
    .begin = lateness_begin,
    .round = lateness_round,
    .close = lateness_close,
};

/* A job that is paused has no current measurement. */
static struct report report_of(struct lateness *l)
{
    struct report report = {0};

    if (l != NULL && !job_is_paused_by_operator(l->job)) {
        pthread_mutex_lock(&l->mutex);
        report = l->report;
        pthread_mutex_unlock(&l->mutex);
    }
    return report;
}

static void put_items(const struct report *r, enum due_job job,
                      struct json_writer *w)
{
    for (enum due_wait n = 0; n < DUE_WAITS; n++) {
        const struct due_item *item = &r->oldest.items[job][n];

        if (item->exists) {
            json_write_object(w, NULL);
            json_write_text(w, "job", due_job_kind(job)->name);
            json_write_u64(w, "age_s", item->age_ms / 1000);
            json_write_text(w, "bucket", item->bucket);
            json_write_text(w, "waits_for", waits[n]);
            json_write_bool(
                w, "late",
                n == DUE_WAITS_NOT && r->watches[job].verdict == LATE_IS_LATE);
            json_write_end(w);
        }
    }
}

void lateness_json(struct lateness *l, struct json_writer *w)
{
    const struct report report = report_of(l);

    json_write_array(w, "oldest_due");
    for (enum due_job i = 0; i < DUE_JOBS; i++) {
        put_items(&report, i, w);
    }
    json_write_end(w);
}

void lateness_name_jobs(struct lateness *l, struct err *out)
{
    const struct report report = report_of(l);
    struct buf text = {0};

    for (enum due_job i = 0; i < DUE_JOBS; i++) {
        const struct due_item *item = &report.oldest.items[i][DUE_WAITS_NOT];
        char age[TYPED_WORDS_MAX];

        if (report.watches[i].verdict == LATE_IS_LATE) {
            buf_printf(&text, "%s%s is %s late%s%s", text.len > 0 ? "; " : "",
                       due_job_kind(i)->name,
                       typed_duration_words(item->age_ms / 1000 * 1000, age),
                       item->bucket[0] != '\0' ? " in the bucket " : "",
                       item->bucket);
        }
    }
    if (text.len > 0) {
        err_set(out, 0, "%s", (const char *)text.data);
    }
    buf_free(&text);
}
