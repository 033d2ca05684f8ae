/* The gateway's own paths: /-/live, /-/ready, /-/metrics and /-/status.
 * live and ready are for load balancers, metrics for Prometheus; none of the
 * three shows keys, or names without --bucket-metrics or --device-metrics, so
 * they need no signature. status does.
 */
#include "gateway/admin/admin.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/metrics.h"
#include "base/text.h"
#include "base/threads/pool.h"
#include "cluster/cluster.h"
#include "erasure/geometry.h"
#include "gateway/access/device_rights.h"
#include "gateway/edge/fleet_state.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "gateway/serve/http.h"
#include "meta/format.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "store/health/health.h"
#include "store/health/survival_text.h"
#include "store/jobs/timekeeper.h"
#include "store/mirror/mirror.h"
#include "store/options.h"
#include "store/recovery/rehearsal.h"
#include "store/store.h"
#include "store/witness/standing.h"

void admin_live(struct request *r)
{
    buf_str(reply_typed(r, 200, "text/plain"), "live\n");
    request_done(r);
}

/* MinIO's probe asks in this way whether the server may be stopped. It comes
 * here only under the name minio, where the server is alone. */
static bool asks_for_maintenance(const struct request *r)
{
    return text_starts(r->path, "/minio/health/cluster") &&
           strcmp(request_param_text(r, "maintenance"), "true") == 0;
}

/* With ?after=SECONDS, a server says so only when it has served that long since
 * its start. That paces a rolling upgrade which waits for readiness. */
void admin_ready(struct request *r)
{
    const char *reason = health_unready(r->store);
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
    if (reason == NULL && asks_for_maintenance(r)) {
        reply_typed(r, 412, "text/plain");
        buf_str(&r->reply_body, "no other server can serve in its place\n");
        request_done(r);
        return;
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

void admin_metrics_text(struct store *store, const struct findings *found,
                        struct buf *out)
{
    metrics_print(out);
    admin_findings_metrics(store, found, out);
    alarms_print_metrics(out);
    admin_usage_metrics(store, out);
    fleet_metrics(store, out);
}

void admin_metrics(struct request *r)
{
    struct health health;

    health_take(r->store, &health);
    reply_typed(r, 200, "text/plain; version=0.0.4");
    admin_metrics_text(r->store, &health.found, &r->reply_body);
    health_free(&health);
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

static void drive_json(struct json_writer *w, struct drives *drives,
                       const struct meta_registry *r, size_t i)
{
    struct shard_store_stats s;
    const char *state;

    drives_stats(drives, i, &s);
    state = is_removed(r, s.drive) || drives_removed(drives, i)
                ? "removed"
                : state_name(s.state);
    if (s.state == DRIVE_UP && drives_draining(drives, i)) {
        state = "draining";
    }
    json_write_object(w, NULL);
    json_write_u64(w, "id", s.drive);
    json_write_text(w, "path", drives_path(drives, i));
    json_write_u64(w, "room_bytes", s.room_bytes);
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
    /* Releases have promised that new members of "catalogue" are integers. */
    json_write_array(w, "applied_indexes");
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta_stats one;
        meta_stats(meta_partition(m, i), &one);
        json_write_u64(w, NULL, i == 0 ? s.applied_index : one.applied_index);
    }
    json_write_end(w);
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
    if (!s.unwanted) {
        admin_window_json(&s.window, w);
    }
    json_write_end(w);
}

void admin_status_json(struct store *store, const struct health *health,
                       struct json_writer *w)
{
    const struct measured *m = &health->measured;
    struct object_store_stats s = {0};
    const char *unready = health_unready(store);
    char policy[EC_POLICY_TEXT_MAX];
    enum standing standing;
    struct survival_facts facts;
    struct survival survival;

    survival_facts_gather(store, health, &facts);
    survival = survival_evaluate(&facts);
    json_write_text(w, "version", format_program());
    json_write_u64(w, "uptime_s", (clock_mono_ms() - store->start_ms) / 1000);
    json_write_bool(w, "ready", unready == NULL);
    json_write_text(w, "unready", unready != NULL ? unready : "");
    json_write_bool(w, "removed", cluster_removed(store->cluster));
    json_write_text(w, "ec", ec_policy_text(store->policy, policy));
    json_write_array(w, "drives");
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        drive_json(w, store->drives, &m->registry, i);
    }
    json_write_end(w);
    if (store->cluster != NULL) {
        admin_cluster_json(store, health, &survival, w);
    } else {
        json_write_u64(w, "moves_left", m->layout.moves_left);
    }
    admin_labels_json(&m->maps, &m->registry, w);
    admin_recode_json(store, w);
    admin_jobs_json(store, w);
    admin_limits_json(store, w);
    admin_access_json(store, w);
    admin_findings_json(store, health, w);
    survival_text_json(&facts, &survival, w);
    survival_facts_free(&facts);
    admin_records_json(m, w);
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
}

/* The alarms of store/devices name devices of any group. */
static void hide_devices(struct findings *found)
{
    for (size_t i = 0; i < found->count; i++) {
        struct finding *f = &found->items[i];

        if (f->is_alarm && text_starts(f->name, "device")) {
            free(f->says);
            f->says = mem_strdup(
                "This may concern devices that you may not see. godwit edge ls "
                "shows yours.");
        }
    }
}

int admin_status(struct request *r, struct err *err)
{
    const char *span = admin_param(r, "history");
    struct health health;

    health_take(r->store, &health);
    if (device_rights_are_limited(r)) {
        hide_devices(&health.found);
    }
    admin_status_json(r->store, &health, r->json);
    health_free(&health);
    admin_index_json(r->store, r->json);
    admin_denials_json(r);
    return span != NULL ? admin_history_json(r->store, span, r->json, err) : 0;
}
