/* sync_plan.h: what to deliver next, and when.
 *
 * Decisions alone, over the spool's index:
 *   1. of one key nothing overtakes an older object or delete of it, and only
 *      one is under way at a time, whatever their classes: so the cluster keeps
 *      the order of each key;
 *   2. the class of the highest priority first (unless said otherwise that is
 *      its number; of two alike, the higher number), in it the oldest first, or
 *      the newest;
 *   3. none is so far ahead of the oldest held that the cluster would have to
 *      remember more than SYNC_WINDOW deliveries: then the oldest goes first;
 *   4. references and other objects begin a batch in turn, so that neither
 *      starves. A reference passes no object of a higher priority, and that of
 *      a trigger passes those of requests;
 *   5. an object that has stepped back (blame.h) goes only if no other can.
 * Withheld and resting objects are passed over until sync_plan_anew. An object
 * that follows a resting one of its key is made to rest, too.
 * Keys are told apart by their 32-bit hash: two that share one wait for each
 * other, no more.
 *
 * Without the first rule, a delete could overtake an upload, or a late retry
 * could overwrite a newer version. Sending only the newest version would lose
 * the older ones.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_PLAN_H
#define GODWIT_EDGE_SYNC_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/spool/spool_index.h"

struct err;
struct spool_reference;
struct spool_references;

#define SYNC_BUSY_MAX 2048              /* two batches, and a large object */
#define SYNC_WINDOW ((uint64_t)1 << 19) /* half of what the cluster allows */
#define SYNC_SKIP_MAX 4096              /* looked at in vain for one batch */
#define SYNC_FILTER 4096
#define SYNC_URGENT UINT8_MAX /* the priority of an urgent reference */
#define SYNC_REQUEST_MS (10 * 1000)
#define SYNC_REQUEST_MIN 1024
#define SYNC_BACKOFF_MIN_MS 2000
#define SYNC_BACKOFF_MAX_MS (5 * 60 * 1000)

struct sync_busy {
    uint64_t id;
    uint32_t hash;
};

/* An object that the store has refused, perhaps for no fault of its own. */
struct sync_suspect {
    uint64_t id;
    uint32_t hash;
    uint8_t priority;
    bool steps_back;
    bool others_passed; /* since its last refusal */
    /* It begins again, so it lets all others of its priority go first. */
    bool was_lost;
};
constexpr size_t SYNC_SUSPECTS_MAX = 16;

struct sync_order {
    bool newest_first[SPOOL_CLASSES];
    uint8_t priority[SPOOL_CLASSES];
};

struct sync_plan {
    struct sync_order order;
    uint8_t classes[SPOOL_CLASSES]; /* in the order of their priorities */
    uint64_t at[SPOOL_CLASSES];     /* last one looked at */
    bool skipped[SPOOL_CLASSES];    /* since it began anew */
    bool some_rest; /* the caller sets this while objects may be resting */
    /* The highest of the objects that wait for the place of a large one. */
    uint8_t rival_priority;
    size_t skips;              /* in this batch */
    uint64_t stranded_through; /* all held ids up to this one are stranded */
    struct sync_busy busy[SYNC_BUSY_MAX];
    size_t busy_count;
    uint16_t filter[SYNC_FILTER];              /* busy ones by their hash */
    const struct spool_references *references; /* the caller's to set */
    /* Who began the last batch: [1] of those that could take a large object,
     * [0] of the others. */
    bool reference_led[2];
    bool begun, references_first; /* of this batch */
    struct sync_suspect suspects[SYNC_SUSPECTS_MAX]; /* the oldest first */
    size_t suspect_count;
    bool avoids_suspects; /* during the first search of sync_plan_next */
};

void sync_plan_init(struct sync_plan *p, bool newest_first);
/* From now on. */
void sync_plan_order(struct sync_plan *p, const struct sync_order *order);
/* A batch is begun. */
void sync_plan_batch(struct sync_plan *p);
/* Newer objects are held. */
void sync_plan_more(struct sync_plan *p);
/* An object of @priority was left out because a large one is under way. */
void sync_plan_note_rival(struct sync_plan *p, uint8_t priority);
/* What was left out for its size, or was withheld, may go now. */
void sync_plan_anew(struct sync_plan *p);
/* The next to deliver; it is busy until sync_plan_end. Only of priority
 * @priority_min or more, and of at most @size_max bytes: larger ones and their
 * keys are left. NULL: none now. Borrowed from the index. */
const struct index_entry *sync_plan_next(struct sync_plan *p,
                                         struct spool_index *x,
                                         uint8_t priority_min,
                                         uint32_t size_max);
/* Returns true if an object of @class_id may go, in a batch or in parts. @r is
 * its entry in p->references, or NULL if it is no reference. */
bool sync_plan_admits(const struct sync_plan *p, uint8_t class_id,
                      const struct spool_reference *r, uint8_t priority_min);
/* Lets others go before an object, which takes the place of the oldest suspect
 * if there are too many. */
void sync_plan_step_back(struct sync_plan *p, struct sync_suspect suspect);
/* Returns what is known against @id, which is all false for most objects. */
struct sync_suspect sync_plan_suspect(const struct sync_plan *p, uint64_t id);
/* Notes that the store has taken @id, or a part of it. */
void sync_plan_note_passed(struct sync_plan *p, uint64_t id);
/* It was not taken after all: the next one again. */
void sync_plan_put_back(struct sync_plan *p, uint64_t id);
/* Returns the oldest object that is not stranded, or NULL. */
const struct index_entry *sync_plan_oldest(struct sync_plan *p,
                                           struct spool_index *x);
/* It was delivered or dropped, or is to go once more (@again). Returns whether
 * it was under way. */
bool sync_plan_end(struct sync_plan *p, uint64_t id, bool again);

/* How many bytes a request may have, so that over this link it takes about
 * SYNC_REQUEST_MS: a cut then costs little, and no server finds it too slow.
 * @now is what held so far, at most @max; the last one had @sent bytes and took
 * @ms, until its answer or until it was given up. */
size_t sync_request_size(size_t now, size_t max, size_t sent, uint64_t ms,
                         bool answered);

/* What is known of a link whose connections break. Starts zeroed. */
struct sync_breaks {
    size_t broken; /* bytes of a request that broke; 0 once as many arrive */
    unsigned wary; /* so many requests must arrive before they grow again */
};
#define SYNC_WARY_REQUESTS \
    32 /* then a probe wastes at most a quarter of them */

/* Like sync_request_size, but from the second break on, each one halves the
 * size, however fast the link is. */
size_t sync_request_adapt(struct sync_breaks *b, size_t now, size_t max,
                          size_t sent, uint64_t ms, bool answered);

/* "22-6": from 22:00 to 5:59 UTC. Empty: always. ERR_BAD_INPUT. */
struct sync_hours {
    bool set;
    unsigned from, to;
};
int sync_hours_parse(const char *text, struct sync_hours *out, struct err *err);
bool sync_hours_open(const struct sync_hours *h, uint64_t time_ms);

#endif
