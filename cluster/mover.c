/* The mover: where the catalogue is led, a thread that makes the first layout,
 * and then sees to it that the layout follows the drives: what was on a drive
 * that is gone is rebuilt elsewhere, what is on one that drains is copied off
 * it, and new drives get their share.
 *
 * The plan is erasure/map_space.h's; it is kept while the drives stay as they
 * were, so that no slot moves twice. A slot of a drive that is gone moves at
 * once, in whichever map it is (its new server rebuilds it:
 * object/repair/object_mend.h). All others are copied first (copiers.h), one
 * map after the other, while the mover goes on with its rounds and writes down
 * those that have arrived.
 */
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/threads/latch.h"
#include "cluster/absence.h"
#include "cluster/cluster_internal.h"
#include "cluster/copiers.h"
#include "cluster/pending.h"
#include "cluster/plan_drives.h"
#include "erasure/map_hold.h"
#include "erasure/map_list.h"
#include "erasure/map_space.h"
#include "meta/meta.h"
#include "object/object_move.h"

#define ROUND_MS 1000

struct mover {
    struct cluster *c;
    struct plan_drives drives;
    struct absence absence;
    struct map_plan plan;
    unsigned map;            /* of the layout, that the plan is for */
    uint32_t first;          /* its first group */
    size_t done;             /* moves of the plan that were made or given up */
    struct copiers *copiers; /* of the batch under way; or NULL */
    uint64_t revision;
    uint32_t pending; /* of map_hold, as the plan was made */
    bool outdated;    /* a drive has begun or ceased to take shards, or a hold
                         begins */
    char said[ERR_TEXT_SIZE];
};

/* Each reason once, not each second. */
static void say(struct mover *v, const char *what, const struct err *err)
{
    if (strcmp(v->said, err->text) != 0) {
        log_errf(LOG_WARN, what, "%s", err->text);
        memcpy(v->said, err->text, sizeof v->said);
    }
}

/* ---- the layout, written down ---- */

/* In place of the layout that @r has. */
static int write_maps(struct cluster *c, const struct map_list *maps,
                      const struct meta_registry *r, struct err *err)
{
    struct buf layout = {0}, command = {0};
    int rc;

    map_list_encode(maps, &layout);
    COMMAND(&command, LAYOUT_CHANGE, .epoch = r->epoch + 1,
            .revision = r->cluster.revision, .layout = bytes_of_buf(&layout));
    rc = meta_propose_wait(c->meta, &command, NULL, err);
    buf_free(&layout);
    buf_free(&command);
    return rc;
}

static int make_first(struct mover *v, const struct meta_registry *r,
                      struct err *err)
{
    struct map_list maps = {.count = 1};
    struct placement_map *map = &maps.maps[0];
    struct map_survival survival;
    char text[MAP_SURVIVES_MAX];
    int rc = map_make(v->c->policy, MAP_GROUPS_FOUNDED, v->drives.list,
                      v->drives.count, map, err);

    if (rc == 0) {
        rc = write_maps(v->c, &maps, r, err);
    }
    if (rc == 0) {
        survival = map_survives(map, v->drives.list, v->drives.count);
        log_errf(LOG_INFO, "layout made", "it %s",
                 map_survives_text(&survival, text));
    }
    map_list_free(&maps);
    return rc;
}

/* ---- carrying out ---- */

/* The next moves: all that leave drives that are gone, or as many others as the
 * servers can be told of. */
static size_t next_batch(const struct mover *v)
{
    const struct map_move *first = &v->plan.moves[v->done];
    bool gone = plan_drives_is_gone(&v->drives, first->from);
    size_t max = v->plan.count - v->done;
    size_t n = 1;

    if (!gone && max > OBJECT_ARRIVALS_MAX) {
        max = OBJECT_ARRIVALS_MAX;
    }
    while (n < max && plan_drives_is_gone(&v->drives, first[n].from) == gone) {
        n++;
    }
    return n;
}

/* Carries out moves for a round, in @map; gives how many have ended. One that
 * fails is left to the next plan. */
static size_t carry(struct mover *v, struct placement_map *map, struct err *err)
{
    const struct map_move *moves = &v->plan.moves[v->done];

    if (v->copiers == NULL) {
        size_t n = next_batch(v);
        if (plan_drives_is_gone(&v->drives,
                                moves->from)) { /* there is nothing to copy */
            for (size_t i = 0; i < n; i++) {
                map_apply(map, &moves[i], err);
            }
            return n;
        }
        v->copiers = copiers_new(v->c, map, v->first, moves, n);
    }
    return v->copiers != NULL ? copiers_run(v->copiers, ROUND_MS, map, err) : 0;
}

