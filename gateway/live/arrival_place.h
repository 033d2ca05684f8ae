/* arrival_place.h: how far the catalogue's history had come at some moment.
 *
 * Two places enclose exactly the versions that were stored between them,
 * whatever the clocks of servers and devices say. A restore takes the history
 * back, and after it the versions' times must stand in.
 *
 * As text, a place is its numbers in hexadecimal, with dashes between them.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_GATEWAY_ARRIVAL_PLACE_H
#define GODWIT_GATEWAY_ARRIVAL_PLACE_H

#include "meta/command/partition.h"

struct buf;

struct arrival_place {
    uint64_t store, era, time_ms;
    unsigned partitions;
    uint64_t positions[META_PARTITIONS_MAX]; /* as from meta_position */
};

void arrival_place_write(const struct arrival_place *p, struct buf *out);
[[nodiscard]] bool arrival_place_read(const char *text,
                                      struct arrival_place *out);

/* The versions of one partition between two places. */
struct arrival_window {
    uint64_t since, until; /* positions */
    /* Versions before @since belong to it too if they have this time or more.
     */
    uint64_t since_ms;
};

/* Without @since, the window has no beginning. */
[[nodiscard]] struct arrival_window arrival_window_of(
    const struct arrival_place *since, const struct arrival_place *until,
    unsigned partition);
[[nodiscard]] bool arrival_window_has(const struct arrival_window *w,
                                      uint64_t order, uint64_t modified_ms);
[[nodiscard]] bool arrival_window_is_empty(const struct arrival_window *w);

#endif
