/* purge_step.h: one server's part in a step of a purge (purge.c).
 *
 * Threads: the purge job's; calls block until they are done.
 */
#ifndef GODWIT_STORE_PURGE_STEP_H
#define GODWIT_STORE_PURGE_STEP_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/erasures/command_purge.h"

struct err;
struct job;
struct store;

struct purge_step {
    struct store *store;
    struct job *job;
    uint64_t id;
    bool leads;        /* this server has asked for the step */
    uint64_t began_ms; /* by clock_mono_ms */
    char told[META_PURGE_WAITING_MAX + 1];
};

/* Does @task on this server, and tells the catalogue when it is done. Returns
 * false if the step was called off first. */
bool purge_step_do(struct purge_step *p, enum meta_purge_task task);

/* Tells the catalogue what this server is waiting for, or doing. */
void purge_step_tell(struct purge_step *p, const char *waiting);
/* Sleeps for a time that grows with the step's age. Unless @waiting is NULL, it
 * tells that. Returns false if the step is called off: the job is stopped,
 * another step has begun, or its server no longer leads. */
bool purge_step_wait(struct purge_step *p, const char *waiting);
/* Calls @attempt until it returns 0, and tells its errors meanwhile. Returns
 * false if the step was called off first. */
bool purge_step_persist(struct purge_step *p,
                        int (*attempt)(struct purge_step *p, void *arg,
                                       struct err *err),
                        void *arg);

#endif
