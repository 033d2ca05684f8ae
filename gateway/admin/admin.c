/* The gateway's own paths: /-/live, /-/ready, /-/metrics and /-/status.
 * live and ready are for load balancers, metrics for Prometheus; none of the
 * three shows keys, or names without --bucket-metrics or --device-metrics, so
 * they need no signature. status does.
 */
#include <sys/stat.h>

#include "base/alarm.h"
#include "base/clock.h"
#include "base/json_write.h"
#include "base/metrics.h"
#include "base/pool.h"
#include "cluster/cluster.h"
#include "erasure/geometry.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/health.h"
#include "gateway/admin/redundancy.h"
#include "gateway/edge/fleet_state.h"
#include "gateway/http/request.h"
#include "gateway/serve/http.h"
#include "meta/format.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "store/jobs/timekeeper.h"
#include "store/mirror/mirror.h"
#include "store/open/layout.h"
#include "store/options.h"
#include "store/store.h"
#include "store/upkeep/rehearsal.h"
#include "store/upkeep/standing.h"

void admin_live(struct request *r)
{
    buf_str(reply_typed(r, 200, "text/plain"), "live\n");
    request_done(r);
}

/* An election takes about a second, and load balancers need not hear of it. */
const char *admin_unready(struct store *store)
{
    struct meta_stats s;

    if (cluster_removed(store->cluster)) {
        return "removed from the cluster";
    }
    if (atomic_load(&store->leaving)) {
        return "stopping";
    }
    if (!atomic_load(&store->ready)) {
        return "starting";
    }
    if (store->options->apply != NULL && !atomic_load(&store->applied)) {
        return "the file of --apply is not applied yet; the log says why";
    }
    meta_stats(store->meta, &s);
    return s.leaderless_ms > HEALTH_LEADERLESS_MS
               ? "the catalogue has no leader confirmed by a majority of the "
                 "voters"
               : NULL;
}

/* With ?after=SECONDS, a server says so only when it has served that long since
 * its start. That paces a rolling upgrade which waits for readiness. */
void admin_ready(struct request *r)
{
    const char *reason = admin_unready(r->store);
    struct meta_stats s;
    uint64_t after_s;

    if (!request_param_u64(r, "after", 0, 0, UINT32_MAX, &after_s)) {
        request_done(r);
        return;
    }
    if (reason == NULL &&
        clock_mono_ms() - r->store->ready_ms < after_s * 1000) {
        reason = "serving, but not yet for that long";
    }
    reply_typed(r, reason == NULL ? 200 : 503, "text/plain");
    buf_printf(&r->reply_body, "%s\n", reason == NULL ? "ready" : reason);
    if (reason != NULL) {
        meta_stats(r->store->meta, &s);
        if (s.copying[0] != '\0') {
            buf_printf(&r->reply_body, "%s\n", s.copying);
        }
    }
    request_done(r);
}

void admin_metrics_text(struct store *store, struct buf *out)
{
    metrics_print(out);
    alarms_print_metrics(out);
    admin_usage_metrics(store, out);
    fleet_metrics(store, out);
}

void admin_metrics(struct request *r)
{
    reply_typed(r, 200, "text/plain; version=0.0.4");
    admin_metrics_text(r->store, &r->reply_body);
}

/* ---- status ---- */

static const char *state_name(enum drive_state s)
{
    return s == DRIVE_UP ? "up" : s == DRIVE_FULL ? "full" : "failed";
}

/* Has the cluster let go of it? */
static bool is_removed(const struct meta_registry *r, uint16_t drive)
{
    const struct meta_drive *d = meta_registry_drive(r, drive);

    return d != NULL && d->state == META_DRIVE_REMOVED;
}

/* Returns drive @i's share of the free bytes of its disk. The drives on a disk
 * share them equally, except for those that have failed. */
static uint64_t room_of(struct drives *drives, size_t i, uint64_t free_bytes)
{
    struct stat own, other;
    uint64_t sharing = 0;

    if (free_bytes == 0 || stat(drives_path(drives, i), &own) != 0) {
        return 0;
    }
    for (size_t n = 0; n < drives_count(drives); n++) {
        struct shard_store_stats s;
        drives_stats(drives, n, &s);
        sharing += s.state != DRIVE_FAILED &&
                   stat(drives_path(drives, n), &other) == 0 &&
                   other.st_dev == own.st_dev;
    }
    return sharing > 0 ? free_bytes / sharing : free_bytes;
}

