/* forecast.h: predicts how many further failures the stored data would survive
 * if a given server or drive were gone.
 *
 * A forecast changes nothing. It is computed from the layout alone, so it does
 * not know which shards are still being rebuilt. cluster_remove_server checks
 * for such shards separately.
 *
 * Threads: cluster_forecast blocks. Any thread may call it, except the cluster
 * module's own background threads (cluster.h).
 */
#ifndef GODWIT_CLUSTER_FORECAST_H
#define GODWIT_CLUSTER_FORECAST_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/map.h"

struct cluster;
struct err;

struct cluster_forecast {
    /* How many failures the data can survive, given the drives that are
     * reachable now. */
    struct map_survival now;
    /* How many more failures the data would survive if the server or drive
     * failed now and nothing had been repaired yet. */
    struct map_survival stopped;
    /* How many failures the data would survive once the shards of the server or
     * drive had moved to other drives. */
    struct map_survival moved;
    /* The number of placement group slots that could not move, because no other
     * drive could take them. */
    size_t homeless;
};

/* Computes the forecast for losing @server with all its drives. If @server is
 * 0, it computes the forecast for losing only @drive. Returns ERR_NOT_FOUND if
 * there is no such drive, and ERR_UNAVAILABLE if the catalogue has no majority
 * or no layout yet. */
int cluster_forecast(struct cluster *c, uint32_t server, uint16_t drive,
                     struct cluster_forecast *out, struct err *err);

#endif
