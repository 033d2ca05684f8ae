#include "store/jobs/job.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/threads/latch.h"
#include "client/s3_client.h"
#include "store/jobs/job_steps.h"

/* How soon a job runs here when this server has become the leader. */
#define ELSEWHERE_MS 500

struct job_request {
    uint64_t id;
    uint64_t round; /* the first that begins after the request; 0 if unused */
};

struct job {
    const struct job_kind *kind;
    void *store, *state;
    bool (*leads)(void *store);
    pthread_t thread;
    struct metric_histogram *rounds;
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t cond;
    bool stopping, woken, paused;
    uint64_t pauses;          /* changes of @paused */
    struct s3_client *client; /* job_use_client */
    struct job_progress progress;
    uint64_t began_ms; /* the task */
    /* The numbers, from 1, of the last round that has begun, the last that has
     * ended without a stop, and the last that was requested. */
    uint64_t begun, ended, requested;
    bool is_requested; /* the round that has begun last */
    struct job_request requests[JOB_REQUESTS_MAX];
    size_t oldest_request;
};

bool job_rest(struct job *j, uint64_t ms)
{
    uint64_t until = clock_mono_ms() + ms;
    bool goes_on;

    pthread_mutex_lock(&j->mutex);
    while (!j->stopping) {
        uint64_t now = clock_mono_ms();
        if (j->paused) {
            latch_cond_wait(&j->cond, &j->mutex, ELSEWHERE_MS);
        } else if (now < until) {
            latch_cond_wait(&j->cond, &j->mutex, until - now);
        } else {
            break;
        }
    }
    goes_on = !j->stopping;
    pthread_mutex_unlock(&j->mutex);
    return goes_on;
}

bool job_goes_on(struct job *j)
{
    return job_rest(j, 0);
}

bool job_is_requested(struct job *j)
{
    bool is_requested;

    pthread_mutex_lock(&j->mutex);
    is_requested = j->is_requested;
    pthread_mutex_unlock(&j->mutex);
    return is_requested;
}

bool job_is_woken(struct job *j)
{
    bool is_woken;

    pthread_mutex_lock(&j->mutex);
    is_woken = j->woken;
    pthread_mutex_unlock(&j->mutex);
    return is_woken;
}

uint64_t job_pauses(struct job *j)
{
    uint64_t pauses;

    pthread_mutex_lock(&j->mutex);
    pauses = j->pauses;
    pthread_mutex_unlock(&j->mutex);
    return pauses;
}

bool job_is_due(struct job *j, uint64_t at_ms)
{
    return job_clock_ms() >= at_ms || job_is_requested(j);
}

void job_use_client(struct job *j, struct s3_client *client)
{
    pthread_mutex_lock(&j->mutex);
    j->client = client;
    if (client != NULL && j->stopping) {
        s3_client_break(client);
    }
    pthread_mutex_unlock(&j->mutex);
}

bool job_fails(struct job *job, const char *what, int rc, const struct err *err)
{
    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, job_kind(job)->name, "could not %s: %s", what,
                 err->text[0] != '\0' ? err->text : err_text(rc));
    }
    return rc != 0;
}

void job_begin(struct job *j, uint64_t total, const char *fmt, ...)
{
    va_list args;

    pthread_mutex_lock(&j->mutex);
    va_start(args, fmt);
    vsnprintf(j->progress.task, sizeof j->progress.task, fmt, args);
    va_end(args);
    j->progress.done = 0;
    j->progress.total = total;
    j->began_ms = clock_mono_ms();
    pthread_mutex_unlock(&j->mutex);
}

void job_continue(struct job *j, uint64_t done, uint64_t spent_ms)
{
    pthread_mutex_lock(&j->mutex);
    j->progress.done = done;
    j->began_ms -= spent_ms; /* Only differences count, so it may wrap. */
    pthread_mutex_unlock(&j->mutex);
}

void job_did(struct job *j, uint64_t amount)
{
    pthread_mutex_lock(&j->mutex);
    j->progress.done += amount;
    pthread_mutex_unlock(&j->mutex);
}

