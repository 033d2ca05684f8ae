/* keep_plan.h: the decisions about requests for kept objects.
 *
 * What is asked for may fill only a share of the ring, and neither triggers nor
 * requests can take all of that. Otherwise a stuck sensor or a slow link would
 * stop the recording, or leave no space for a crash. The earliest event keeps
 * its place, because later triggers are often its consequences.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_KEEP_PLAN_H
#define GODWIT_EDGE_KEEP_PLAN_H

#include "edge-agent/ring/ring.h"
#include "fleet/periods.h"

/* ---- the life of a request ---- */

enum keep_stage {
    KEEP_OPEN,      /* more of its objects may arrive */
    KEEP_CLOSED,    /* no more can, but some may be undelivered */
    KEEP_DONE,      /* only its last report is left */
    KEEP_CUT_SHORT, /* likewise, but it was cancelled while it was open */
};

enum keep_event {
    KEEP_CLOSE,
    KEEP_FINISH,
    KEEP_RESUME, /* its objects must be looked at again */
    KEEP_EXTEND, /* a trigger has fired again */
};

/* A request counts its objects by walks through the ring. */
enum keep_walk_state {
    KEEP_UNSURVEYED,
    KEEP_FIRST_WALK,
    KEEP_RESTING, /* from here on, it has the tally of a whole walk */
    KEEP_WALKING,
};

enum keep_walk_event { KEEP_WALK_BEGINS, KEEP_WALK_ENDS, KEEP_WALK_ABORTS };

/* Both assert that the event is possible. */
enum keep_stage keep_plan_stage(enum keep_stage from, enum keep_event event);
enum keep_walk_state keep_plan_walk(enum keep_walk_state from,
                                    enum keep_walk_event event);

/* ---- which objects ---- */

enum keep_match { KEEP_OUTSIDE, KEEP_PERHAPS, KEEP_INSIDE };
enum keep_match keep_plan_match(struct dated wanted, struct dated object);

/* What all requests together want of one object. */
struct keep_demand {
    bool requested, triggered, urgent;
    bool cancelled; /* a cancelled request wanted it */
    bool gave_way; /* so did the extra time of a trigger, which has given way */
    bool may_request, may_trigger; /* the ring's shares have room for it */
    bool in_doubt;                 /* the cluster may have stored it */
};
/* Returns @e with the state and the urgency that it should have. Only a cancel
 * releases an object, so one whose request was lost is still delivered. */
struct ring_entry keep_plan_state(struct ring_entry e, struct keep_demand d);

/* Appends the key that @o gets if another recording has its own. That has "~"
 * and eight digits before the extension, and is always the same. */
void keep_plan_other_key(const struct ring_object *o, struct buf *out);

/* ---- the answer ---- */

/* Returns the time that @e counts for. An estimate selects generously, but
 * claims no time before the boot, when the device was off. */
struct stamp keep_plan_credit(const struct ring_entry *e);

/* A shorter gap is the time between two clips, and not a missing clip. */
#define KEEP_SEAM_MS 500
/* Returns @p, stretched over the seams to its neighbours in @s. */
struct period keep_plan_bridge(const struct periods *s, struct period p);
/* Adds the period of an exactly dated clip to @exact, with half a seam at each
 * end, so that neither seams nor small corrections of dates count as estimates.
 */
void keep_plan_vouch(struct periods *exact, struct period p);
/* Adds @p to @s, and closes the seams. */
void keep_plan_cover(struct periods *s, struct period p,
                     enum periods_rounding how);

/* Returns true if @part lacks more than seams of what @whole has @within. */
bool keep_plan_lacks(const struct periods *whole, const struct periods *part,
                     struct period within);

/* ---- triggers ---- */

/* Returns the end to save for a trigger that is extended to @end_ms after it
 * has fired for @age_ms. It lies ahead, so that most extensions need no write.
 */
int64_t keep_plan_lease(int64_t end_ms, uint64_t age_ms);

/* ---- reports ---- */

/* Returns the least time between two reports on an unfinished request. */
uint64_t keep_plan_report_gap_ms(uint64_t age_ms);
/* A token bucket allows KEEP_BURST reports at once, and then one for each
 * @gap_ms. Its state is the time at which it is full again, at first 0. */
#define KEEP_BURST 30
bool keep_plan_has_token(uint64_t full_ms, uint64_t now_ms, uint64_t gap_ms);
uint64_t keep_plan_take_token(uint64_t full_ms, uint64_t now_ms,
                              uint64_t gap_ms);

/* ---- --fetch-limit ---- */

struct keep_quota {
    uint64_t used_bytes;
    uint64_t day;    /* the latest that the device's own clock has shown */
    uint64_t run_ms; /* for which the agent has run in this day */
};
/* Begins a new day when the device's clock does, or when the agent has run for
 * one. The cluster's time has no say. An excess is carried over. */
void keep_plan_turn_day(struct keep_quota *q, uint64_t limit, uint64_t clock_ms,
                        uint64_t passed_ms);

#endif
