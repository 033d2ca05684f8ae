/* object_rate.h: how fast a device makes objects, and what each costs the
 * catalogue.
 *
 * A rate counts what the device has made, not what has arrived, so the delivery
 * of a backlog does not raise it. It is the lowest of several windows, so a
 * burst, such as a broker's queue, does not either.
 *
 * Pure functions on structs that start zeroed. Threads: any.
 */
#ifndef GODWIT_FLEET_OBJECT_RATE_H
#define GODWIT_FLEET_OBJECT_RATE_H

#include <stdint.h>

#define OBJECT_RATE_WINDOWS 3 /* a short burst can straddle two */
/* The catalogue holds an object's row, and up to 4 KiB of its content. */
#define OBJECT_COST_MAX_BYTES 4608

struct object_counts {
    uint64_t time_ms, delivered, backlog;
};

/* A window lasts at least an hour, and until something has been delivered. */
struct object_rate {
    struct object_counts start, last; /* of the open window */
    double per_day[OBJECT_RATE_WINDOWS];
    unsigned next;
};

/* Takes a report, and returns how many objects were delivered since the last.
 */
uint64_t object_rate_note(struct object_rate *r, struct object_counts now);
/* Returns 0 until all windows have been measured. */
double object_rate_per_day(const struct object_rate *r);

struct catalogue_sample {
    uint64_t time_ms, bytes, delivered;
};

struct object_cost {
    struct catalogue_sample older, newer;
};

/* Takes a sample, and returns the catalogue's growth for each delivered object
 * over the last day or two. Objects that replace others, or expire as fast as
 * they come, therefore cost nothing. */
double object_cost_note(struct object_cost *c, struct catalogue_sample now);

#endif
