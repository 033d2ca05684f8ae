#include "gateway/live/arrival_now.h"

#include "gateway/live/arrival_place.h"
#include "meta/meta.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/documents/replica_name.h"
#include "store/store.h"

int arrival_now(struct store *store, struct arrival_place *out, struct err *err)
{
    out->store = replica_store(store->cluster_id);
    out->time_ms = store_date_ms(store);
    out->partitions = meta_partitions(store->meta);
    for (unsigned i = 0; i < out->partitions; i++) {
        int rc = meta_position(meta_partition(store->meta, i),
                               &out->positions[i], err);
        if (rc != 0) {
            return rc;
        }
    }
    out->era = meta_point_now(store->meta, 0).era;
    return 0;
}
