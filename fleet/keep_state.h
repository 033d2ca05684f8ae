/* keep_state.h: what a device says of the recordings that it keeps.
 *
 * The state is one JSON object (docs/internals/WIRE.md) with three parts: the
 * holdings, "erasures_mark", and the array "requests" with the progress of some
 * requests and triggers. What a message leaves out stays as it was.
 *
 * The readers ignore unknown members, cap numbers at KEEP_COUNT_MAX, shorten
 * texts to fit, and replace whatever in them is not printable UTF-8 by '?'.
 * They return ERR_BAD_INPUT with the name of the member, and @out is then
 * undefined.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_KEEP_STATE_H
#define GODWIT_FLEET_KEEP_STATE_H

#include "fleet/keep_orders.h"
#include "fleet/periods.h"

/* The first two bound one command of the catalogue. */
#define KEEP_STATE_MAX (32U << 10) /* bytes of a message */
#define KEEP_STATE_REQUESTS_MAX 128
#define KEEP_PROGRESS_BYTES_MAX (6U << 10) /* of one item of "requests" */
#define KEEP_RULES_MAX 16   /* those of a policy, and as many that have ended */
#define KEEP_REASON_MAX 128 /* one line */
#define KEEP_MARK_MAX 128   /* bytes of "erasures_mark" */
/* The sums over the devices of a group must fit into 63 bits. */
#define KEEP_COUNT_MAX ((uint64_t)1 << 46)

enum keep_clock { KEEP_CLOCK_UNKNOWN, KEEP_CLOCK_DEVICE, KEEP_CLOCK_CONFIRMED };

/* What the device holds under one rule. */
struct keep_holding {
    char prefix[KEEP_PREFIX_MAX + 1];
    uint64_t size; /* that the rule allows */
    uint64_t objects, bytes, asked_bytes;
    uint64_t uncertain_objects; /* without a date, so not among @periods */
    bool recording;             /* the last period is still growing */
    bool ended;                 /* the policy no longer has the rule */
    bool disk_limited;          /* the disk has less space than @size */
    struct periods periods;
};

struct keep_holdings {
    enum keep_clock clock;
    /* The cluster reports these two for a day after they have risen. */
    uint64_t triggers_refused, damaged_objects;
    bool trigger_endless; /* a trigger is being extended without end */
    uint64_t fetch_limit; /* bytes a day; 0: none */
    size_t count;
    struct keep_holding rules[KEEP_RULES_MAX];
};

/* How far the device is with one request or trigger. */
struct keep_progress {
    uint64_t id;
    bool trigger;
    /* These are sent only for a trigger. Both times are 0 while the device does
     * not know the date. */
    uint64_t since_ms, until_ms;
    char prefix[KEEP_PREFIX_MAX + 1], reason[KEEP_REASON_MAX + 1];
    bool urgent;

    bool finished;
    bool lacks_init; /* Some clips have no initialization segment. */
    struct periods delivered, pending, missing;
    struct periods estimated; /* where @delivered may have gaps */
    uint64_t delivered_objects, delivered_bytes;
    uint64_t pending_objects, pending_bytes;
    uint64_t unprotected_bytes; /* pending, but the ring may evict them */
    uint64_t uncertain_objects; /* without a date, but perhaps of the period */
    uint64_t unconfirmed_objects; /* dated only by the device's clock */
    char waiting_reason[KEEP_REASON_MAX + 1]; /* for people; or "" */
    /* For people: the prefixes of the rules that lack a part of @delivered. */
    char gaps_under[KEEP_REASON_MAX + 1];
};

/* Makes the three sets a partition of the period from @p->since_ms to
 * @p->until_ms. The caller has filled @p->delivered and @p->pending, rounding
 * outward. What is in both counts as pending, and what is in neither as
 * missing. Delivered time is estimated unless it is in @exact. */
void keep_progress_partition(struct keep_progress *p,
                             const struct periods *exact);

/* Writes "rules", "clock" and the other members into the open object of @w. */
void keep_holdings_write(struct json_writer *w, const struct keep_holdings *h);
/* A @state has holdings if it has the member "rules". */
int keep_holdings_read(const struct json_node *state, struct keep_holdings *out,
                       struct err *err);

/* Writes one item into the open array "requests". */
void keep_progress_write(struct json_writer *w, const struct keep_progress *p);
/* Writes only the members from @finished on, into an open object. */
void keep_progress_write_outcome(struct json_writer *w,
                                 const struct keep_progress *p);
int keep_progress_read(const struct json_node *item, struct keep_progress *out,
                       struct err *err);

#endif
