/* erase_list.h: the erasures and retention rules that a device remembers, and
 * what they mean for a kept object. DATA/erasures holds the list.
 *
 * No I/O. Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_ERASE_LIST_H
#define GODWIT_EDGE_ERASE_LIST_H

#include "edge-agent/ring/timebase.h"
#include "fleet/keep_erasures.h"

/* Every new object is compared with the list. Beyond the first number, erasures
 * that are done are forgotten early. */
#define ERASE_LIST_DONE_MAX 1024
#define ERASE_LIST_MAX 4096

enum erase_state {
    ERASE_PENDING,
    ERASE_LOCKED, /* only objects under a hold or a minimum are left */
    ERASE_DONE,   /* it stays for a day, for recordings that arrive late */
    /* It is from a former enrolment, and becomes pending with the next orders,
     * by when the dates are corrected. Its id is 0, and no mark counts it. */
    ERASE_INHERITED,
};

struct erase_item {
    struct keep_erasure order;
    struct stamp received;
    enum erase_state state;
    bool in_sweep, met_lock; /* these are not saved */
};

/* It starts zeroed. */
struct erase_list {
    struct erase_item *items;
    struct keep_retention *rules;
    size_t count, rule_count;
    /* The ring was empty at the start, so it has nothing from an enrolment that
     * the cluster has removed. Erasures from before the device existed are then
     * passed over, and spare the old files that a new device finds. */
    bool began_empty;
    bool dirty; /* it has changed since it was saved */
};
void erase_list_free(struct erase_list *l);

/* Adds the new erasures, drops the cancelled ones, and replaces the rules.
 * @ahead_ms is how far the device's dates are ahead of the cluster's. Sets
 * *@sweep if objects must be looked at again. With ERR_LIMIT, some erasures
 * found no room. */
int erase_list_take(struct erase_list *l, const struct keep_erasures *orders,
                    struct stamp now, int64_t ahead_ms, bool *sweep,
                    struct err *err);
/* Adds the erasures of a former enrolment, or returns ERR_LIMIT. */
int erase_list_inherit(struct erase_list *l, const struct keep_erasures *former,
                       struct err *err);
/* Forgets erasures that were done long ago. */
void erase_list_prune(struct erase_list *l, const struct timebase *t);
bool erase_list_has(const struct erase_list *l, enum erase_state state);
/* Returns what the device can confirm, given that all erasures up to @upto have
 * been in the list. */
struct keep_mark erase_list_mark(const struct erase_list *l, uint64_t upto);

/* Returns true if @e must take @period as having begun before it. */
bool erase_item_reaches(const struct erase_item *e, const struct timebase *t,
                        const struct stamp *period);

enum erase_action { ERASE_NOTHING, ERASE_AS_ORDERED, ERASE_AS_EXPIRED };
/* Decides on an object. An erasure that must leave it notes the lock. */
enum erase_action erase_list_decide(struct erase_list *l,
                                    const struct timebase *t,
                                    const struct stamp *period,
                                    struct keep_candidate *c);

/* Appends the body of the file (erase_file.h). */
void erase_list_encode(const struct erase_list *l, struct buf *out);
/* Fills an empty list, which stays empty with ERR_CORRUPT. */
int erase_list_decode(struct erase_list *l, const struct buf *body);

#endif
