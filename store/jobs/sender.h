/* sender.h: the loop of the jobs that send the catalogue's queues elsewhere:
 * replication (store/remotes/links) and event notifications (store/events).
 *
 * The leader of a catalogue partition sends that partition's queues. In each
 * round, the job's thread polls the partitions that this server leads. It keeps
 * a *lane* for each queue, and starts workers for the lanes that have work. A
 * lane backs off after failures. At shutdown all requests are interrupted, so
 * nobody waits for a receiver that hangs.
 *
 * What is sent, and in which order, is up to each job. It embeds a struct
 * sender at the start of its state, and a struct sender_lane at the start of
 * each lane.
 *
 * Threads: only the job's thread adds, removes and polls lanes.
 */
#ifndef GODWIT_STORE_SENDER_H
#define GODWIT_STORE_SENDER_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define SENDER_POLL_MS 1000 /* at the latest: the leader may have changed */

struct job;
struct meta;
struct store;

struct sender_lane {
    struct sender_lane *next;
    struct sender *sender;
    struct meta *part;
    bool seen;        /* set by @poll: the queue exists, and is led here */
    unsigned running; /* workers; guarded by the mutex */
    unsigned fails;   /* in a row */
    uint64_t next_ms; /* nothing is sent before this job_clock_ms */
};

struct sender_kind {
    /* Polls the queues of a partition that this server leads in @term. */
    void (*poll)(struct sender *s, struct meta *part, uint64_t term, void *arg);
    /* Called for each lane after the polls. If it returns false and no worker
     * runs, the lane is freed. */
    bool (*keep)(struct sender_lane *l);
    /* Ends the lane's requests. The caller holds the mutex. */
    void (*interrupt)(struct sender_lane *l);
    void (*free)(struct sender_lane *l);
};

struct sender {
    const struct sender_kind *kind;
    struct store *store;
    struct job *job;
    pthread_mutex_t mutex; /* guards @stopping and changes of @lanes */
    /* A client that is opened later must be interrupted by whoever opens it. */
    bool stopping;
    struct sender_lane *lanes;
};

void sender_init(struct sender *s, const struct sender_kind *kind,
                 struct store *store, struct job *job);
/* Runs one round, and passes @arg to each poll. */
void sender_poll(struct sender *s, void *arg);
/* The callback @leave of the job. */
void sender_leave(void *sender);
/* Waits for the workers to leave their lanes, and frees the lanes. */
void sender_close(struct sender *s);
bool sender_is_stopping(void *sender);
/* Returns true if this server leads @part. @term may be NULL. */
bool sender_leads(const struct sender *s, struct meta *part, uint64_t *term);

/* Adds the zeroed lane @l, which @s then owns. */
void sender_add_lane(struct sender *s, struct sender_lane *l,
                     struct meta *part);
bool sender_lane_is_running(struct sender_lane *l);
/* These two start and end a backoff. A job that runs several workers in a lane
 * holds the mutex. */
void sender_lane_back_off(struct sender_lane *l, uint64_t first_ms,
                          uint64_t most_ms);
void sender_lane_recover(struct sender_lane *l);

#endif
