/* job.h: one thread that does a background job in rounds.
 *
 * Each job is defined by a struct job_kind in its own file, and is listed in
 * jobs.h. The job's thread calls the function @round, sleeps for the time that
 * @round returns, and repeats. So that the job can be stopped quickly, a round
 * must call job_goes_on at least once a second, and must wait only with
 * job_rest. A job has these states:
 *
 *     stopped <- idle <-> running
 *                 |-> paused, by an operator
 *                 \-> elsewhere: another server leads
 *
 * Threads: the callbacks @open, @begin, @round and @close never run at the same
 * time. Any thread may call the functions below.
 */
#ifndef GODWIT_STORE_JOB_H
#define GODWIT_STORE_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/jobs/job_clock.h"

#define JOB_NAME_MAX 15 /* Linux's limit for thread names */
#define JOB_TASK_MAX 96
/* Requests that a job remembers. One that it has forgotten costs another round,
 * so this only has to exceed the number of operators who wait at once. */
#define JOB_REQUESTS_MAX 64

/* Which servers run a job. */
enum job_place {
    JOB_EVERY_SERVER,
    /* Only the catalogue's Raft leader runs the job. */
    JOB_LEADER,
    /* Every server runs the job for the catalogue partitions that it leads. */
    JOB_EACH_PARTITION,
};

struct err;
struct job;
struct s3_client;

/* Sets a job's name and the labels of its metrics. Put it first in the
 * initializer of a struct job_kind. */
#define JOB_NAME(text) .name = (text), .labels = "job=\"" text "\""

/* Has the job's state allocated at its start and freed at its end. The state is
 * a @type that is zeroed but for its members "store" and "job". */
#define JOB_STATE(type) \
    .state = {sizeof(type), offsetof(type, store), offsetof(type, job)}

struct job_kind {
    const char *name, *labels; /* JOB_NAME */
    const char *purpose;       /* a sentence for operators */
    enum job_place place;
    /* True if the job cannot be paused, because requests rely on it. */
    bool always;
    /* If this is set, pausing or resuming that job does the same to this one.
     */
    const struct job_kind *pauses_with;
    /* If this is set and returns false, the next round waits, and the job is
     * shown as paused. */
    bool (*may_run)(void *store);
    /* A job gets its state from JOB_STATE or from @open. With neither, its
     * state is the struct store that it belongs to. */
    struct {
        size_t size, store_at, job_at;
    } state;
    void *(*open)(void *store, struct job *job);
    /* Called before the job's thread starts. May be NULL. */
    void (*begin)(void *state);
    /* Runs one round of the job. Returns the number of milliseconds to wait
     * before the next round. */
    uint64_t (*round)(void *state);
    /* Called when the job must stop. If a round can block anywhere other than
     * in job_rest and job_use_client's client, this callback must wake it. May
     * be NULL. */
    void (*leave)(void *state);
    /* Frees what @open and the rounds have made, after the job's thread has
     * ended. May be NULL. */
    void (*close)(void *state);
    /* True if the job flushes buffered entries. Such a job is stopped before
     * the others, while the catalogue still accepts its writes. */
    bool delivers;
};

/* Starts a job. For a JOB_LEADER job, @leads tells whether this server is the
 * leader. */
struct job *job_start(const struct job_kind *kind, void *store,
                      bool (*leads)(void *store));
/* Tells the job to stop, without waiting. @job may be NULL. */
void job_leave(struct job *job);
/* Stops the job and waits for its round to end. @job may be NULL. */
void job_stop(struct job *job);
/* Starts the next round at once. @job may be NULL. */
void job_wake(struct job *job);
/* Pauses or resumes the job. A paused job starts no new round, and a running
 * round waits in job_goes_on. */
void job_pause(struct job *job, bool paused);

/* The numbers are sent to other servers (cluster/topics.h). */
enum job_outcome {
    JOB_PENDING,
    JOB_DONE,
    JOB_REFUSED_PAUSED,  /* by an operator */
    JOB_REFUSED_MAY_NOT, /* by the callback may_run */
};

/* Asks for a round that begins after the first call with this @id, and returns
 * JOB_DONE once such a round has ended. Call it again to find out. */
enum job_outcome job_request(struct job *job, uint64_t id);
/* Returns what job_request would, but asks for no round. */
enum job_outcome job_request_peek(struct job *job, uint64_t id);

/* ---- called by the round, and by threads that work for it ---- */

/* Returns true during a round that serves a job_request. */
bool job_is_requested(struct job *job);
/* Returns true if work that was planned for @at_ms, by job_clock_ms, is due, or
 * if the round was requested. Never use this for a safeguard. */
bool job_is_due(struct job *job, uint64_t at_ms);
/* Returns true if another round was asked for since this one began. */
bool job_is_woken(struct job *job);
/* Returns a number that changes whenever the job is paused or resumed. */
uint64_t job_pauses(struct job *job);
/* Returns false if the job is being stopped, so the round must end. */
bool job_goes_on(struct job *job);
/* Sleeps for @ms or until the job is stopped. Returns false if the job is being
 * stopped. */
bool job_rest(struct job *job, uint64_t ms);
/* Has a stop of the job end the requests of @client, until this is called
 * again. Pass NULL before freeing the client. */
void job_use_client(struct job *job, struct s3_client *client);
/* Logs that the round could not do @what, unless @rc is 0 or comes from a stop.
 * Returns true if @rc is not 0. */
bool job_fails(struct job *job, const char *what, int rc,
               const struct err *err);
/* Reports the start of a task, such as "recoding photos". @total is its size in
 * steps or bytes, or 0 if that is unknown. The task ends when the round
 * ends. */
void job_begin(struct job *job, uint64_t total, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Reports that earlier rounds have spent @spent_ms on @done steps or bytes of
 * the task that has just begun. */
void job_continue(struct job *job, uint64_t done, uint64_t spent_ms);
/* Reports that @amount more steps or bytes are done. */
void job_did(struct job *job, uint64_t amount);

/* ---- reporting a job's progress ---- */

enum job_state { JOB_IDLE, JOB_RUNNING, JOB_PAUSED, JOB_ELSEWHERE };

struct job_progress {
    enum job_state state;
    /* Describes the task that the job is working on (job_begin), or is "" if
     * there is none. */
    char task[JOB_TASK_MAX];
    uint64_t done, total;
    uint64_t left_ms; /* estimate; UINT64_MAX if unknown */
    uint64_t rounds;  /* completed since the start */
};
void job_look(struct job *job, struct job_progress *out);
/* JOB_PAUSED is also the state of a job that the store holds back (may_run). */
bool job_is_paused_by_operator(struct job *job);
const struct job_kind *job_kind(const struct job *job);

#endif
