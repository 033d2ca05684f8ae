/* Shards on the drives of this server that the layout has elsewhere are handed
 * on (object/object_move.h). A thread of its own, as each is read whole where
 * it belongs before it is deleted here: after a large move that takes hours.
 * Those reads would take more than half of the time of a drive that is being
 * filled, so they wait until the slots have moved, unless space is short here.
 * On a single server, this thread also moves the slots (layout_move.h).
 */
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "cluster/operate.h"
#include "cluster/survey.h"
#include "erasure/map_list.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "object/object_move.h"
#include "store/jobs/jobs.h"
#include "store/jobs/search_pace.h"
#include "store/mirror/mirror.h"
#include "store/open/layout_move.h"
#include "store/store.h"

#define ROUND_EVERY_MS ((uint64_t)2000)
/* Strays of erased data wait for the job "orphans", perhaps for hours. So a
 * search that frees nothing is followed by a rest this many times as long. */
#define VAIN_REST_TIMES 20
#define SHORT_PARTS 10 /* a drive with less than one part free is short */

struct strays {
    struct store *store;
    struct job *job;
    uint64_t look_at_ms;
    uint64_t rest_until_ms; /* after a search in vain */
    uint32_t settled_epoch; /* of the layout that has no strays here */
    struct layout_mover mover;
    uint64_t handed_on; /* verified and free to go, during this search */
    bool keeps;         /* deletion was found paused during this search */
    bool waits;         /* slots were moving at the last look */
};

static uint32_t epoch_of(struct store *store)
{
    return store->cluster != NULL ? cluster_epoch(store->cluster) : 0;
}

static bool is_short_of_space(struct drives *drives)
{
    for (size_t i = 0; i < drives_count(drives); i++) {
        struct shard_store_stats stats;
        drives_stats(drives, i, &stats);
        if (stats.state == DRIVE_FULL ||
            stats.free_bytes < stats.size_bytes / SHORT_PARTS) {
            return true;
        }
    }
    return false;
}

/* What had arrived before that was said stands in the layout by now. */
static bool ask_arrivals(void *arg, struct object_arrival *out, size_t *count)
{
    struct strays *w = arg;
    struct store *store = w->store;

    *count = 0;
    if (!job_goes_on(w->job)) {
        return false;
    }
    if (store->cluster == NULL) {
        return true;
    }
    if (cluster_arrivals(store->cluster, out, count, NULL) != 0) {
        return false;
    }
    w->waits = *count > 0 && !is_short_of_space(store->drives);
    return !w->waits && cluster_follow_now(store->cluster, NULL) == 0;
}

/* Spares a search that would only be told to wait again. */
static bool still_waits(struct strays *w)
{
    if (w->waits) {
        struct object_arrival *all =
            mem_calloc(OBJECT_ARRIVALS_MAX, sizeof *all);
        size_t count;
        w->waits = false;
        ask_arrivals(w, all, &count);
        free(all);
    }
    return w->waits;
}

/* A catalogue that is put back may look for the strays where they are. */
static bool may_delete(void *arg)
{
    struct strays *w = arg;

    w->keeps = w->keeps || !store_may_delete(w->store, NULL);
    w->handed_on += !w->keeps;
    return !w->keeps;
}

/* Returns true if the last search may have left strays that can go now. */
static bool is_due(const struct strays *w)
{
    if (w->keeps && store_may_delete(w->store, NULL)) {
        return true;
    }
    return epoch_of(w->store) != w->settled_epoch &&
           clock_mono_ms() >= w->rest_until_ms;
}

/* Looked for while there are some since the layout changed, and now and then
 * @anyway: who still knew an older layout may have put some here. */
static void settle(struct strays *w, bool anyway)
{
    struct store *store = w->store;
    uint64_t strays, began_us;
    uint32_t own;

    if ((!anyway && !is_due(w)) || still_waits(w) ||
        (store->cluster != NULL &&
         cluster_follow_now(store->cluster, NULL) != 0)) {
        return;
    }
    own = epoch_of(store);
    w->keeps = !store_may_delete(store, NULL);
    w->handed_on = 0;
    began_us = clock_worked_us();
    strays = object_settle(store->objects, may_delete, ask_arrivals, w);
    if (strays == 0) {
        w->look_at_ms =
            job_clock_ms() + search_pace_ms(store->options->orphan_age_ms,
                                            clock_worked_us() - began_us);
    }
    if (strays > 0 && w->handed_on == 0) {
        w->rest_until_ms = clock_mono_ms() + (clock_worked_us() - began_us) *
                                                 VAIN_REST_TIMES / 1000;
    }
    w->settled_epoch =
        strays == 0 || (w->keeps && !w->waits) ? own : UINT32_MAX;
    if (w->handed_on > 0) {
        log_errf(
            LOG_INFO, "strays",
            "%llu of %llu misplaced shards have reached their assigned drives",
            (unsigned long long)w->handed_on, (unsigned long long)strays);
    }
}

