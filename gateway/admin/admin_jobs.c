/* Background jobs: what each does, and pausing one on this server. */
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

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

static void job_json(struct buf *b, struct job *job)
{
    const struct job_kind *kind = job_kind(job);
    struct job_progress p;

    job_look(job, &p);
    buf_char(b, '{');
    put_json_member(b, "name", kind->name, false);
    put_json_member(b, "purpose", kind->purpose, false);
    put_json_member(b, "runs_on", places[kind->place], false);
    put_json_member(b, "state", states[p.state], false);
    put_json_member(b, "task", p.task, false);
    put_json_u64(b, "done", p.done, false);
    put_json_u64(b, "total", p.total, false);
    if (p.left_ms != UINT64_MAX) {
        put_json_u64(b, "eta_s", p.left_ms / 1000, false);
    }
    put_json_u64(b, "rounds", p.rounds, true);
    buf_char(b, '}');
}

void admin_jobs_json(struct store *store, struct buf *b)
{
    struct job *job;

    buf_str(b, "\"jobs\":[");
    for (size_t i = 0;
         atomic_load(&store->ready) && (job = jobs_at(store->jobs, i)) != NULL;
         i++) {
        buf_str(b, i > 0 ? "," : "");
        job_json(b, job);
    }
    buf_str(b, "],");
}

void admin_job(struct request *r)
{
    const char *name = request_param(r, "name");
    const char *paused = request_param(r, "paused");
    struct job *job;

    if (!admin_is_ready(r)) {
        return;
    }
    job = name != NULL ? jobs_find(r->store->jobs, name) : NULL;
    if (job == NULL) {
        reply_error(r, S3_InvalidArgument, "name: there is no job \"%.64s\"",
                    name != NULL ? name : "");
        return;
    }
    if (paused == NULL ||
        (strcmp(paused, "true") != 0 && strcmp(paused, "false") != 0)) {
        reply_error(r, S3_InvalidArgument, "paused: must be true or false");
        return;
    }
    if (job_kind(job)->always) {
        reply_error(r, S3_InvalidArgument,
                    "name: %s cannot be paused, because requests depend on it",
                    name);
        return;
    }
    job_pause(job, strcmp(paused, "true") == 0);
    reply_json(r);
    buf_str(&r->reply_body, "{}\n");
}
