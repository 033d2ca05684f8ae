/* The gateway's own paths: /-/live, /-/ready, /-/metrics and /-/status.
 * live and ready are for load balancers, metrics for Prometheus; none of the
 * three shows keys, or names without --bucket-metrics or --device-metrics, so
 * they need no signature. status does.
 */
#include <sys/stat.h>

#include "base/alarm.h"
#include "base/clock.h"
#include "base/json.h"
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
#include "meta/read/meta_cluster.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "store/jobs/timekeeper.h"
#include "store/mirror/mirror.h"
#include "store/store.h"

/* An election takes about a second, and load balancers need not hear of it. */

bool admin_param_is_true(const struct request *r, const char *name)
{
    const char *value = request_param(r, name);

    return value != NULL && strcmp(value, "true") == 0;
}

bool admin_is_ready(struct request *r)
{
    bool ready = atomic_load(&r->store->ready);

    if (!ready) {
        reply_error(r, S3_ServiceUnavailable, "the server is starting");
    }
    return ready;
}

bool admin_propose(struct request *r, const char *what)
{
    struct err err = {{0}};
    int rc = request_propose_wait(r, NULL, &err);

    buf_clear(&r->command);
    switch (rc) {
        case 0:
            return true;
        case ERR_EXISTS:
            reply_error(r, S3_PreconditionFailed, "%s: already exists", what);
            break;
        case ERR_NOT_FOUND:
            reply_error(r, S3_NotFound, "%s: does not exist", what);
            break;
        case ERR_PRECONDITION:
            reply_error(r, S3_PreconditionFailed, "%s: still owns buckets",
                        what);
            break;
        default:
            reply_err(r, rc, &err);
    }
    return false;
}

void admin_live(struct request *r)
{
    reply(r, 200);
    reply_header(r, "Content-Type", "text/plain");
    buf_str(&r->reply_body, "live\n");
    request_done(r);
}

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
    meta_stats(store->meta, &s);
    return s.leaderless_ms > HEALTH_LEADERLESS_MS
               ? "the catalogue has no leader confirmed by a majority of the "
                 "voters"
               : NULL;
}

void admin_ready(struct request *r)
{
    const char *reason = admin_unready(r->store);

    reply(r, reason == NULL ? 200 : 503);
    reply_header(r, "Content-Type", "text/plain");
    buf_printf(&r->reply_body, "%s\n", reason == NULL ? "ready" : reason);
    request_done(r);
}

void admin_metrics(struct request *r)
{
    reply(r, 200);
    reply_header(r, "Content-Type", "text/plain; version=0.0.4");
    metrics_print(&r->reply_body);
    alarms_print_metrics(&r->reply_body);
    admin_usage_metrics(r->store, &r->reply_body);
    fleet_metrics(r->store, &r->reply_body);
}

/* ---- status ---- */

static const char *state_name(enum drive_state s)
{
    return s == DRIVE_UP ? "up" : s == DRIVE_FULL ? "full" : "failed";
}

/* Has the cluster let go of it? */
static bool is_removed(const struct meta_registry *r, uint16_t drive)
{
    for (size_t i = 0; i < r->drive_count; i++) {
        if (r->drives[i].id == drive) {
            return r->drives[i].state == META_DRIVE_REMOVED;
        }
    }
    return false;
}

/* Returns drive @i's share of the free bytes of its disk. The drives on a disk
 * share them equally, except for those that have failed. */
