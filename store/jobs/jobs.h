/* jobs.h: all background jobs of a server.
 *
 * A job is a file that defines its struct job_kind (job.h) as NAME_job, and a
 * line here.
 *
 * Threads: start and stop from one thread; the rest any.
 */
#ifndef GODWIT_STORE_JOBS_H
#define GODWIT_STORE_JOBS_H

#include <stdbool.h>

#include "store/jobs/job.h"

struct store;
struct jobs;

/* In the order in which people see them. */
#define JOBS(X)   \
    X(janitor)    \
    X(strays)     \
    X(mender)     \
    X(recode)     \
    X(bundles)    \
    X(lifecycle)  \
    X(eraser)     \
    X(events)     \
    X(links)      \
    X(usage)      \
    X(rates)      \
    X(access_log) \
    X(audit)      \
    X(timekeeper)

#define X(name) extern const struct job_kind name##_job;
JOBS(X)
#undef X

/* Start all, when the catalogue answers. */
struct jobs *jobs_start(struct store *store);
/* End those that deliver what requests have left. NULL is nothing. */
void jobs_deliver(struct jobs *jobs);
/* End all others, together. Frees @jobs. NULL is nothing. */
void jobs_stop(struct jobs *jobs);

/* The job number @i, from 0; NULL past the last. */
struct job *jobs_at(const struct jobs *jobs, size_t i);
/* The job of that name; NULL for none. */
struct job *jobs_find(const struct jobs *jobs, const char *name);

#endif