static void show_progress(struct mover *v, size_t made)
{
    pthread_mutex_lock(&v->c->mutex);
    v->c->progress.moves_made += made;
    v->c->progress.moves_left = v->plan.count - v->done;
    pthread_mutex_unlock(&v->c->mutex);
}

static void end_batch(struct mover *v)
{
    copiers_free(v->copiers);
    v->copiers = NULL;
}

static void drop_plan(struct mover *v)
{
    end_batch(v);
    map_plan_free(&v->plan);
    v->plan = (struct map_plan){0};
    v->done = 0;
    show_progress(v, 0);
}

/* Fills @plans with the moves of each map that may be made now. After an error,
 * only those of the earlier maps are there. */
static int plan_maps(struct mover *v, const struct map_list *maps,
                     struct map_plan *plans, struct err *err)
{
    size_t moves = 0;
    int rc = 0;

    for (unsigned i = 0; i < maps->count && rc == 0; i++) {
        rc = map_space_plan(maps, i, v->drives.list, v->drives.count, &plans[i],
                            err);
        plans[i].count -= plans[i].deferred;
        moves += plans[i].count;
    }
    if (moves > 0) {
        v->pending = pending_maps(v->c->meta, false, maps);
    }
    for (unsigned i = 0; i < maps->count; i++) {
        if (plans[i].count > 0) {
            map_hold(maps, v->pending, v->drives.list, v->drives.count,
                     &plans[i]);
        }
    }
    return rc;
}

/* Plans all maps, and keeps the most urgent plan. */
static int make_plan(struct mover *v, const struct map_list *maps,
                     uint64_t revision, struct err *err)
{
    struct map_plan plans[MAP_LIST_MAX] = {{0}};
    size_t homeless = 0;
    int rc;

    drop_plan(v);
    v->outdated = false;
    rc = plan_maps(v, maps, plans, err);
    v->map = plan_drives_choose(&v->drives, plans, maps->count);
    rc = v->map < maps->count ? 0 : rc; /* A later map holds up no other. */
    for (unsigned i = 0; i < maps->count; i++) {
        homeless += plans[i].homeless;
        if (i == v->map) {
            v->plan = plans[i];
        } else {
            map_plan_free(&plans[i]);
        }
    }
    if (rc == 0) {
        v->first = v->plan.count > 0 ? map_list_first(maps, v->map) : 0;
        v->revision = revision;
        pthread_mutex_lock(&v->c->mutex);
        v->c->progress.since_ms = clock_mono_ms();
        v->c->progress.moves_made = 0;
        v->c->progress.bytes = 0;
        v->c->progress.homeless = homeless;
        pthread_mutex_unlock(&v->c->mutex);
        show_progress(v, 0);
    }
    if (rc == 0 && v->plan.count > 0) {
        log_errf(LOG_INFO, "layout", "%zu placement group slots must be moved",
                 v->plan.count);
    }
    return rc;
}

bool cluster_replan(struct cluster *c)
{
    struct meta_stats stats;

    meta_stats(c->meta, &stats);
    if (stats.leader) {
        pthread_mutex_lock(&c->mutex);
        c->replan = true;
        pthread_cond_signal(&c->mover_cond);
        pthread_mutex_unlock(&c->mutex);
    }
    return stats.leader;
}

static bool take_replan(struct cluster *c)
{
    bool wanted;

    pthread_mutex_lock(&c->mutex);
    wanted = c->replan;
    c->replan = false;
    pthread_mutex_unlock(&c->mutex);
    return wanted;
}

/* There are many more drives than @maps were made for, and so more groups. */
static bool write_grown(struct mover *v, const struct meta_registry *r,
                        const struct map_list *maps, struct err *err)
{
    int rc = write_maps(v->c, maps, r, err);

    if (rc == 0) {
        log_errf(LOG_INFO, "layout", "added %u placement groups for %zu drives",
                 maps->maps[maps->count - 1].count, v->drives.count);
    }
    return rc == 0;
}

/* A new plan cancels the copies under way, which may have taken hours. So a
 * drive that is only full or silent for now must wait for their end, and no
 * further one begins. */
