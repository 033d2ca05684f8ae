/* durability.h: simulates data loss while drives and nodes fail.
 *
 * In the simulation, drives and nodes fail permanently, at random times and at
 * given rates. Godwit's real planner (map_plan.h) decides on which drives the
 * lost shards are rebuilt. The rebuild runs at a given speed, and starts with
 * the placement groups that are closest to losing data. Later, new hardware
 * replaces the failed hardware. A formula based on mean times to failure and
 * repair is not enough, because the speed of a rebuild depends on the layout.
 *
 * Actual data loss is too rare to count: with a durability of eleven nines, a
 * group is lost once in 10^11 years. So the simulation adds up the time during
 * which a group would lose data if one more drive or node failed, and
 * multiplies that time by the rate of such failures. If no group ever gets
 * within one failure of losing data, that time is extrapolated from the worst
 * state that did occur. The extrapolation assumes that a group that is missing
 * j of its n slots (shard positions) for a time t loses another slot with
 * probability (n - j) * rate * t.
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
    /* The number of zones, of nodes per zone, and of drives per node. */
    unsigned zones, nodes, drives;
    uint64_t drive_bytes;         /* bytes stored on each drive */
    double drive_rate, node_rate; /* annual failure rates, such as 0.015 */
    /* The speed at which rebuilt shards are written to one drive, in bytes per
     * second. */
    double rebuild_bytes_s;
    double repair_after_s; /* a drive absent for this long counts as lost */
    double replace_after_s;
    double years;
    uint64_t seed;
    /* An optional callback that the simulation calls periodically. @share is
     * the fraction of the simulation that is complete. If the callback returns
     * false, the simulation ends with ERR_CLOSED. */
    bool (*go_on)(void *arg, double share);
    void *arg;
};

struct durability {
    struct map_survival survival; /* with all drives up */
    uint64_t drives_lost, nodes_lost;
    /* The number of times that a placement group lost data. After each loss,
     * the simulation treats the group as intact again and continues. */
    uint64_t groups_lost;
    /* The expected number of data losses per placement group per year. It is 0
     * if there were too few failures to estimate it. */
    double loss_rate;
    /* Says how much of @loss_rate was extrapolated rather than simulated. It is
     * 0 if, during the simulation, some placement group came within one failure
     * of losing data. Otherwise it is the number of further failures that would
     * have brought the worst-hit group to that point. */
    unsigned calculated;
    /* @read_bytes are the shards that rebuilds decode from. They leave out the
     * pieces that a drive reads only to tell their checksum. */
    double rebuilt_bytes, read_bytes, copied_bytes;
    /* The mean and the maximum time, in seconds, from the loss of a slot until
     * its shards were rebuilt. */
    double missing_mean_s, missing_max_s;
    /* These two fields measure the cost of adding one node to the cluster.
     * @growth is the fraction of all slots that move to another drive.
     * @growth_excess is the number of these moves divided by the fewest moves
     * that would be needed. */
    double growth, growth_excess;
};

/* Runs the simulation. Returns ERR_BAD_INPUT for invalid input, and ERR_LIMIT
 * for more than PLACEMENT_DRIVES_MAX drives. */
int durability_simulate(const struct durability_input *in,
                        struct durability *out, struct err *err);

#endif
