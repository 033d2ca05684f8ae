#include "cli/readings/readings_history.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/readings/readings_fetch.h"
#include "client/credentials.h"
#include "client/s3_client.h"

constexpr size_t READERS = 3; /* Two long periods do not hold up the page. */
/* Somebody waits for the answer, and asks again soon. */
constexpr unsigned ATTEMPTS_MAX = 3;
constexpr unsigned STALL_MS = 10'000;

struct reader {
    bool is_busy;
    struct s3_client *client; /* nullptr until it is needed */
    struct readings_fetcher *fetcher;
};

struct readings_history {
    const struct readings_job *job;
    const struct cli_options *options;
    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t is_free;
    bool is_broken;
    struct reader readers[READERS];
};

/* ---- readers ---- */

static struct reader *take_reader(struct readings_history *h)
{
    struct reader *r = nullptr;

    pthread_mutex_lock(&h->lock);
    while (r == nullptr) {
        for (size_t i = READERS; i-- > 0;) {
            r = h->readers[i].is_busy ? r : &h->readers[i];
        }
        if (r == nullptr) {
            pthread_cond_wait(&h->is_free, &h->lock);
        }
    }
    r->is_busy = true;
    pthread_mutex_unlock(&h->lock);
    return r;
}

static void release_reader(struct readings_history *h, struct reader *r)
{
    pthread_mutex_lock(&h->lock);
    CHECK(r->is_busy);
    r->is_busy = false;
    pthread_cond_signal(&h->is_free);
    pthread_mutex_unlock(&h->lock);
}

static void disconnect(struct reader *r)
{
    if (r->client != nullptr) {
        readings_fetcher_free(r->fetcher);
        s3_client_free(r->client);
        r->client = nullptr;
    }
}

static int open_client(const struct readings_history *h, struct reader *r,
                       struct err *err)
{
    struct credentials keys = {};
    int rc = cli_credentials(h->options, &keys, err);

    if (rc == 0) {
        struct s3_client_options how = cli_client_options(h->options, &keys);

        how.attempts_max = ATTEMPTS_MAX;
        how.stall_timeout_ms = STALL_MS;
        rc = s3_client_new(&how, &r->client, err);
    }
    if (rc == 0) {
        r->fetcher = readings_fetcher_new(r->client, h->job->source.bucket,
                                          &h->job->identities);
    }
    credentials_free(&keys);
    return rc;
}

static int connect_anew(struct readings_history *h, struct reader *r,
                        struct err *err)
{
    int rc;

    pthread_mutex_lock(&h->lock);
    disconnect(r);
    rc = h->is_broken ? err_set(err, ERR_CLOSED, "the command is stopping")
                      : open_client(h, r, err);
    pthread_mutex_unlock(&h->lock);
    return rc;
}

/* ---- reading ---- */

struct visit {
    const struct readings_job *job;
    struct readings_past *past;
};

static int take_row(void *arg, const struct reading *r, struct err *)
{
    const struct visit *v = arg;

    if (!r->left_out && reading_matches(r, &v->job->where)) {
        readings_chart_add(v->past->chart, r);
    }
    return 0;
}

static int take_reading(void *arg, const struct reading *r, struct err *err)
{
    const struct visit *v = arg;
    uint64_t untimed = 0;

    return readings_shape_apply(&v->job->shape, r, &untimed, take_row, arg,
                                err);
}

/* An object that no rule has gathered may be a file, and fails no chart. */
static int after_object(void *arg, const struct readings_object *o,
                        enum readings_outcome outcome, struct err *err)
{
    const struct visit *v = arg;
    bool is_unreadable =
        outcome == READINGS_UNREADABLE || outcome == READINGS_DENIED;

    if (is_unreadable &&
        (v->job->skip_unreadable || o->kind != READINGS_LINES)) {
        v->past->skipped++;
        return 0;
    }
    if (is_unreadable || outcome == READINGS_FAILED) {
        return err_wrap(err, ERR_IO, "s3://%s/%.200s", v->job->source.bucket,
                        o->name);
    }
    return 0;
}

static int read_folder(const struct readings_job *job, const struct reader *r,
                       const char *prefix, struct readings_past *past,
                       struct err *err)
{
    struct readings_source source = job->source;
    const struct readings_visitor visitor = {
        .reading = take_reading,
        .object = after_object,
        .arg = &(struct visit){job, past},
        .period = source.has_own_times ? nullptr : &past->period};
    struct readings_plan plan;
    int rc;

    /* Both prefixes cover the same object, so one begins with the other. */
    if (text_starts(prefix, source.prefix)) {
        source.prefix = prefix;
    }
    source.period = past->period;
    source.needs_no_rule = true;
    source.objects_max = READINGS_HISTORY_OBJECTS_MAX;
    rc = readings_plan_make(r->client, &source, &plan, err);
    if (rc != 0 && rc != ERR_LIMIT) {
        return rc;
    }
    if (rc == 0 && (past->objects += plan.count) <= source.objects_max) {
        const struct readings_hour all = {.objects = plan.objects,
                                          .count = plan.count};

        if (plan.undone[0] != '\0') {
            memcpy(past->undone, plan.undone, sizeof past->undone);
        }
        rc = readings_fetch(r->fetcher, &all, &visitor, err);
        readings_plan_free(&plan);
        return rc;
    }
    if (rc == 0) {
        readings_plan_free(&plan);
    }
    return err_set(err, ERR_LIMIT,
                   "the chart needs more than %zu objects: choose a shorter "
                   "period, or fewer devices",
                   source.objects_max);
}

/* A refusal counts once it has been repeated with credentials that were read
 * anew. */
int readings_history_read(struct readings_history *h, const char *prefix,
                          struct readings_past *past, struct err *err)
{
    struct reader *r = take_reader(h);
    int rc = ERR_DENIED;

    if (r->client != nullptr) {
        rc = read_folder(h->job, r, prefix, past, err);
    }
    if (rc == ERR_DENIED && (rc = connect_anew(h, r, err)) == 0) {
        rc = read_folder(h->job, r, prefix, past, err);
    }
    release_reader(h, r);
    return rc;
}

/* ---- life ---- */

struct readings_history *readings_history_new(const struct readings_job *job,
                                              const struct cli_options *o)
{
    struct readings_history *h = mem_alloc(sizeof *h);

    h->job = job;
    h->options = o;
    pthread_mutex_init(&h->lock, nullptr);
    pthread_cond_init(&h->is_free, nullptr);
    return h;
}

void readings_history_break(struct readings_history *h)
{
    pthread_mutex_lock(&h->lock);
    h->is_broken = true;
    for (size_t i = 0; i < READERS; i++) {
        if (h->readers[i].client != nullptr) {
            s3_client_break(h->readers[i].client);
        }
    }
    pthread_mutex_unlock(&h->lock);
}

void readings_history_free(struct readings_history *h)
{
    for (size_t i = 0; i < READERS; i++) {
        CHECK(!h->readers[i].is_busy);
        disconnect(&h->readers[i]);
    }
    pthread_mutex_destroy(&h->lock);
    pthread_cond_destroy(&h->is_free);
    free(h);
}
