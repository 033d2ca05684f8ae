/* What /-/metrics reads when it is asked: drives, objects, the catalogue, the
 * cluster. These are measurements of this server; admin_health.c adds the
 * findings. packaging/grafana has alerts and a dashboard for them.
 */
#include <pthread.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/monitor/process_cost.h"
#include "base/threads/pool.h"
#include "base/threads/workers.h"
#include "cluster/cluster.h"
#include "gateway/admin/admin.h"
#include "meta/meta.h"
#include "meta/tables/devices/meta_device.h"
#include "net/net.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "store/health/health.h"
#include "store/store.h"

#define FLEET_FRESH_MS 5000
#define DEVICE_SILENT_MS ((uint64_t)86400000)

/* ---- the process, which has figures before the store is ready ---- */

static struct process_cost own_cost(void)
{
    struct process_cost c = {0};

    process_cost_read(0, &c);
    return c;
}

static uint64_t peers_sent_bytes(const struct store *store)
{
    struct net_stats s = {0};

    if (store->cluster != NULL) {
        net_stats(cluster_net(store->cluster), &s);
    }
    return s.bytes_out;
}

/* X(name, how it is registered, help, value) */
#define PROCESS_TABLE(X)                                                    \
    X(godwit_ready, metric_gauge_fn, "1 when requests are served, else 0.", \
      health_unready(store) == NULL)                                        \
    X(godwit_pool_used_bytes, metric_gauge_fn,                              \
      "Memory in use for object data in transit.", pool_used(store->pool))  \
    X(godwit_pool_budget_bytes, metric_gauge_fn,                            \
      "Memory available for object data in transit (--memory).",            \
      pool_budget(store->pool))                                             \
    X(process_cpu_seconds_total, metric_counter_fn,                         \
      "Processor time of the server, user and system.", own_cost().cpu_s)   \
    X(process_resident_memory_bytes, metric_gauge_fn,                       \
      "Resident memory of the server.", own_cost().rss_bytes)               \
    X(godwit_written_bytes_total, metric_counter_fn,                        \
      "Bytes that the server wrote to disks, including objects, catalogue " \
      "and logs.",                                                          \
      own_cost().written_bytes)                                             \
    X(godwit_peers_sent_bytes_total, metric_counter_fn,                     \
      "Bytes sent to other servers of the cluster, not counting TLS "       \
      "overhead.",                                                          \
      peers_sent_bytes(store))

#define X(name, how, help, expression)   \
    static double read_##name(void *arg) \
    {                                    \
        struct store *store = arg;       \
        (void)store;                     \
        return (double)(expression);     \
    }
PROCESS_TABLE(X)
#undef X

/* ---- drives of this server ---- */

struct drive_gauge {
    struct store *store;
    size_t drive;
};

/* X(name, how it is registered, help, value) */
#define DRIVE_TABLE(X)                                                        \
    X(up, metric_gauge_fn, "1 when the drive is up, else 0.",                 \
      s->state == DRIVE_UP)                                                   \
    X(full, metric_gauge_fn,                                                  \
      "1 when the drive accepts no more shards, else 0.",                     \
      s->state == DRIVE_FULL)                                                 \
    X(shards, metric_gauge_fn, "Shards on the drive.", s->shards)             \
    X(live_bytes, metric_gauge_fn, "Bytes of shards on the drive.",           \
      s->live_bytes)                                                          \
    X(used_bytes, metric_gauge_fn,                                            \
      "Bytes occupied by the segment files in use on the drive.",             \
      s->used_bytes)                                                          \
    X(free_bytes, metric_gauge_fn, "Bytes free on the drive's disk.",         \
      s->free_bytes)                                                          \
    X(size_bytes, metric_gauge_fn, "Size of the drive's disk in bytes.",      \
      s->size_bytes)                                                          \
    X(corrupt_blocks_total, metric_counter_fn,                                \
      "Damaged blocks that were found.", s->corrupt)                          \
    X(scrubbed_bytes_total, metric_counter_fn, "Bytes scrubbed.",             \
      s->scrubbed_bytes)                                                      \
    X(compacted_bytes_total, metric_counter_fn, "Bytes moved by compaction.", \
      s->compacted_bytes)                                                     \
    X(wiped_bytes_total, metric_counter_fn,                                   \
      "Bytes overwritten with zeros for erasures.", s->wiped_bytes)           \
    X(waiting, metric_gauge_fn,                                               \
      "Puts, gets and deletes queued for the drive.", s->waiting)             \
    X(scrub_age_seconds, metric_gauge_fn,                                     \
      "Time since the last complete scrub began, or since the first one "     \
      "began.",                                                               \
      (double)s->scrub_age_ms / 1000)                                         \
    X(removed, metric_gauge_fn,                                               \
      "1 when the drive was removed from the cluster, else 0.",               \
      drives_removed(d->store->drives, d->drive))

