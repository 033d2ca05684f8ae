/* keep_internal.h: the inside of struct keep, for keep*.c alone.
 *
 * Invariants:
 *
 *   1. a reference is saved before it can be sent, and is saved as in doubt
 *      before a request that may store it;
 *   2. it leaves the file only after the ring's states are durable;
 *   3. one that was not delivered leaves the file before it leaves the spool,
 *      unless its object is gone, because the cluster calls every id below the
 *      floor a repeat.
 *
 * Times without a date are those of clock_elapsed_ms.
 */
#ifndef GODWIT_EDGE_KEEP_INTERNAL_H
#define GODWIT_EDGE_KEEP_INTERNAL_H

#include "base/threads/loop.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/keep/keep.h"
#include "edge-agent/keep/keep_plan.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/sync/sync_listen.h"
#include "fleet/keep_state.h"

/* Each of these takes 3 kB. Beyond them a trigger's objects are delivered
 * without a report of its own. The cluster's history has no more either. */
#define KEEP_TRIGGERS_MAX 100
/* So many of the triggers whose end the cluster knows still take late clips. */
#define KEEP_ENDED_MAX 8
/* The cluster waits for the end of a trigger that it has heard of, so only the
 * others can make room. */
#define KEEP_ANNOUNCED_MAX 32
/* A restored cluster may have forgotten as many as it has open. */
#define KEEP_FETCHES_MAX (KEEP_ORDERS_MAX + KEEP_REQUESTS_MAX)
/* Earlier releases read no more from the file. Triggers give way to fetches. */
#define KEEP_TRACKED_MAX 160
/* References that are urgent or not, and limited or not, wait for different
 * things. So each kind has its own places, enough for a batch of readings. */
#define KEEP_QUEUES 4
#define KEEP_QUEUE_MAX 128
#define KEEP_REFERENCES_MAX ((size_t)KEEP_QUEUES * KEEP_QUEUE_MAX)
#define KEEP_HISTORIES_MAX RING_RULES_MAX
#define KEEP_ALL_TIME ((struct period){0, PERIODS_TIME_MAX, 0})
#define KEEP_SLICE_MS 20 /* of work in one turn of the loop */
/* New objects are queued together after this time. */
#define KEEP_TICK_MS 1000

/* What a walk through the ring has found of a request. */
struct keep_tally {
    struct periods pending, delivered; /* both are rounded outward */
    uint64_t pending_objects, pending_bytes;
    uint64_t delivered_objects, delivered_bytes;
    uint64_t unprotected_objects, unprotected_bytes;
    uint64_t refused_objects; /* by the share of triggers */
    uint64_t uncertain_objects, unconfirmed_objects;
    uint64_t latest_ms; /* the date at which its last object ends */
    bool awaits_init;   /* an object needs one that is not delivered */
    bool incomplete;    /* a part of the ring could not be read */
};

/* A request of the cluster, or a trigger. */
struct keep_request {
    struct keep *keep;
    /* A trigger has no dates here. order.again lasts for one walk, during which
     * no reference is made. So its end is saved before anything is sent. */
    struct keep_order order;
    enum keep_stage stage; /* the file says only whether it is closed */
    bool announced;        /* the cluster may have heard of it */
    struct periods delivered;
    uint64_t delivered_objects, delivered_bytes;

    bool trigger;
    char reason[KEEP_REASON_MAX + 1];
    struct stamp period;
    int64_t lease_ms; /* the end that is saved */
    /* The most that can be left of it after a reboot. Its epoch is 0 until
     * then. */
    struct stamp sequel;
    bool overflowed; /* the share of triggers had no room for an object */