static uint64_t room_of(struct drives *drives, size_t i, uint64_t free_bytes)
{
    struct stat own, other;
    uint64_t sharing = 0;

    if (stat(drives_path(drives, i), &own) != 0) {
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

static void drive_json(struct buf *b, struct drives *drives,
                       const struct meta_registry *r, size_t i)
{
    struct shard_store_stats s;
    const char *state;

    drives_stats(drives, i, &s);
    state = is_removed(r, s.drive) ? "removed" : state_name(s.state);
    buf_char(b, '{');
    put_json_u64(b, "id", s.drive, false);
    buf_str(b, "\"path\":");
    put_json_text(b, drives_path(drives, i));
    buf_char(b, ',');
    put_json_u64(b, "room_bytes", room_of(drives, i, s.free_bytes), true);
    buf_printf(b, ",\"state\":\"%s\",\"reason\":", state);
    put_json_text(b, s.state == DRIVE_UP ? "" : s.reason);
    buf_char(b, ',');
    put_json_u64(b, "shards", s.shards, false);
    put_json_u64(b, "live_bytes", s.live_bytes, false);
    put_json_u64(b, "used_bytes", s.used_bytes, false);
    put_json_u64(b, "free_bytes", s.free_bytes, false);
    put_json_u64(b, "size_bytes", s.size_bytes, false);
    put_json_u64(b, "corrupt", s.corrupt, false);
    put_json_u64(b, "scrubbed_bytes", s.scrubbed_bytes, false);
    put_json_u64(b, "compacted_bytes", s.compacted_bytes, false);
    put_json_u64(b, "puts", s.puts, false);
    put_json_u64(b, "syncs", s.syncs, true);
    buf_char(b, '}');
}

static void catalogue_json(struct buf *b, struct meta *m)
{
    struct meta_stats s;

    meta_stats(m, &s);
    buf_str(b, "\"catalogue\":{");
    put_json_u64(b, "applied_index", s.applied_index, false);
    put_json_u64(b, "clock_ms", s.clock_ms, false);
    put_json_u64(b, "term", s.term, false);
    put_json_u64(b, "leader", s.leader_server, false);
    put_json_u64(b, "leaderless_ms", s.leaderless_ms, false);
    put_json_u64(b, "buckets", s.buckets, false);
    put_json_u64(b, "objects", s.objects, false);
    put_json_u64(b, "uploads", s.uploads, false);
    put_json_u64(b, "garbage", s.garbage, false);
    put_json_u64(b, "commands", s.commands, false);
    put_json_u64(b, "entries", s.entries, false);
    put_json_u64(b, "log_bytes", s.log_bytes, false);
    put_json_u64(b, "database_bytes", s.database_bytes, false);
    put_json_u64(b, "database_free_bytes", s.database_free_bytes, false);
    put_json_bool(b, "shrinking", s.shrinking, false);
    put_json_bool(b, "checksums", s.checksums, false);
    put_json_member(b, "no_room", s.room_why.text, true);
    buf_str(b, "},");
}

static void mirror_json(struct buf *b, struct mirror *m)
{
    struct mirror_status s;

    mirror_status(m, &s);
    buf_str(b, "\"mirror\":{");
    put_json_member(b, "state", s.state, false);
    put_json_u64(b, "drives", s.n, false);
    put_json_u64(b, "needed", s.k, false);
    put_json_u64(b, "key_drives", s.key_threshold, false);
    put_json_bool(b, "key_shared", s.key_shared, false);
    put_json_u64(b, "bytes", s.bytes, false);
    put_json_bool(b, "waits", s.waits, false);
    put_json_member(b, "why", s.why, true);
    buf_str(b, "},");
}

static void traffic_json(struct buf *b)
{
    struct http_traffic t;

    http_traffic(&t);
    buf_str(b, "\"traffic\":{");
    put_json_u64(b, "received_bytes", t.received_bytes, false);
    put_json_u64(b, "sent_bytes", t.sent_bytes, false);
    put_json_u64(b, "ok", t.ok, false);
    put_json_u64(b, "client_errors", t.client_errors, false);
    put_json_u64(b, "server_errors", t.server_errors, false);
    buf_str(b, "\"times\":[");
    for (unsigned i = 0; i < METRIC_BUCKETS; i++) {
        buf_str(b, i > 0 ? ",{" : "{");
        if (i < METRIC_BUCKETS - 1) {
            put_json_u64(b, "up_to_us", metric_bucket_us(i), false);
        }
        put_json_u64(b, "requests", t.times[i], true);
        buf_char(b, '}');
    }
    buf_str(b, "]},");
}

static void alarms_json(struct buf *b, struct cluster *cluster)
{
    struct alarms alarms = {0};

    cluster_alarms(cluster, &alarms);
    buf_str(b, "\"alarms\":[");
    for (size_t i = 0; i < alarms.count; i++) {
        const struct alarm *a = &alarms.items[i];
        buf_str(b, i > 0 ? ",{" : "{");
        put_json_member(b, "name", a->name, false);
        put_json_u64(b, "server", a->server, false);
        put_json_member(b, "title", a->title, false);
        put_json_member(b, "says", a->says, false);
        put_json_member(b, "todo", a->todo, true);
        buf_char(b, '}');
    }
    buf_str(b, "],");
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

static void redundancy_json(struct buf *b, struct store *store)
{
    struct redundancy r;
    struct survey s;

    admin_survey(store, &s);
    redundancy_judge(&s, &r);
    buf_str(b, "\"redundancy\":{");
    put_json_member(b, "state", r.name, false);
    put_json_member(b, "says", r.says, false);
    put_json_member(b, "todo", r.todo, false);
    put_json_u64(b, "servers_unchecked", s.unchecked.count + s.silent.count,
                 false);
    put_json_u64(b, "chunks_queued", s.chunks_queued, false);
    put_json_u64(b, "chunks_lost", s.chunks_lost, true);
    buf_str(b, "},");
}

void admin_status(struct request *r)
{
    struct store *store = r->store;
    struct buf *b = &r->reply_body;
    struct object_store_stats s = {0};
    struct meta_registry registry = {0}; /* alone it stays empty */
    const char *unready = admin_unready(store);
    char policy[EC_POLICY_TEXT_MAX];

    if (store->cluster != NULL &&
        meta_registry_local(store->meta, &registry, NULL) != 0) {
        meta_registry_free(&registry);
    }
    reply_json(r);
    buf_printf(b, "{\"version\":\"%s\",", format_program());
    put_json_u64(b, "uptime_s", (clock_mono_ms() - store->start_ms) / 1000,
                 false);
    put_json_bool(b, "ready", unready == NULL, false);
    put_json_member(b, "unready", unready != NULL ? unready : "", false);
    put_json_bool(b, "removed", cluster_removed(store->cluster), false);
    put_json_member(b, "ec", ec_policy_text(store->policy, policy), false);
    buf_str(b, "\"drives\":[");
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        if (i > 0) {
            buf_char(b, ',');
        }
        drive_json(b, store->drives, &registry, i);
    }
    buf_str(b, "],");
    if (store->cluster != NULL) {
        admin_cluster_json(store, &registry, b);
    }
    admin_labels_json(store, &registry, b);
    admin_recode_json(store, b);
    admin_jobs_json(store, b);
    admin_limits_json(store, b);
    admin_access_json(store, b);
    redundancy_json(b, store); /* after all that reports slots to move */
    alarms_json(b, store->cluster);
    catalogue_json(b, store->meta);
    admin_follow_json(store, b);
    mirror_json(b, store->mirror);
    traffic_json(b);
    buf_str(b, "\"clock\":");
    timekeeper_json(store, b);
    buf_str(b, ",\"memory\":{");
    put_json_u64(b, "pool_used", pool_used(store->pool), false);
    put_json_u64(b, "pool_budget", pool_budget(store->pool), true);
    if (atomic_load(&store->ready)) {
        object_store_stats(store->objects, &s);
    }
    buf_str(b, "},\"object\":{");
    put_json_u64(b, "chunks_written", s.chunks_written, false);
    put_json_u64(b, "shards_missed", s.shards_missed, false);
    put_json_u64(b, "reads_degraded", s.reads_degraded, false);
    put_json_u64(b, "reads_hedged", s.reads_hedged, false);
    put_json_u64(b, "shards_repaired", s.shards_repaired, false);
    put_json_u64(b, "orphans_collected", s.orphans_collected, false);
    put_json_u64(b, "repairs_waiting", s.repairs_waiting, false);
    put_json_u64(b, "chunks_lost", s.chunks_lost, true);
    buf_str(b, "}}\n");
    meta_registry_free(&registry);
}
