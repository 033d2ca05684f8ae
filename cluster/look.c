/* How the cluster is at this moment, for people and for who is about to change
 * it: both judge by what is said here.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/units.h"
#include "cluster/cluster_internal.h"
#include "cluster/operate.h"
#include "cluster/pending.h"
#include "cluster/plan_drives.h"
#include "erasure/map_hold.h"
#include "erasure/map_list.h"
#include "erasure/map_space.h"
#include "node/peers.h"

int cluster_layout_read(const struct meta_registry *r, struct map_list *maps,
                        struct err *err)
{
    return r->epoch == 0
               ? 0
               : map_list_decode(r->layout.data, r->layout.len, maps, err);
}

int cluster_layout_get(struct cluster *c, struct meta_registry *r,
                       struct map_list *maps, struct err *err)
{
    int rc = meta_registry_get(c->meta, r, err);

    if (rc == 0) {
        rc = cluster_layout_read(r, maps, err);
    }
    if (rc == 0 && maps->count == 0) {
        rc =
            err_set(err, ERR_UNAVAILABLE, "the cluster has no data layout yet");
    }
    return rc;
}

/* What keeps the drive from being removed without force. One that does not
 * answer cannot be known to be empty. */
static void judge_empty(struct cluster_drive *d)
{
    bool draining = d->row->state == META_DRIVE_DRAINING ||
                    d->row->server_state == META_SERVER_DRAINING;
    size_t room = sizeof d->holds;

    if (d->slots > 0) {
        snprintf(d->holds, room,
                 "still has %u placement group slots assigned to it", d->slots);
    } else if (!d->reached || d->failed) {
        snprintf(
            d->holds, room,
            "does not answer, so it may still have shards that are needed");
    } else if (d->stats.shards > 0) {
        snprintf(d->holds, room, "is still moving %llu shards to other drives",
                 (unsigned long long)d->stats.shards);
    } else if (!draining) {
        snprintf(d->holds, room, "still accepts new data");
    }
}

static bool is_reached(const struct cluster *c, uint16_t drive)
{
    return c->drive_peers != NULL &&
           peers_state(c->drive_peers, drive) < PEER_UNREACHABLE;
}

/* It does not answer, or is not even known here: may it be well? */
static bool is_awaited(struct cluster *c, uint32_t server, uint16_t drive)
{
    return !is_reached(c, drive) &&
           (cluster_is_starting(c) || cluster_awaits(c, server));
}

void cluster_drive_look(struct cluster *c, const struct meta_registry *r,
                        const struct map_list *maps, size_t i,
                        struct cluster_drive *out)
{
    struct shard_store_stats s = {0};

    *out = (struct cluster_drive){
        .row = &r->drives[i],
        .slots = map_list_slots_on(maps, r->drives[i].id)};
    out->awaited = is_awaited(c, out->row->server, out->row->id);
    if (c->drive_peers == NULL ||
        !peers_stats(c->drive_peers, out->row->id, &s)) {
        snprintf(out->reason, sizeof out->reason, "is unknown to this server");
        judge_empty(out);
        return;
    }
    out->reached = is_reached(c, out->row->id);
    out->up = s.state == DRIVE_UP;
    out->failed = s.state == DRIVE_FAILED;
    snprintf(out->reason, sizeof out->reason, "%.150s",
             out->up ? "" : s.reason);
    out->stats = s;
    judge_empty(out);
}

/* The drives as they are now: one that does not answer counts as lost at once,
 * unless it is awaited. */
static void look_now(struct cluster *c, const struct meta_registry *r,
                     struct plan_drives *now)
{
    bool *awaited = mem_calloc(UINT16_MAX + 1, sizeof *awaited); /* by id */

    /* This comes first, because a drive may answer in between. It would then
     * seem to be neither reached nor awaited. */
    for (size_t i = 0; i < r->drive_count; i++) {
        const struct meta_drive *d = &r->drives[i];
        awaited[d->id] = is_awaited(c, d->server, d->id);
    }
    plan_drives_look(now, r, c->drive_peers, 0, clock_mono_ms());
    for (size_t i = 0; i < now->count; i++) {
        if (awaited[now->list[i].id]) {
            now->list[i].state = MAP_DRIVE_UP;
        }
    }
    free(awaited);
}

/* Anybody may ask for the health or the metrics, and the trial plans take about
 * 15 microseconds for each placement group. So while no drive comes or goes,
 * their result is reused for long enough to keep them below 2% of a core. */
static struct map_space judge_space(struct cluster *c,
                                    const struct meta_registry *r,
                                    const struct map_list *maps,
                                    const struct plan_drives *now)
{
    const uint64_t reuse_ms_per_group = 1;
    struct judged_space last;
    size_t gone = 0;

    for (size_t i = 0; i < now->count; i++) {
        gone += now->list[i].state == MAP_DRIVE_GONE;
    }
    pthread_mutex_lock(&c->mutex);
    last = c->space;
    pthread_mutex_unlock(&c->mutex);
    if (last.revision == r->cluster.revision && last.drives_gone == gone &&
        clock_mono_ms() < last.until_ms) {
        return last.result;
    }
    last.result = map_space_judge(maps, now->list, now->count);
    last.revision = r->cluster.revision;
    last.drives_gone = gone;
    last.until_ms =
        clock_mono_ms() + map_list_groups(maps) * reuse_ms_per_group;
    pthread_mutex_lock(&c->mutex);
    c->space = last;
    pthread_mutex_unlock(&c->mutex);
    return last.result;
}

void cluster_layout_look(struct cluster *c, const struct meta_registry *r,
                         const struct map_list *maps,
                         struct cluster_layout *out)
{
    struct plan_drives now = {0};
    struct map_survival s;
    struct map_space space;

    *out = (struct cluster_layout){.groups = map_list_groups(maps)};
    if (maps->count == 0) {
        return;
    }
    out->epoch = r->epoch;
    look_now(c, r, &now);
    s = map_list_survives(maps, now.list, now.count);
    out->groups_degraded = s.groups_degraded;
    out->groups_lost = s.groups_lost;
    space = judge_space(c, r, maps, &now);
    out->lacking_bytes = space.lacking_bytes;
    out->unabsorbed_server = space.unabsorbed_server;
    out->unabsorbed_bytes = space.unabsorbed_bytes;
    /* A silent drive may return, so its slots are not counted as moves. But a
     * rebuild that lacks space also holds up other moves. */
    if (space.lacking_bytes == 0) {
        plan_drives_look(&now, r, c->drive_peers, UINT64_MAX, clock_mono_ms());
    }
    for (unsigned i = 0; i < maps->count; i++) {
        struct map_plan plan = {0};
        if (map_space_plan(maps, i, now.list, now.count, &plan, NULL) == 0) {
            out->moves_left += plan.count;
        }
        if (plan.count > 0) {
            out->moves_held += map_hold(maps, pending_maps(c->meta, true, maps),
                                        now.list, now.count, &plan);
        }
        map_plan_free(&plan);
    }
    plan_drives_free(&now);
}