    /* The rest is not saved. */
    struct periods exact; /* of delivered objects whose periods are exact */
    uint64_t created_ms, fired_ms;
    unsigned logged_reasons; /* for which @reason had no room */
    bool lacks_init;         /* for one of its clips, since a handover */
    bool flushed; /* the gathered readings, at the end of its period */
    bool stale;   /* something has changed since the last walk began */
    enum keep_walk_state walk_state;
    struct ring_walk walk;
    struct keep_tally partial, tally;
    /* During a walk: what each rule has delivered or will deliver, or NULL. */
    struct periods *covered;
    bool has_gaps[RING_RULES_MAX]; /* in what other rules have delivered */
    uint64_t walk_cost_ms, walk_due_ms;
    uint64_t overdraft_bytes; /* it may take so many beyond the share */
    uint32_t sent_crc, acknowledged_crc;
    bool in_report, end_sent;
    uint64_t reported_ms; /* 0: never */
};

static inline bool keep_is_closed(const struct keep_request *r)
{
    return r->stage == KEEP_CLOSED || r->stage == KEEP_DONE;
}

static inline bool keep_is_finished(const struct keep_request *r)
{
    return r->stage == KEEP_DONE || r->stage == KEEP_CUT_SHORT;
}

static inline bool keep_is_walking(const struct keep_request *r)
{
    return r->walk_state == KEEP_FIRST_WALK || r->walk_state == KEEP_WALKING;
}

static inline bool keep_is_surveyed(const struct keep_request *r)
{
    return r->walk_state >= KEEP_RESTING;
}

static inline void keep_advance(struct keep_request *r, enum keep_event event)
{
    r->stage = keep_plan_stage(r->stage, event);
}

static inline void keep_advance_walk(struct keep_request *r,
                                     enum keep_walk_event event)
{
    r->walk_state = keep_plan_walk(r->walk_state, event);
}

/* A trigger that has waited somewhere gets a second one for the time in which
 * it may have been sent. That one is cancelled when another needs its space. */
static inline bool keep_is_extra_time(const struct keep_request *r)
{
    return r->trigger && r->order.uncertain;
}

/* The latest periods that were delivered under a prefix. */
struct keep_history {
    char prefix[KEEP_PREFIX_MAX + 1];
    struct periods periods;
    struct periods exact; /* as in a request, and not saved either */
};

struct keep_queue {
    uint64_t after; /* no object up to this id waits for a place */
    bool drained;   /* nor does any other */
    bool skipped; /* but one could not be read, so the walk will be repeated */
};

/* In a new era of the cluster, delivered objects become merely kept again. */
struct keep_era {
    uint64_t id; /* 0: no orders have named one */
    bool reverting;
    uint64_t reverted_max; /* the highest id of such an object */
    struct ring_walk walk;
};

struct keep_digest {
    uint32_t shape, contents;
};

struct keep {
    struct loop *loop;
    struct intake *intake;
    struct ring *ring;
    struct spool *spool;
    struct sync *sync;
    struct keep_eraser *eraser;
    const char *data;
    struct loop_timer timer;
    uint64_t timer_ms, started_ms, ticked_ms; /* the first is 0 if unset */
    uint64_t timebase_version;

    struct keep_request *requests[KEEP_TRACKED_MAX]; /* the oldest first */
    size_t count;
    struct keep_request *ended[KEEP_ENDED_MAX]; /* the latest first, or NULL */
    /* Clips under way were last synced then, and are until a trigger's end. */
    int64_t secured_ms, secure_until_ms;
    struct keep_history *histories; /* the one last used first */
    size_t history_count;
    struct keep_era era;
    /* The latest requests that were taken with order.again. */
    uint64_t again_ids[KEEP_REQUESTS_MAX], again_count;
    uint64_t triggers, triggers_refused;
    bool dirty, must_save, save_failed;
    uint64_t saved_ms, saves;

    struct spool_references references;
    struct keep_queue queues[KEEP_QUEUES];
    bool feed_failed, is_read_only; /* the second says why */
    uint64_t fill_due_ms;
    uint64_t substitute_ms; /* the last date that an undated object got */
    uint64_t fetch_limit;
    struct keep_quota quota;
    uint64_t prepaid_bytes; /* the use of the quota that is saved */

