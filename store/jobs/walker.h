/* walker.h: the one way in which a job walks through buckets.
 *
 * A job says which buckets need a walk, and how to take one short step. The
 * walker keeps these rules for it:
 *
 * 1. A walk is bounded by what existed when it began (walk_keys.h). What
 *    arrives later is found by the job's ordinary way, or by the next walk.
 * 2. A walk keeps its place through restarts and changes of the leader
 *    (walk_place.h). It begins anew when its rules change.
 * 3. Walks take turns. In each lap, every walk for what is due takes a step,
 *    and then one of the walks for a new rule takes a step.
 * 4. An item that fails is set aside, and the walk goes on. After its end, the
 *    walk rests and is made again.
 * 5. A step that fails is logged, and is repeated from the same place after a
 *    rest. No failure counts as the completion of a walk.
 *
 * Threads: a walker belongs to its job's.
 */
#ifndef GODWIT_STORE_WALKER_H
#define GODWIT_STORE_WALKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/jobs/walk_place.h"

struct job;
struct meta_bucket;
struct store;
struct walker;

/* What a callback knows of its walk. */
struct walk_step {
    void *arg; /* that of struct walker_options */
    struct job *job;
    const struct meta_bucket *bucket; /* as it is now */
    void *state; /* the walk's own memory, which is zeroed when it begins */
    struct walk_counts counts; /* of all partitions, before this step */

    /* Only for the callback @step: */
    struct meta *part;
    /* The step moves it on. It is discarded if the step fails. */
    struct walk_place place;
    /* The step sets this if more work is of no use at present. The walk then
     * rests as after a failure, but goes on from the new place. */
    bool rests;
    bool has_logged; /* private */
};

struct walk_kind {
    enum walk_name name;
    /* Such a walk is made once, and gives way to those for what is due. */
    bool is_for_new_rule;
    size_t state_size;
    /* Sets *@tag to a number that identifies the rules by which @bucket must be
     * walked, or to 0 if it needs no walk. It is asked before each step. */
    int (*plan)(void *arg, const struct meta_bucket *bucket, uint64_t *tag,
                struct err *err);
    /* Called before a walk begins, or goes on at this server. May be NULL. */
    int (*begin)(struct walk_step *s, struct err *err);
    int (*step)(struct walk_step *s, struct err *err);
    /* Called when all partitions have ended. The walk is complete only if
     * @s->counts.failed is 0. May be NULL. */
    int (*end)(struct walk_step *s, struct err *err);
};

struct walker_options {
    struct store *store;
    struct job *job;
    void *arg;
    /* Calls walker_add for each bucket that may need a walk. */
    int (*find)(void *arg, struct walker *w, struct err *err);
    /* While this returns false, no step is taken. */
    bool (*may_walk)(void *arg);
    /* The rest after a failure doubles between these. */
    uint64_t retry_first_ms, retry_most_ms;
};

struct walker *walker_new(const struct walker_options *options);
void walker_free(struct walker *w); /* accepts NULL */

/* Has @bucket walked, if the plan of @kind says so. If a walk for what is due
 * is under way already, another follows it. */
void walker_add(struct walker *w, const struct walk_kind *kind,
                const struct meta_bucket *bucket);
/* Calls @add for each bucket. A bucket that cannot be read holds up no other,
 * but its error is returned. */
int walker_each_bucket(struct walker *w,
                       void (*add)(struct walker *w,
                                   const struct meta_bucket *bucket),
                       struct err *err);
/* Returns true if a walk is under way, or rests. */
bool walker_has_walks(const struct walker *w);
/* Ends the rests of all walks, because the cause of their failures is gone. */
void walker_retry_now(struct walker *w);

/* Finds the walks, and takes steps until each has ended or rests. Returns the
 * time until the next round, which is at most @interval_ms.
 *
 * What is due must be found once in each @interval_ms, however long a walk is.
 * So the round ends early after that time, or if the job is woken, and the next
 * round goes on. A round that an operator has asked for instead lasts until its
 * walks have ended, and finds more meanwhile. */
uint64_t walker_round(struct walker *w, uint64_t interval_ms);

/* Counts an item that has failed, and logs the first such item of a step. */
void walk_set_aside(struct walk_step *s, const struct err *why);

#endif
