/* durability.h: simulates data loss while drives and nodes fail.
 *
 * Drives and nodes fail permanently at random, at given rates. Godwit's real
 * planner (map_plan.h) decides what is rebuilt where, most endangered groups
 * first and at a given speed. Later, new hardware replaces the old.
 *
 * Losses are too rare to count: eleven nines mean one group in 10^11 years. So
 * the simulation adds up the time in which one more lost slot would lose data,
 * and multiplies it by the failure rate of slots. If even that state never
 * occurs, it is extrapolated: a group of n slots that misses j for a time t
 * loses another with probability (n - j) * rate * t.
 *
 * Damaged blocks, the loss of whole sites and human error are not modelled.
 *
 * It is a pure function: the same input gives the same output.
 * Threads: any.
 */
#ifndef GODWIT_ERASURE_DURABILITY_H
#define GODWIT_ERASURE_DURABILITY_H

#include <stdbool.h>
#include <stdint.h>

#include "erasure/map.h"

struct err;

struct durability_input {
    struct ec_policy policy;
    uint32_t groups;
    unsigned zones, nodes, drives; /* nodes of a zone, drives of a node */
    uint64_t drive_bytes;          /* stored on each */
    double drive_rate, node_rate;  /* of one, lost in a year: 0.015 */
    double rebuild_bytes_s;        /* that a drive writes */
    double repair_after_s;         /* a drive that is silent so long is lost */
    double replace_after_s;
    double years;
    uint64_t seed;
    /* Now and then, with the share of the years that are over; false ends it:
     * ERR_CLOSED. May be NULL. */
    bool (*go_on)(void *arg, double share);
    void *arg;
};

struct durability {
    struct map_survival survival; /* of the layout when all is well */
    uint64_t drives_lost, nodes_lost;
    uint64_t groups_lost; /* each was given back, to go on */
    /* Expected losses of one group in a year; 0: too little was seen. */
    double loss_rate;
    unsigned calculated; /* so many steps of it were not seen */
    double rebuilt_bytes, read_bytes, copied_bytes;
    double missing_mean_s, missing_max_s; /* a slot, until it was rebuilt */
    /* When one node more comes: the share of all slots that moves, and how many
     * times as much as must. */
    double growth, growth_excess;
};

/* Returns ERR_BAD_INPUT for invalid input, and ERR_LIMIT for more than
 * PLACEMENT_DRIVES_MAX drives. */
int durability_simulate(const struct durability_input *in,
                        struct durability *out, struct err *err);

#endif