#define X(name, how, help, expression)               \
    static double drive_##name(void *arg)            \
    {                                                \
        const struct drive_gauge *d = arg;           \
        struct shard_store_stats stats, *s = &stats; \
        drives_stats(d->store->drives, d->drive, s); \
        return (double)(expression);                 \
    }
DRIVE_TABLE(X)
#undef X

/* Metrics live for ever, and so do their arguments. */
static void register_drive(struct store *store, size_t drive)
{
    const char *labels = mem_printf("drive=\"%zu\"", drive);
    struct drive_gauge *d = mem_alloc(sizeof *d);

    *d = (struct drive_gauge){store, drive};
#define X(name, how, help, expression) \
    how("godwit_drive_" #name, labels, help, drive_##name, d);
    DRIVE_TABLE(X)
#undef X
}

/* ---- objects, the catalogue, the cluster ---- */

struct sample {
    struct object_store_stats object;
    struct meta_stats meta;
    struct cluster_progress moves;
    size_t servers, silent;
    struct meta_fleet fleet;
    size_t workers;
};

static void take_object(struct store *store, struct sample *s)
{
    object_store_stats(store->objects, &s->object);
}

static void take_meta(struct store *store, struct sample *s)
{
    meta_stats(store->meta, &s->meta);
}

static void take_cluster(struct store *store, struct sample *s)
{
    if (store->cluster != NULL) {
        cluster_progress(store->cluster, &s->moves);
        cluster_count(store->cluster, &s->servers, &s->silent);
    }
}

static void take_workers(struct store *store, struct sample *s)
{
    s->workers =
        workers_waiting(store->workers) + workers_waiting(store->chunk_workers);
}

/* Costs a walk over the devices: one for all that a page tells of them. */
static void take_fleet(struct store *store, struct sample *s)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct meta_fleet known;
    static uint64_t known_ms;
    uint64_t now = clock_mono_ms();

    pthread_mutex_lock(&mutex);
    if (known_ms == 0 || now - known_ms > FLEET_FRESH_MS) {
        if (meta_fleet_local(store->meta, clock_real_ms() - DEVICE_SILENT_MS,
                             &known, NULL) == 0) {
            known_ms = now;
        }
    }
    s->fleet = known;
    pthread_mutex_unlock(&mutex);
}

