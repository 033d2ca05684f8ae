/* Background jobs: what each does, running one now, and pausing one on this
 * server. */
#include <string.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/rng.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/cluster/admin_jobs.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "store/health/lateness.h"
#include "store/jobs/job_request.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

/* A longer wait would take a worker for too long, and meet the time-outs of
 * proxies. The client asks again. */
#define WAIT_MS 10000
#define LOOK_MIN_MS 2 /* between looks at a request; it doubles */
#define LOOK_MAX_MS 250

static const char *const places[] = {
    [JOB_EVERY_SERVER] = "every-server",
    [JOB_LEADER] = "leader",
    [JOB_EACH_PARTITION] = "each-partition",
};

static const char *const states[] = {
    [JOB_IDLE] = "idle",
    [JOB_RUNNING] = "running",
    [JOB_PAUSED] = "paused",
    [JOB_ELSEWHERE] = "elsewhere",
};

static void job_json(struct json_writer *w, struct job *job)
{
    const struct job_kind *kind = job_kind(job);
    struct job_progress p;

    job_look(job, &p);
    json_write_object(w, NULL);
    json_write_text(w, "name", kind->name);
    json_write_text(w, "purpose", kind->purpose);
    json_write_text(w, "runs_on", places[kind->place]);
    json_write_text(w, "state", states[p.state]);
    json_write_text(w, "task", p.task);
    json_write_u64(w, "done", p.done);
    json_write_u64(w, "total", p.total);
    if (p.left_ms != UINT64_MAX) {
        json_write_u64(w, "eta_s", p.left_ms / 1000);
    }
    json_write_u64(w, "rounds", p.rounds);
    json_write_end(w);
}

void admin_jobs_json(struct store *store, struct json_writer *w)
{
    struct job *job;

    json_write_array(w, "jobs");
    for (size_t i = 0;
         atomic_load(&store->ready) && (job = jobs_at(store->jobs, i)) != NULL;
         i++) {
        job_json(w, job);
    }
    json_write_end(w);
    lateness_json(atomic_load(&store->ready) ? store->lateness : NULL, w);
}

/* Returns NULL, with a message in @err, if the request names no job. */
static struct job *named_job(struct request *r, struct err *err)
{
    const char *name = admin_param_text(r, "name");
    struct job *job = jobs_find(r->store->jobs, name);

    if (job == NULL) {
        err_set(err, ERR_BAD_INPUT, "name: there is no job \"%.64s\"", name);
    }
    return job;
}

int admin_job(struct request *r, struct err *err)
{
    struct job *job = named_job(r, err);

    if (job == NULL) {
        return ERR_BAD_INPUT;
    }
    if (job_kind(job)->always) {
        return err_set(
            err, ERR_BAD_INPUT,
            "name: %s cannot be paused, because requests depend on it",
            job_kind(job)->name);
    }
    jobs_pause(r->store->jobs, job, admin_boolean(r, "paused"));
    return 0;
}

/* Repeats the request @id until it is done, for @wait_ms at most. */
static int await_round(struct store *store, const struct job_kind *kind,
                       uint64_t id, uint64_t wait_ms, bool *done,
                       struct err *err)
{
    uint64_t end_ms = clock_mono_ms() + wait_ms;

    for (unsigned looks = 0;; looks++) {
        int rc = job_request_ask(store, kind, id, done, err);
        /* After an election, the new leader takes the request. */
        bool may_end = rc == ERR_UNAVAILABLE || (rc == 0 && !*done);
        if (!may_end || clock_mono_ms() >= end_ms ||
            atomic_load(&store->leaving)) {
            return rc;
        }
        clock_sleep_ms(backoff_ms(looks, LOOK_MIN_MS, LOOK_MAX_MS));
    }
}

int admin_job_run(struct request *r, struct err *err)
{
    uint64_t wait_ms = admin_boolean(r, "wait") ? WAIT_MS : 0;
    struct job *job = named_job(r, err);
    struct err why = {{0}};
    bool done = false;
    uint64_t id =
        admin_number_or(r, "request", 1 + rng_u64() % JOB_REQUEST_MAX);
    int rc;

    if (job == NULL) {
        return ERR_BAD_INPUT;
    }
    rc = await_round(r->store, job_kind(job), id, wait_ms, &done, err);
    if (rc != 0) {
        return admin_show_error(r, rc, err);
    }
    json_write_text(r->json, "name", job_kind(job)->name);
    json_write_u64(r->json, "request", id);
    json_write_bool(r->json, "done", done);
    /* A round that must leave its work undone still ends. */
    if (!store_may_delete(r->store, &why)) {
        admin_warn(r, why.text);
    }
    return 0;
}
