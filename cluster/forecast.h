/* forecast.h: what the stored data would survive without a server or a drive.
 *
 * A forecast changes nothing. It uses only the layout, so it does not see
 * shards that are still being rebuilt; cluster_remove_server checks those
 * itself.
 *
 * Threads: any except the cluster's own; calls block.
 */
#ifndef GODWIT_CLUSTER_FORECAST_H
#define GODWIT_CLUSTER_FORECAST_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/map.h"

struct cluster;
struct err;

struct cluster_forecast {
    struct map_survival now; /* with the drives that are reachable now */
    /* What the data would survive if the server or drive failed now, before any
     * repair. */
    struct map_survival stopped;
    struct map_survival moved; /* after its shards have moved to other drives */
    /* Placement group slots for which no other drive is left. */
    size_t homeless;
};

/* Fills @out for @server with all its drives, or, if @server is 0, for @drive.
 * Returns ERR_NOT_FOUND if there is no such drive, and ERR_UNAVAILABLE if the
 * catalogue has no majority or no layout yet. */
int cluster_forecast(struct cluster *c, uint32_t server, uint16_t drive,
                     struct cluster_forecast *out, struct err *err);

#endif