void job_look(struct job *j, struct job_progress *out)
{
    uint64_t spent;

    pthread_mutex_lock(&j->mutex);
    *out = j->progress;
    spent = clock_mono_ms() - j->began_ms;
    if (j->paused) {
        out->state = JOB_PAUSED;
    }
    pthread_mutex_unlock(&j->mutex);
    out->left_ms = UINT64_MAX;
    if (out->done > 0 && out->total >= out->done) {
        out->left_ms = (uint64_t)((double)spent / (double)out->done *
                                  (double)(out->total - out->done));
    }
}

bool job_is_paused_by_operator(struct job *j)
{
    bool paused;

    pthread_mutex_lock(&j->mutex);
    paused = j->paused;
    pthread_mutex_unlock(&j->mutex);
    return paused;
}

const struct job_kind *job_kind(const struct job *j)
{
    return j->kind;
}

/* ---- the thread ---- */

static void set_state(struct job *j, enum job_state state)
{
    pthread_mutex_lock(&j->mutex);
    j->progress.state = state;
    if (state != JOB_RUNNING) {
        j->progress.task[0] = '\0';
        j->progress.done = j->progress.total = 0;
    }
    pthread_mutex_unlock(&j->mutex);
}

static bool may_run(struct job *j)
{
    return j->kind->may_run == NULL || j->kind->may_run(j->store);
}

static void begin_round(struct job *j)
{
    pthread_mutex_lock(&j->mutex);
    j->begun++;
    j->is_requested = j->begun == j->requested;
    pthread_mutex_unlock(&j->mutex);
    set_state(j, JOB_RUNNING);
}

static void end_round(struct job *j)
{
    set_state(j, JOB_IDLE);
    pthread_mutex_lock(&j->mutex);
    if (!j->stopping) { /* which may have cut the round short */
        j->ended = j->begun;
    }
    j->is_requested = false;
    j->progress.rounds++;
    pthread_mutex_unlock(&j->mutex);
}

/* Gives how long to rest. */
static uint64_t run_round(struct job *j)
{
    uint64_t began = clock_mono_us(), rest;

    if (j->kind->place == JOB_LEADER && !j->leads(j->store)) {
        set_state(j, JOB_ELSEWHERE);
        return ELSEWHERE_MS;
    }
    if (!may_run(j)) {
        set_state(j, JOB_PAUSED);
        return ELSEWHERE_MS;
    }
    begin_round(j);
    rest = j->kind->round(j->state);
    end_round(j);
    metric_observe_us(j->rounds, clock_mono_us() - began);
    return rest;
}

/* Until the next round is due. Returns false if the job is stopped. */
static bool wait_for_round(struct job *j, uint64_t ms)
{
    uint64_t began_ms = job_clock_ms(), waited_ms = 0;

    pthread_mutex_lock(&j->mutex);
    while (!j->stopping && !j->woken && waited_ms < ms) {
        job_clock_wait(&j->cond, &j->mutex, ms - waited_ms);
        waited_ms = job_clock_ms() - began_ms;
    }
    j->woken = false;
    pthread_mutex_unlock(&j->mutex);
    return job_goes_on(j); /* waits while it is paused */
}

static void *job_main(void *arg)
{
    struct job *j = arg;

    while (wait_for_round(j, run_round(j))) {
    }
    return NULL;
}

/* ---- life ---- */

static void *new_state(struct job *j)
{
    const struct job_kind *kind = j->kind;
    char *state;

    if (kind->state.size == 0) {
        return kind->open != NULL ? kind->open(j->store, j) : j->store;
    }
    state = mem_alloc(kind->state.size);
    *(struct store **)(state + kind->state.store_at) = j->store;
    *(struct job **)(state + kind->state.job_at) = j;
    return state;
}