static void drive_json(struct json_writer *w, struct drives *drives,
                       const struct meta_registry *r, size_t i)
{
    struct shard_store_stats s;
    const char *state;

    drives_stats(drives, i, &s);
    state = is_removed(r, s.drive) || drives_removed(drives, i)
                ? "removed"
                : state_name(s.state);
    json_write_object(w, NULL);
    json_write_u64(w, "id", s.drive);
    json_write_text(w, "path", drives_path(drives, i));
    json_write_u64(w, "room_bytes", room_of(drives, i, s.free_bytes));
    json_write_text(w, "state", state);
    json_write_text(w, "reason", s.state == DRIVE_UP ? "" : s.reason);
    json_write_u64(w, "shards", s.shards);
    json_write_u64(w, "live_bytes", s.live_bytes);
    json_write_u64(w, "used_bytes", s.used_bytes);
    json_write_u64(w, "free_bytes", s.free_bytes);
    json_write_u64(w, "size_bytes", s.size_bytes);
    json_write_u64(w, "corrupt", s.corrupt);
    json_write_u64(w, "scrubbed_bytes", s.scrubbed_bytes);
    json_write_u64(w, "compacted_bytes", s.compacted_bytes);
    json_write_u64(w, "puts", s.puts);
    json_write_u64(w, "syncs", s.syncs);
    json_write_end(w);
}

static void catalogue_json(struct json_writer *w, struct meta *m)
{
    struct meta_stats s;

    meta_stats(m, &s);
    json_write_text(w, "catalogue_copying", s.copying);
    json_write_object(w, "catalogue");
    json_write_u64(w, "applied_index", s.applied_index);
    json_write_u64(w, "clock_ms", s.clock_ms);
    json_write_u64(w, "term", s.term);
    json_write_u64(w, "leader", s.leader_server);
    json_write_u64(w, "leaderless_ms", s.leaderless_ms);
    json_write_u64(w, "buckets", s.buckets);
    json_write_u64(w, "objects", s.objects);
    json_write_u64(w, "uploads", s.uploads);
    json_write_u64(w, "garbage", s.garbage);
    json_write_u64(w, "commands", s.commands);
    json_write_u64(w, "entries", s.entries);
    json_write_u64(w, "log_bytes", s.log_bytes);
    json_write_u64(w, "database_bytes", s.database_bytes);
    json_write_u64(w, "database_free_bytes", s.database_free_bytes);
    json_write_bool(w, "shrinking", s.shrinking);
    json_write_bool(w, "checksums", s.checksums);
    json_write_text(w, "no_room", s.room_why.text);
    json_write_end(w);
}

static void mirror_json(struct json_writer *w, struct mirror *m)
{
    struct mirror_status s;
    const struct prospect *p = &s.prospect;

    mirror_status(m, &s);
    json_write_object(w, "mirror");
    json_write_text(w, "state", s.state);
    json_write_u64(w, "drives", p->drives);
    json_write_u64(w, "needed", p->needed > 0 ? p->needed : s.k);
    json_write_text(w, "restores",
                    p->status != 0 || p->needed == 0 ? "nothing"
                    : p->newer                       ? "newer"
                    : p->drives >= p->needed && strcmp(s.state, "kept") == 0
                        ? "all"
                        : "older");
    json_write_bool(w, "yields_key", p->yields_key);
    json_write_u64(w, "key_drives", s.key_threshold);
    json_write_bool(w, "key_shared", s.key_shared);
    json_write_u64(w, "bytes", s.bytes);
    json_write_bool(w, "waits", s.waits);
    json_write_text(w, "why", s.why);
    json_write_end(w);
}

static void alarms_json(struct json_writer *w, struct cluster *cluster)
{
    struct alarms alarms = {0};

    cluster_alarms(cluster, &alarms);
    json_write_array(w, "alarms");
    for (size_t i = 0; i < alarms.count; i++) {
        const struct alarm *a = &alarms.items[i];
        json_write_object(w, NULL);
        json_write_text(w, "name", a->name);
        json_write_u64(w, "server", a->server);
        json_write_text(w, "title", a->title);
        json_write_text(w, "says", a->says);
        json_write_text(w, "todo", a->todo);
        json_write_end(w);
    }
    json_write_end(w);
    alarms_free(&alarms);
}