/* X(name, how it is registered, where from, help, value) */
#define GAUGE_TABLE(X)                                                         \
    X(chunks_written_total, metric_counter_fn, object, "Chunks written.",      \
      s->object.chunks_written)                                                \
    X(shards_missed_total, metric_counter_fn, object,                          \
      "Shards that were not yet stored when their write was acknowledged.",    \
      s->object.shards_missed)                                                 \
    X(reads_degraded_total, metric_counter_fn, object,                         \
      "Reads that had to reconstruct data from parity shards.",                \
      s->object.reads_degraded)                                                \
    X(reads_hedged_total, metric_counter_fn, object,                           \
      "Hedged reads: reads that were also sent to another drive because "      \
      "one drive was slow.",                                                   \
      s->object.reads_hedged)                                                  \
    X(shards_repaired_total, metric_counter_fn, object, "Shards rebuilt.",     \
      s->object.shards_repaired)                                               \
    X(shards_wrong_total, metric_counter_fn, object,                           \
      "Shards that were found to have good checksums but wrong bytes.",        \
      s->object.shards_wrong)                                                  \
    X(repairs_waiting, metric_gauge_fn, object,                                \
      "Shards waiting to be rebuilt.", s->object.repairs_waiting)              \
    X(repairs_dropped_total, metric_counter_fn, object,                        \
      "Number of repairs that were dropped because the queue was full; the "   \
      "next scan queues them again.",                                          \
      s->object.repairs_dropped)                                               \
    X(catalogue_leader, metric_gauge_fn, meta,                                 \
      "1 when this server leads the catalogue, else 0.", s->meta.leader)       \
    X(catalogue_leader_known, metric_gauge_fn, meta,                           \
      "1 when this server knows the catalogue's leader, else 0.",              \
      s->meta.leader || s->meta.leader_server != 0)                            \
    X(catalogue_full, metric_gauge_fn, meta,                                   \
      "1 when the catalogue's disk has space only for deletes, 2 when it has " \
      "no space at all, else 0.",                                              \
      s->meta.room)                                                            \
    X(catalogue_term, metric_gauge_fn, meta, "Current Raft term.",             \
      s->meta.term)                                                            \
    X(catalogue_applied_index, metric_gauge_fn, meta,                          \
      "Index of the last log entry applied to the database.",                  \
      s->meta.applied_index)                                                   \
    X(catalogue_commands_total, metric_counter_fn, meta, "Commands applied.",  \
      s->meta.commands)                                                        \
    X(catalogue_entries_total, metric_counter_fn, meta,                        \
      "Raft log entries applied to the catalogue.", s->meta.entries)           \
    X(catalogue_buckets, metric_gauge_fn, meta, "Buckets.", s->meta.buckets)   \
    X(catalogue_objects, metric_gauge_fn, meta, "Objects.", s->meta.objects)   \
    X(catalogue_uploads, metric_gauge_fn, meta, "Uploads in progress.",        \
      s->meta.uploads)                                                         \
    X(catalogue_garbage, metric_gauge_fn, meta,                                \
      "Deleted or replaced uploads whose chunks await garbage collection.",    \
      s->meta.garbage)                                                         \
    X(catalogue_log_bytes, metric_gauge_fn, meta, "Size of the Raft log.",     \
      s->meta.log_bytes)                                                       \
    X(catalogue_database_bytes, metric_gauge_fn, meta,                         \
      "Size of the database.", s->meta.database_bytes)                         \
    X(catalogue_database_free_bytes, metric_gauge_fn, meta,                    \
      "Free space in the database, left by deleted rows.",                     \
      s->meta.database_free_bytes)                                             \
    X(catalogue_shrinking, metric_gauge_fn, meta,                              \
      "1 while the catalogue's database file is being shrunk, else 0.",        \
      s->meta.shrinking)                                                       \
    X(catalogue_waiting, metric_gauge_fn, meta,                                \
      "Catalogue changes waiting to be written to the Raft log.",              \
      s->meta.waiting)                                                         \
    X(requests_waiting, metric_gauge_fn, workers,                              \
      "Requests that are waiting for a worker thread.", s->workers)            \
    X(devices, metric_gauge_fn, fleet, "Devices that are enrolled.",           \
      s->fleet.devices)                                                        \
    X(devices_silent, metric_gauge_fn, fleet,                                  \
      "Devices that have not reported for a day.", s->fleet.silent)            \
    X(devices_backlog_objects, metric_gauge_fn, fleet,                         \
      "Objects that devices report as not yet delivered.",                     \
      s->fleet.backlog_objects)                                                \
    X(devices_backlog_bytes, metric_gauge_fn, fleet,                           \
      "Bytes that devices report as not yet delivered.",                       \
      s->fleet.backlog_bytes)                                                  \
    X(devices_shed_objects, metric_gauge_fn, fleet,                            \
      "Objects that devices dropped from their queues without delivering "     \
      "them.",                                                                 \
      s->fleet.shed_objects)                                                   \
    X(devices_rejected_objects, metric_gauge_fn, fleet,                        \
      "Objects that devices rejected instead of queueing them for delivery.",  \
      s->fleet.rejected_objects)                                               \
    X(devices_damaged_objects, metric_gauge_fn, fleet,                         \
      "Objects that devices report as lost to disk damage.",                   \
      s->fleet.damaged_objects)                                                \
    X(cluster_servers, metric_gauge_fn, cluster, "Other servers.", s->servers) \
    X(cluster_servers_silent, metric_gauge_fn, cluster,                        \
      "Other servers that do not answer.", s->silent)                          \
    X(moves_left, metric_gauge_fn, cluster,                                    \
      "Placement group slots that are left to move; reported by the leader.",  \
      s->moves.moves_left)                                                     \
    X(slots_homeless, metric_gauge_fn, cluster,                                \
      "Placement group slots that must move but have no drive to go to.",      \
      s->moves.homeless)

#define X(name, how, from, help, expression)      \
    static double gauge_##name(void *arg)         \
    {                                             \
        struct store *store = arg;                \
        struct sample sample = {0}, *s = &sample; \
        if (atomic_load(&store->ready)) {         \
            take_##from(store, s);                \
        }                                         \
        return (double)(expression);              \
    }
GAUGE_TABLE(X)
#undef X

void admin_gauge_head(struct buf *b, const char *name, const char *help)
{
    buf_printf(b, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

void admin_register_metrics(struct store *store)
{
#define X(name, how, help, expression) \
    how(#name, NULL, help, read_##name, store);
    PROCESS_TABLE(X)
#undef X

    for (size_t i = 0; i < drives_count(store->drives); i++) {
        register_drive(store, i);
    }
#define X(name, how, from, help, expression) \
    how("godwit_" #name, NULL, help, gauge_##name, store);
    GAUGE_TABLE(X)
#undef X
}