struct job *job_new(const struct job_kind *kind, void *store,
                    bool (*leads)(void *store))
{
    struct job *j = mem_alloc(sizeof *j);

    CHECK(strlen(kind->name) <= JOB_NAME_MAX);
    CHECK(kind->place != JOB_LEADER || leads != NULL);
    j->kind = kind;
    j->store = store;
    j->leads = leads;
    j->rounds = metric_histogram("godwit_job_round_seconds", kind->labels,
                                 "Duration of each round of a background job.");
    CHECK(pthread_mutex_init(&j->mutex, NULL) == 0);
    latch_cond_init(&j->cond);
    j->state = new_state(j);
    if (kind->begin != NULL) {
        kind->begin(j->state);
    }
    return j;
}

void job_run(struct job *j)
{
    CHECK(pthread_create(&j->thread, NULL, job_main, j) == 0);
    pthread_setname_np(j->thread, j->kind->name);
}

struct job *job_start(const struct job_kind *kind, void *store,
                      bool (*leads)(void *store))
{
    struct job *j = job_new(kind, store, leads);

    job_run(j);
    return j;
}

/* Under the mutex. Threads that work for the job may wait on @cond too. */
static void wake(struct job *j)
{
    j->woken = true;
    pthread_cond_broadcast(&j->cond);
}

void job_wake(struct job *j)
{
    if (j != NULL) {
        pthread_mutex_lock(&j->mutex);
        wake(j);
        pthread_mutex_unlock(&j->mutex);
    }
}

void job_pause(struct job *j, bool paused)
{
    CHECK(!j->kind->always);
    pthread_mutex_lock(&j->mutex);
    j->pauses += j->paused != paused;
    j->paused = paused;
    wake(j);
    pthread_mutex_unlock(&j->mutex);
}

/* Under the mutex. Returns the round that serves the request @id, or 0. */
static uint64_t find_request(const struct job *j, uint64_t id)
{
    for (size_t i = 0; i < JOB_REQUESTS_MAX; i++) {
        if (j->requests[i].id == id) {
            return j->requests[i].round;
        }
    }
    return 0;
}

/* Under the mutex. */
static void add_request(struct job *j, uint64_t id)
{
    j->requested = j->begun + 1;
    j->requests[j->oldest_request] = (struct job_request){id, j->requested};
    j->oldest_request = (j->oldest_request + 1) % JOB_REQUESTS_MAX;
    wake(j);
}

static enum job_outcome request(struct job *j, uint64_t id, bool starts)
{
    enum job_outcome outcome = JOB_PENDING;
    bool allowed = may_run(j);
    uint64_t round;

    pthread_mutex_lock(&j->mutex);
    round = find_request(j, id);
    if (round != 0 && j->ended >= round) {
        outcome = JOB_DONE;
    } else if (j->paused) {
        outcome = JOB_REFUSED_PAUSED;
    } else if (!allowed) {
        outcome = JOB_REFUSED_MAY_NOT;
    } else if (round == 0 && starts) {
        add_request(j, id);
    }
    pthread_mutex_unlock(&j->mutex);
    return outcome;
}

enum job_outcome job_request(struct job *j, uint64_t id)
{
    return request(j, id, true);
}

enum job_outcome job_request_peek(struct job *j, uint64_t id)
{
    return request(j, id, false);
}

void job_leave(struct job *j)
{
    if (j != NULL) {
        pthread_mutex_lock(&j->mutex);
        j->stopping = true;
        if (j->client != NULL) {
            s3_client_break(j->client);
        }
        pthread_cond_broadcast(&j->cond);
        pthread_mutex_unlock(&j->mutex);
        if (j->kind->leave != NULL) {
            j->kind->leave(j->state);
        }
    }
}

void job_join(struct job *j)
{
    job_leave(j);
    pthread_join(j->thread, NULL);
}

void job_close(struct job *j)
{
    if (j->kind->close != NULL) {
        j->kind->close(j->state);
    }
    if (j->kind->state.size > 0) {
        free(j->state);
    }
}

void job_free(struct job *j)
{
    pthread_cond_destroy(&j->cond);
    pthread_mutex_destroy(&j->mutex);
    free(j);
}

void job_stop(struct job *j)
{
    if (j == NULL) {
        return;
    }
    job_join(j);
    job_close(j);
    job_free(j);
}