/* Returns the slots of drive @id. Leaves @out as it is without a layout. */
static uint32_t look_at_layout(struct store *store, uint16_t id,
                               struct cluster_layout *out)
{
    struct cluster_drive drive = {0};
    struct meta_registry r = {0};
    struct map_list maps = {0};

    if (meta_registry_local(store->meta, &r, NULL) == 0 &&
        cluster_layout_read(&r, &maps, NULL) == 0) {
        cluster_layout_look(store->cluster, &r, &maps, out);
        for (size_t i = 0; i < r.drive_count; i++) {
            if (r.drives[i].id == id) {
                cluster_drive_look(store->cluster, &r, &maps, i, &drive);
            }
        }
    }
    map_list_free(&maps);
    meta_registry_free(&r);
    return drive.slots;
}

/* Returns true if no object needs the shards of the removed drive @id. */
static bool is_dispensable(struct store *store, uint16_t id)
{
    struct cluster_layout layout = {0};
    uint32_t slots = look_at_layout(store, id, &layout);
    struct survey shards;

    if (layout.groups == 0 || layout.groups_lost > 0 || layout.moves_left > 0) {
        return false;
    }
    cluster_survey(store->cluster, store->objects, &shards);
    if (shards.unchecked.count > 0 || shards.chunks_lost > 0) {
        return false;
    }
    if (slots > 0) {
        return true; /* they wait for the disk that will take its place */
    }
    return layout.groups_degraded == 0 && shards.silent.count == 0 &&
           shards.chunks_queued == 0;
}

/* Closes the drives that the cluster has removed. One that was removed by force
 * may have the last copies of shards, which are handed on first. An empty one
 * is wiped first, because no later erasure will reach it. */
static void release_removed(struct strays *w)
{
    struct drives *drives = w->store->drives;

    for (size_t i = 0; i < drives_count(drives); i++) {
        struct mirror_status mirror;
        struct shard_info any;
        bool finished = false;
        if (!drives_removed(drives, i) || !drives_works(drives, i)) {
            continue;
        }
        mirror_status(w->store->mirror, &mirror);
        if ((mirror.vacated >> i & 1) == 0) {
            continue;
        }
        if (drives_list(drives, i, NULL, &any, 1) == 0) {
            finished = drives_wipe_once(drives, i);
        } else if (store_may_delete(w->store, NULL) &&
                   is_dispensable(w->store, drives_id(drives, i))) {
            settle(w, true);
            finished = !w->waits && drives_list(drives, i, NULL, &any, 1) > 0;
        }
        if (finished && drives_removed(drives, i)) { /* and not replaced */
            drives_release(drives, i);
        }
    }
}

static bool on_copied(void *arg, uint64_t bytes)
{
    struct strays *w = arg;

    (void)bytes;
    return job_goes_on(w->job);
}

static uint64_t strays_round(void *state)
{
    struct strays *w = state;
    uint64_t now = job_clock_ms(), age = w->store->options->orphan_age_ms;
    bool anyway = job_is_due(w->job, w->look_at_ms);

    if (anyway) {
        w->look_at_ms = now + search_pace_ms(age, 0);
        w->mover.done_epoch = 0;
    }
    if (w->store->cluster == NULL &&
        layout_move(w->store, &w->mover, on_copied, w)) {
        anyway = true;
    }
    settle(w, anyway);
    if (w->store->cluster != NULL) {
        release_removed(w);
    }
    return ROUND_EVERY_MS;
}

static void strays_close(void *state)
{
    layout_mover_free(&((struct strays *)state)->mover);
}

const struct job_kind strays_job = {
    JOB_NAME("strays"),
    .purpose = "moves shards to the drives that the layout assigns them to",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct strays),
    .round = strays_round,
    .close = strays_close,
};
