/* readings_thin.h: keeps few of a series' points, and hides no peak.
 *
 * A period is cut into equal buckets, and each keeps its lowest and its highest
 * point. So the order of the points does not matter, nor do duplicates.
 *
 * It does no I/O. Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_THIN_H
#define GODWIT_CLI_READINGS_THIN_H

#include <stddef.h>

#include "cli/readings/readings_search.h"

struct readings_bucket;

struct readings_point {
    uint64_t time_ms; /* first, for array_lower_bound */
    double value;     /* NAN marks a gap */
};

struct readings_thin {
    struct readings_span period;
    uint64_t step_ms;
    struct readings_bucket *buckets;
    size_t count;
};

/* @points_max is at least 2. */
void readings_thin_init(struct readings_thin *t, struct readings_span period,
                        size_t points_max);
void readings_thin_close(struct readings_thin *t);
/* Ignores a point outside the period. */
void readings_thin_add(struct readings_thin *t, struct readings_point p);
/* Writes up to points_max points in the order of time, and returns how many. A
 * gap is a pause that is over three times as long as the usual ones near it. */
[[nodiscard]] size_t readings_thin_points(const struct readings_thin *t,
                                          struct readings_point *out);

/* The recent points of a series, in the order of time. It starts zeroed, and
 * its owner frees the points. */
struct readings_tail {
    struct readings_point *points;
    size_t count, capacity;
};

constexpr size_t READINGS_TAIL_MIN = 32; /* of each @max below */

/* Adds @p, and thins the oldest quarter if there would be more than @max. */
void readings_tail_add(struct readings_tail *t, struct readings_point p,
                       size_t max);
/* Thins it until it takes the memory of at most @max points. */
void readings_tail_fit(struct readings_tail *t, size_t max);
void readings_tail_drop(struct readings_tail *t, uint64_t before_ms);

#endif
