#include "store/jobs/jobs.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "store/jobs/job_steps.h"
#include "store/jobs/walker.h"
#include "store/store.h"

static const struct job_kind *const kinds[] = {
#define X(name) &name##_job,
    JOBS(X)
#undef X
};
#define KINDS (sizeof kinds / sizeof kinds[0])

/* Each job has exactly one line that says how it walks. */
enum {
#define X(name, how, what, bound, failure) LINE_OF_##name,
    JOB_WALKS(X)
#undef X
        LINES
};
#define X(name) _Static_assert(LINE_OF_##name < LINES, #name);
JOBS(X)
#undef X
_Static_assert(LINES == KINDS, "JOB_WALKS has a line for a job that is gone");

struct jobs {
    struct job *job[KINDS];
};

static bool leads(void *store)
{
    return store_leads(store);
}

bool jobs_may_delete(void *store)
{
    return store_may_delete(store, NULL);
}

bool jobs_may_send(void *store)
{
    return store_may_send(store, NULL);
}

void jobs_start(struct store *store)
{
    store->jobs = mem_alloc(sizeof *store->jobs);
    for (size_t i = 0; i < KINDS; i++) {
        store->jobs->job[i] = job_new(kinds[i], store, leads);
    }
    for (size_t i = 0; i < KINDS; i++) {
        job_run(store->jobs->job[i]);
    }
}

static void for_each(struct jobs *jobs, bool delivers,
                     void (*step)(struct job *))
{
    for (size_t i = 0; i < KINDS; i++) {
        if (kinds[i]->delivers == delivers) {
            step(jobs->job[i]);
        }
    }
}

/* Ends the jobs that deliver, or the others. They are told first, so that they
 * end at the same time. */
static void end(struct jobs *jobs, bool delivers)
{
    for_each(jobs, delivers, job_leave);
    for_each(jobs, delivers, job_join);
    for_each(jobs, delivers, job_close);
}

void jobs_deliver(struct jobs *jobs)
{
    if (jobs != NULL) {
        end(jobs, true);
    }
}

void jobs_stop(struct jobs *jobs)
{
    if (jobs == NULL) {
        return;
    }
    end(jobs, false);
    for (size_t i = 0; i < KINDS; i++) {
        job_free(jobs->job[i]);
    }
    free(jobs);
}

struct job *jobs_at(const struct jobs *jobs, size_t i)
{
    return i < KINDS ? jobs->job[i] : NULL;
}

struct job *jobs_find(const struct jobs *jobs, const char *name)
{
    for (size_t i = 0; i < KINDS; i++) {
        if (strcmp(kinds[i]->name, name) == 0) {
            return jobs->job[i];
        }
    }
    return NULL;
}

void jobs_pause(const struct jobs *jobs, const struct job *job, bool paused)
{
    for (size_t i = 0; i < KINDS; i++) {
        if (jobs->job[i] == job || kinds[i]->pauses_with == job_kind(job)) {
            job_pause(jobs->job[i], paused);
        }
    }
}
