/* durability.h: simulates data loss while drives and nodes fail.
 *
 * Drives and nodes fail permanently at random, at given rates. Godwit's real
 * planner (map_plan.h) decides what is rebuilt where, most endangered groups
 * first and at a given speed. Later, new hardware replaces the old. A formula
 * based on mean times to failure and repair would not do, because the speed of
 * a rebuild depends on the layout.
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
    unsigned zones, nodes, drives; /* nodes per zone, drives per node */
    uint64_t drive_bytes;          /* bytes stored on each drive */
    double drive_rate, node_rate;  /* annual failure rates, such as 0.015 */
    double rebuild_bytes_s;        /* write speed of one drive */
    double repair_after_s; /* a drive absent for this long counts as lost */
    double replace_after_s;
    double years;
    uint64_t seed;
    /* Called periodically with the fraction that has been simulated. Returning
     * false ends the simulation with ERR_CLOSED. May be NULL. */
    bool (*go_on)(void *arg, double share);
    void *arg;
};

struct durability {
    struct map_survival survival; /* with all drives up */
    uint64_t drives_lost, nodes_lost;
    /* Groups that lost data. The simulation restores each one and continues. */
    uint64_t groups_lost;
    /* Expected losses per group and year; 0 if there were too few failures to
     * estimate it. */
    double loss_rate;
    /* How many simultaneous failures had to be extrapolated, on top of those
     * that occurred in the simulation. */
    unsigned calculated;
    double rebuilt_bytes, read_bytes, copied_bytes;
    /* The mean and the longest time until a lost slot was rebuilt. */
    double missing_mean_s, missing_max_s;
    /* @growth is the fraction of all slots that moves when a node is added.
     * @growth_excess is the number of those moves divided by the necessary
     * minimum. */
    double growth, growth_excess;
};

/* Runs the simulation. Returns ERR_BAD_INPUT for invalid input, and ERR_LIMIT
 * for more than PLACEMENT_DRIVES_MAX drives. */
int durability_simulate(const struct durability_input *in,
                        struct durability *out, struct err *err);

#endif