static bool needs_plan(struct mover *v, const struct meta_registry *r,
                       const struct map_list *maps)
{
    v->outdated = v->outdated || v->drives.changed ||
                  (v->done < v->plan.count &&
                   (pending_maps(v->c->meta, true, maps) & ~v->pending) != 0);
    if (v->outdated && v->copiers != NULL) {
        copiers_wind_down(v->copiers);
    }
    return take_replan(v->c) || v->drives.upset ||
           v->revision != r->cluster.revision || v->done == v->plan.count ||
           (v->outdated && v->copiers == NULL);
}

/* A round's worth of the plan; gives whether there is more to do at once. */
static bool step(struct mover *v, const struct meta_registry *r,
                 struct err *err)
{
    struct map_list maps = {0};
    struct placement_map *map;
    uint32_t epoch;
    bool grown, moved;
    size_t n;
    int rc = map_list_decode(r->layout.data, r->layout.len, &maps, err);

    if (rc == 0 && map_list_grow(&maps, v->drives.list, v->drives.count)) {
        drop_plan(v);
        grown = write_grown(v, r, &maps, err);
        map_list_free(&maps);
        return grown;
    }
    if (rc == 0 && needs_plan(v, r, &maps)) {
        rc = make_plan(v, &maps, r->cluster.revision, err);
    }
    if (rc != 0 || v->plan.count == 0) {
        map_list_free(&maps);
        return false;
    }
    map = &maps.maps[v->map];
    epoch = map->epoch;
    n = carry(v, map, err);
    moved = map->epoch != epoch;
    if (moved) {
        rc = write_maps(v->c, &maps, r, err);
    }
    if (v->copiers != NULL && copiers_are_done(v->copiers)) {
        end_batch(v);
    }
    if (rc == 0) {
        v->done += n; /* what was not made comes with the next plan */
        show_progress(v, n);
        if (v->done == v->plan.count) {
            log_errf(LOG_INFO, "layout",
                     "all %zu placement group slots have moved", v->plan.count);
        }
    } else {
        drop_plan(v);
    }
    map_list_free(&maps);
    if (v->plan.awaits_space && v->done == v->plan.count) {
        return false; /* the drives report their space once in a round */
    }
    /* Moves that only fail are not planned again at once. */
    return rc == 0 && (moved || err->text[0] == '\0');
}

static bool round_of(struct mover *v)
{
    struct meta_registry r = {0};
    struct err err = {{0}};
    bool more = false;
    int rc = meta_registry_get(v->c->meta, &r, &err);

    /* policy.k 0: of a test that is about other things */

    if (rc == 0 && v->c->policy.k > 0) {
        plan_drives_look(&v->drives, &r, v->c->drive_peers,
                         v->c->repair_after_ms, clock_mono_ms());
        absence_keep(&v->absence, v->c->meta, &v->drives, v->c->repair_after_ms,
                     clock_mono_ms());
        if (r.epoch == 0) {
            rc = make_first(v, &r, &err);
        } else if (cluster_objects_take(v->c) != NULL) {
            err.text[0] = '\0';
            more = step(v, &r, &err);
            rc = err.text[0] != '\0' && !more ? ERR_UNAVAILABLE : 0;
            cluster_objects_give(v->c);
        }
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        say(v, "layout", &err);
    }
    meta_registry_free(&r);
    return more;
}

/* Another server leads, and what this one knew of slots grows old. */
static void stand_by(struct mover *v)
{
    drop_plan(v);
    plan_drives_forget(&v->drives);
    absence_forget(&v->absence);
    pthread_mutex_lock(&v->c->mutex);
    v->c->progress = (struct cluster_progress){0};
    pthread_mutex_unlock(&v->c->mutex);
}

void *cluster_mover_main(void *arg)
{
    struct cluster *c = arg;
    struct mover v = {.c = c};

    pthread_setname_np(pthread_self(), "mover");
    while (cluster_goes_on(c)) {
        struct meta_stats stats;
        bool more = false;
        meta_stats(c->meta, &stats);
        if (stats.leader) {
            more = round_of(&v);
        } else {
            stand_by(&v);
        }
        pthread_mutex_lock(&c->mutex);
        if (!more && !c->stopping && !c->letting_go && !c->replan) {
            latch_cond_wait(&c->mover_cond, &c->mutex, ROUND_MS);
        }
        pthread_mutex_unlock(&c->mutex);
    }
    drop_plan(&v);
    plan_drives_free(&v.drives);
    absence_forget(&v.absence);
    return NULL;
}

void cluster_progress(struct cluster *c, struct cluster_progress *out)
{
    pthread_mutex_lock(&c->mutex);
    *out = c->progress;
    pthread_mutex_unlock(&c->mutex);
}