    struct stamp flush_begin;
    bool flush_counted;
    uint64_t flush_objects; /* that it waits for, and that have no reference */

    struct keep_digest sent, acknowledged; /* of the holdings */
    bool holdings_in_report;
    uint64_t holdings_ms, holdings_gap_ms;
    uint64_t holdings_bucket_ms, triggers_bucket_ms;
};

/* keep.c: makes sure that the next step comes within @ms. */
void keep_schedule(struct keep *k, uint64_t ms);
struct keep_request *keep_add_request(struct keep *k);
void keep_remove_request(struct keep *k, size_t index);
/* Removes a request that needs no more reports. */
void keep_retire_request(struct keep *k, size_t index);
/* Cancels all extra time of triggers. Returns false if there is none left that
 * holds space. */
bool keep_give_way(struct keep *k);
struct dated keep_now(const struct keep *k);
/* Brings the requests up to date, for about @budget_ms. Returns true if a walk
 * is left unfinished. */
bool keep_refresh(struct keep *k, uint64_t budget_ms);

/* keep_listen.c: begins to listen for the cluster's orders. */
void keep_listen(struct keep *k);

/* keep_report.c: returns what is due to be reported. */
enum state_news keep_news(struct keep *k);
/* Writes that into the open object of a state (fleet/keep_state.h). */
void keep_report(struct keep *k, struct json_writer *w);
/* The cluster has stored the state of the last keep_report. */
void keep_acknowledged(struct keep *k);

/* keep_file.c */
int keep_file_load(struct keep *k, struct err *err);
/* Makes the ring's states durable, and then the file. It logs a failure. */
int keep_file_save(struct keep *k, struct err *err);

/* keep_survey.c */
struct dated keep_survey_dates(const struct keep_request *r);
/* Returns an empty period if the dates are unknown. */
struct period keep_survey_period(struct dated d);
/* Returns true if @e belongs to the request, even if that is finished. */
bool keep_survey_includes(struct keep_request *r, const struct ring_entry *e);
/* Goes on with the request's walk, or begins one, until @deadline_ms. */
void keep_survey_step(struct keep_request *r, uint64_t deadline_ms);
/* Gives *@e the state that the requests call for. It is the ring's observer. */
void keep_survey_arrived(void *keep, const struct ring_entry *e);
/* Counts a delivered object for all requests that want it. */
void keep_survey_credit(struct keep *k, const struct ring_entry *e);
/* Gives a new request the periods that earlier ones have delivered. */
void keep_survey_recall(struct keep_request *r);
/* The cluster may no longer have what was delivered of @p, so later requests do
 * not inherit it. With @in_requests, open ones also count it anew. */
void keep_survey_forget(struct keep *k, struct period p, bool in_requests);
void keep_survey_invalidate(struct keep *k);

/* keep_queue.c: puts the loaded references into the spool. */
void keep_queue_attach(struct keep *k);
/* Returns the reference to the ring's object @id, or NULL. */
struct spool_reference *keep_queue_find(const struct keep *k, uint64_t id);
bool keep_queue_in_doubt(const struct keep *k, uint64_t id);
/* Returns true if no object of this kind is queued or waits for a place. */
bool keep_queue_is_idle(const struct keep *k, bool urgent, bool limited);
/* The state of @e has changed. */
void keep_queue_update(struct keep *k, const struct ring_entry *e);
/* Marks the references as withdrawn that have held down the floor for too long.
 * Their objects get new ones. */
void keep_queue_renew(struct keep *k);
/* Removes the references that are marked as withdrawn, once that is saved. */
void keep_queue_withdraw(struct keep *k);
/* Returns true if there are free places, and perhaps objects for them. */
bool keep_queue_can_fill(const struct keep *k);
void keep_queue_fill(struct keep *k, uint64_t deadline_ms);
void keep_queue_set_allowance(struct keep *k);

#endif
