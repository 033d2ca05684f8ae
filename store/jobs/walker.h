/* walker.h: the one way in which a job walks through buckets.
 *
 * A job says which buckets need a walk, and how to take one short step. The
 * walker keeps these rules for it:
 *
 * 1. A walk is bounded by what existed when it began (walk_keys.h). What
 *    arrives later is found by the job's ordinary way, or by the next walk.
 * 2. A walk keeps its place through restarts and changes of the leader
 *    (walk_place.h). It begins anew when its rules change, but a new request
 *    by the same rules only makes another walk follow.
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

/* Every job of jobs.h has a line here, or the program does not compile. Its
 * columns are:
 * 1. the job;
 * 2. how it walks:
 *    - RULES: by the rules above, with the walker or its parts (walk_place.h,
 *      set_aside.h), or as proof_pass.h says. For each such job,
 *      tests/e2e/server/test_walking_jobs.py must have a scene.
 *    - OWN: by a loop of its own.
 *    - NOTHING: it only looks at a fixed amount of state.
 * 3. what it walks;
 * 4. what bounds a pass;
 * 5. what happens to an item that always fails. */
/* clang-format off */
#define JOB_WALKS(X) \
    X(janitor, OWN, "the oldest garbage and abandoned uploads", "their age, and a batch", "An upload stays for the next pass. Garbage that the catalogue contradicts stops the collection, and raises an alarm.") \
    X(orphans, OWN, "the shards of this server's drives", "the drives' indexes", "It stays for the next search.") \
    X(witness, NOTHING, "", "", "") \
    X(mirror, NOTHING, "", "", "") \
    X(strays, OWN, "the misplaced shards of this server's drives", "the drives' indexes", "It stays where it is for the next pass.") \
    X(scrubber, OWN, "this server's catalogue: its pages, then its rows beside the other servers'", "the catalogue's size; files keep the page, and the table, at which it is", "A damaged page is reported. After a partition that cannot be opened, the pass is repeated. Rows that differ raise an alarm, and hold up the rest of their partition.") \
    X(mender, OWN, "the manifests of all live runs", "the catalogue's size", "It is counted as lost or endangered, and the walk goes on.") \
    X(mend_deleted, OWN, "the manifests of the garbage", "the size of the garbage", "The walk goes on, gives advice, and is made again.") \
    X(prover, RULES, "the manifests of each partition", "the last body at its start; the catalogue keeps the place", "Later laps return to it, and the pass does not succeed.") \
    X(recode, RULES, "the versions of buckets with a new code, or with a code by age", "the versions at its start", "It is set aside, and the bucket stays due.") \
    X(bundles, RULES, "the shared chunks with dead space", "a page; the sweep takes only old chunks", "It is set aside for a growing pause.") \
    X(backups, OWN, "the indexes of shared chunks on this server's drives", "the drives' indexes", "The search raises an alarm, and is made again.") \
    X(follow, OWN, "the catalogue's log", "what is committed", "The pieces stay in order, so it waits and raises an alarm.") \
    X(rehearse, OWN, "what a recovery would read", "the size of those copies", "It is reported.") \
    X(lifecycle, RULES, "changed keys, due keys and uploads; all keys after a new rule", "what was there or due at its start", "It stays due, and the walk goes on.") \
    X(transition, RULES, "the due keys of all buckets", "what was due at its start", "It is set aside for a growing pause, and raises an alarm.") \
    X(away, RULES, "the unused data of remote classes; each class beside its remote", "the rows at its start; a comparison keeps its place", "It is set aside, and raises an alarm.") \
    X(eraser, OWN, "the open requests, and the versions that each selects", "the listing, at the speed of reading; only versions from before the request are erased", "Its request stays open, and begins again in the next round. The other requests go on.") \
    X(purge, OWN, "the shared chunks and the garbage", "what was dead at its start", "The receipts wait and say why, because the bytes are still there.") \
    X(events, OWN, "each target's queue, in order", "a message", "If it is invalid, it is set aside for an operator. Otherwise its target waits.") \
    X(sites, OWN, "the items of the site group", "their number", "It is reported, and tried in the next round.") \
    X(links, OWN, "each link's queue, in the order of each key; a new link's bucket", "a page; the catalogue keeps the place", "It gets a growing pause, and other keys go on.") \
    X(link_checks, RULES, "a linked bucket beside its remote", "the keys at its start; the catalogue keeps the place", "It counts as different, and the check goes on.") \
    X(link_alarms, NOTHING, "", "", "") \
    X(inventory, OWN, "the versions of buckets with a due report", "the listing, at the speed of reading", "Its report is written again an hour later, or stays due if it lacks a right.") \
    X(tasks, NOTHING, "", "", "") \
    X(lateness, OWN, "the heads of the lists of what is due, in every bucket", "a few entries of each list", "The next round looks again.") \
    X(usage, OWN, "the limits; once, the rows that an earlier release has not counted", "the catalogue's size; the catalogue keeps the place", "The count waits, and is shown as unfinished.") \
    X(move_names, OWN, "the old store's listing", "that listing; the catalogue keeps the place", "It is counted as failed, and the pass goes on.") \
    X(move_bytes, OWN, "the versions whose bytes are in the old store", "the count of those bytes", "It is counted as failed, and the next walk tries it.") \
    X(move_proof, OWN, "a moved bucket beside the old store", "that listing; the catalogue keeps the place", "It is counted in the proof, and the pass goes on.") \
    X(rates, NOTHING, "", "", "") \
    X(traffic, NOTHING, "", "", "") \
    X(devices, OWN, "the reports of devices", "their number", "Nothing is done that could fail for one device.") \
    X(audit, OWN, "its buffer, in order", "the buffer's size", "Entries wait. Those that find no room are dropped and counted.") \
    X(access_log, OWN, "each bucket's buffered lines", "the buffer's size", "They wait, and are dropped and counted when the buffer is full.") \
    X(root_key, NOTHING, "", "", "") \
    X(secrets, OWN, "the stored secrets, while some are in plaintext", "their number", "It is tried in the next round.") \
    X(timekeeper, NOTHING, "", "", "")
/* clang-format on */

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

    /* Only for the callback @end: a request has come since the walk began. */
    bool is_outdated;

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
    /* Returns a number that changes whenever a whole walk of @bucket is asked
     * for. May be NULL. */
    uint64_t (*request)(void *arg, const struct meta_bucket *bucket);
    /* Called before a walk begins, or goes on at this server. May be NULL. */
    int (*begin)(struct walk_step *s, struct err *err);
    int (*step)(struct walk_step *s, struct err *err);
    /* Called when all partitions have ended. The walk is complete only if
     * @s->counts.failed is 0, and it is not outdated. May be NULL. */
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