void admin_survey(struct store *store, struct survey *out)
{
    if (atomic_load(&store->ready)) {
        cluster_survey(store->cluster, store->objects, out);
    } else {
        *out = (struct survey){.unchecked.count = 1};
    }
}

/* Writes the two members that need a survey. */
static struct survey survey_json(struct json_writer *w, struct store *store)
{
    struct redundancy r;
    struct survey s;

    admin_survey(store, &s);
    redundancy_judge(&s, &r);
    json_write_object(w, "redundancy");
    json_write_text(w, "state", r.name);
    json_write_text(w, "says", r.says);
    json_write_text(w, "todo", r.todo);
    json_write_u64(w, "servers_unchecked", s.unchecked.count + s.silent.count);
    json_write_u64(w, "chunks_queued", s.chunks_queued);
    json_write_u64(w, "chunks_lost", s.chunks_lost);
    json_write_end(w);
    admin_checks_json(store, &s, w);
    return s;
}

struct survey admin_status_json(struct store *store, struct json_writer *w)
{
    struct object_store_stats s = {0};
    struct meta_registry registry = {0}; /* alone it stays empty */
    const char *unready = admin_unready(store);
    char policy[EC_POLICY_TEXT_MAX];
    struct survey shards;
    enum standing standing;

    if (store->cluster != NULL &&
        meta_registry_local(store->meta, &registry, NULL) != 0) {
        meta_registry_free(&registry);
    }
    json_write_text(w, "version", format_program());
    json_write_u64(w, "uptime_s", (clock_mono_ms() - store->start_ms) / 1000);
    json_write_bool(w, "ready", unready == NULL);
    json_write_text(w, "unready", unready != NULL ? unready : "");
    json_write_bool(w, "removed", cluster_removed(store->cluster));
    json_write_text(w, "ec", ec_policy_text(store->policy, policy));
    json_write_array(w, "drives");
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        drive_json(w, store->drives, &registry, i);
    }
    json_write_end(w);
    if (store->cluster != NULL) {
        admin_cluster_json(store, &registry, w);
    }
    admin_labels_json(store, &registry, w);
    admin_recode_json(store, w);
    admin_jobs_json(store, w);
    admin_limits_json(store, w);
    admin_access_json(store, w);
    shards = survey_json(w, store); /* after all that reports slots to move */
    alarms_json(w, store->cluster);
    catalogue_json(w, store->meta);
    if (standing_get(store, &standing, NULL) == 0) {
        standing_json(store, standing, w);
    }
    admin_follow_json(store, w);
    mirror_json(w, store->mirror);
    rehearsal_json(store, w);
    admin_traffic_json(w);
    json_write_object(w, "clock");
    timekeeper_json(store, w);
    json_write_end(w);
    json_write_object(w, "memory");
    json_write_u64(w, "pool_used", pool_used(store->pool));
    json_write_u64(w, "pool_budget", pool_budget(store->pool));
    json_write_u64(w, "index_bytes", drives_index_bytes(store->drives));
    json_write_end(w);
    if (atomic_load(&store->ready)) {
        object_store_stats(store->objects, &s);
    }
    json_write_object(w, "object");
    json_write_u64(w, "chunks_written", s.chunks_written);
    json_write_u64(w, "shards_missed", s.shards_missed);
    json_write_u64(w, "reads_degraded", s.reads_degraded);
    json_write_u64(w, "reads_hedged", s.reads_hedged);
    json_write_u64(w, "shards_repaired", s.shards_repaired);
    json_write_u64(w, "orphans_collected", s.orphans_collected);
    json_write_u64(w, "repairs_waiting", s.repairs_waiting);
    json_write_u64(w, "chunks_lost", s.chunks_lost);
    json_write_end(w);
    meta_registry_free(&registry);
    return shards;
}

int admin_status(struct request *r, struct err *err)
{
    const char *span = request_param(r, "history");
    struct map_list maps = {0};
    struct survey shards;

    layout_read_local(r->store, &maps);
    shards = admin_status_json(r->store, r->json);
    admin_survival_json(r->store, &maps, &shards, r->json);
    map_list_free(&maps);
    admin_index_json(r->store, r->json);
    admin_denials_json(r);
    return span != NULL ? admin_history_json(r->store, span, r->json, err) : 0;
}
