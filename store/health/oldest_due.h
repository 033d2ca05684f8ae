/* oldest_due.h: finds the oldest due items of the jobs that have due times.
 *
 * It reads the catalogue and does not ask the jobs, so it also sees the items
 * of a job that is stuck. Of each list it reads only the first few entries,
 * which are the oldest. Of the versions that the walk for a new rule has not
 * reached yet, it reads the next few.
 *
 * Threads: a job's; the call waits for the catalogue.
 */
#ifndef GODWIT_STORE_OLDEST_DUE_H
#define GODWIT_STORE_OLDEST_DUE_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command.h"

struct err;
struct job;
struct job_kind;
struct store;

enum due_job {
    DUE_JANITOR,
    DUE_LIFECYCLE,
    DUE_TRANSITION,
    DUE_ERASER,
    DUE_LINKS,
    DUE_RECODE,
    DUE_AWAY,
    DUE_EVENTS,
    DUE_JOBS
};
const struct job_kind *due_job_kind(enum due_job job);

/* What a due item waits for, besides its job. */
enum due_wait {
    DUE_WAITS_NOT,
    DUE_WAITS_PAUSE, /* of the job, of all deletion, or of a link */
    DUE_WAITS_LOCK,  /* a retention, a legal hold, or a download */
    DUE_WAITS_REMOTE,
    DUE_WAITS
};

struct due_item {
    bool exists;
    uint64_t age_ms;
    char bucket[META_BUCKET_MAX + 1]; /* "" for deleted data */
};

struct oldest_due {
    struct due_item items[DUE_JOBS][DUE_WAITS];
};

/* Measures on behalf of @job. After an error, @out still has what the other
 * lists and buckets have shown. */
int oldest_due_measure(struct store *store, struct job *job,
                       struct oldest_due *out, struct err *err);

#endif
