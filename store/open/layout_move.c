#include "store/open/layout_move.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "erasure/map_label.h"
#include "erasure/map_space.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "object/object_move.h"
#include "object/repair/object_mend.h"
#include "store/open/drive_set.h"
#include "store/open/layout.h"
#include "store/store.h"

/* Moves are committed at least this often, so a restart repeats little. */
#define BATCH_MS 3000

/* ---- drives that are lost, drained or removed ---- */

/* Two removals that are each safe may not be safe together. */
static pthread_mutex_t drive_change_mutex = PTHREAD_MUTEX_INITIALIZER;

static char *drain_path(const struct store *store, size_t drive)
{
    return mem_printf("%s/draining-drive-%zu", store->options->data, drive);
}

static void follow_removals(struct store *store)
{
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        char *path = drive_set_removal_path(store->options->data, i);
        bool was = drives_removed(store->drives, i);
        if (was && drives_works(store->drives, i)) {
            unlink(path);
        }
        /* Only a change is noted, so that a removal meanwhile stands. */
        if (was != (access(path, F_OK) == 0)) {
            drives_note_removed(store->drives, (uint16_t)i, !was);
        }
        free(path);
    }
}

void layout_load_removals(struct store *store)
{
    follow_removals(store);
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        char *path = drain_path(store, i);
        drives_note_draining(store->drives, i, access(path, F_OK) == 0);
        free(path);
    }
}

static uint8_t state_of(const struct drives *drives, size_t i)
{
    if (drives_removed(drives, i)) {
        return META_DRIVE_REMOVED;
    }
    return drives_draining(drives, i) ? META_DRIVE_DRAINING : META_DRIVE_UP;
}

/* Disks of nearly one size count as equal. A drive whose size is not known
 * counts as the largest: it takes no slots, and so it loses none either. */
static void weigh(struct drives *drives, uint32_t weights[DRIVES_MAX])
{
    uint32_t most = 1;

    drives_weights(drives, weights);
    for (size_t i = 0; i < drives_count(drives); i++) {
        most = MAX(most, weights[i]);
    }
    for (size_t i = 0; i < drives_count(drives); i++) {
        if (weights[i] == 0 || !drive_is_larger(most, weights[i])) {
            weights[i] = most;
        }
    }
}

/* A drive that has failed for @grace_ms counts as gone. */
static void look(const struct store *store, struct plan_drives *p,
                 uint64_t grace_ms)
{
    struct meta_drive drives[DRIVES_MAX];
    struct meta_registry r = {.drives = drives,
                              .drive_count = drives_count(store->drives)};
    uint32_t weights[DRIVES_MAX];

    weigh(store->drives, weights);
    for (size_t i = 0; i < r.drive_count; i++) {
        drives[i] = (struct meta_drive){.id = (uint16_t)i,
                                        .zone_id = 1,
                                        .server = 1,
                                        .weight = weights[i],
                                        .state = state_of(store->drives, i)};
    }
    meta_layout_local(store->meta, &r.epoch, &r.layout, NULL);
    plan_drives_look(p, &r, drives_peers(store->drives), grace_ms,
                     clock_mono_ms());
    buf_free(&r.layout);
}

/* Empties the slots of the drive @id, and those that may lack shards. */
static void take_out(struct map_list *maps, uint16_t id,
                     const struct object_owed *owed)
{
    uint32_t number = 0; /* of the group, across the maps */

    for (unsigned i = 0; i < maps->count; i++) {
        for (uint32_t g = 0; g < maps->maps[i].count; g++, number++) {
            uint16_t *slots = maps->maps[i].groups[g].slots;
            uint32_t lacking = number < owed->count ? owed->slots[number] : 0;
            for (unsigned n = 0; n < map_slots(&maps->maps[i]); n++) {
                if (slots[n] == id || lacking >> n & 1) {
                    slots[n] = PLACEMENT_NO_DRIVE;
                }
            }
        }
    }
}

static unsigned groups_lost_without(const struct store *store, uint16_t id,
                                    const struct object_owed *owed,
                                    struct buf *groups)
{
    struct plan_drives now = {0};
    struct map_list maps = {0};
    unsigned lost;

    look(store, &now, 0);
    layout_read_local(store, &maps);
    take_out(&maps, id, owed);
    lost = plan_drives_list_lost(&now, &maps, groups);
    plan_drives_free(&now);
    map_list_free(&maps);
    return lost;
}

static int check_exists(const struct store *store, uint16_t id, struct err *err)
{
    if (id >= drives_count(store->drives)) {
        return err_set(err, ERR_NOT_FOUND, "there is no drive %u", id);
    }
    return 0;
}

static int save_draining(struct store *store, uint16_t id, bool on,
                         struct err *err)
{
    char *path = drain_path(store, id);
    int rc = 0;

    if (on) {
        rc = fs_write(path, "", 0, 0600, err);
    } else if (unlink(path) == 0) {
        rc = fs_sync_dir(store->options->data, err);
    } else if (errno != ENOENT) {
        rc = err_errno(err, "remove %s", path);
    }
    free(path);
    if (rc == 0) {
        drives_note_draining(store->drives, id, on);
    }
    return rc;
}

static void forecast_drain(const struct store *store, uint16_t id,
                           char warning[CLUSTER_WARNING_MAX])
{
    struct map_survival before, after;
    struct plan_drives now = {0};
    struct map_list maps = {0};
    char name[sizeof "drive 65535"];
    size_t homeless;
    uint64_t lacking;

    look(store, &now, UINT64_MAX);
    layout_read_local(store, &maps);
    before = map_list_survives(&maps, now.list, now.count);
    for (size_t i = 0; i < now.count; i++) {
        if (now.list[i].id == id) {
            now.list[i].state = MAP_DRIVE_DRAINING;
        }
    }
    lacking = map_space_judge(&maps, now.list, now.count).lacking_bytes;
    homeless = map_list_play(&maps, now.list, now.count);
    after = map_list_survives(&maps, now.list, now.count);
    snprintf(name, sizeof name, "drive %u", id);
    plan_drives_warn_of_drain(name, &before, &after, homeless, warning,
                              CLUSTER_WARNING_MAX);
    plan_drives_warn_of_space(name, lacking, warning, CLUSTER_WARNING_MAX);
    plan_drives_free(&now);
    map_list_free(&maps);
}

int layout_drain_drive(struct store *store, uint16_t id, bool on,
                       char warning[CLUSTER_WARNING_MAX], struct err *err)
{
    int rc = check_exists(store, id, err);

    warning[0] = '\0';
    if (rc != 0) {
        return rc;
    }
    if (on) {
        forecast_drain(store, id, warning);
    }
    pthread_mutex_lock(&drive_change_mutex);
    if (drives_removed(store->drives, id)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "drive %u was removed: mount a new disk at its path", id);
    } else {
        rc = save_draining(store, id, on, err);
    }
    pthread_mutex_unlock(&drive_change_mutex);
    return rc;
}

static int check_drained(const struct store *store, uint16_t id,
                         struct err *err)
{
    struct shard_store_stats drive;
    struct map_list maps = {0};
    uint32_t epoch, slots;
    int rc = layout_read(store, &epoch, &maps, err);

    if (rc != 0) {
        return rc;
    }
    slots = map_list_slots_on(&maps, id);
    map_list_free(&maps);
    drives_stats(store->drives, id, &drive);
    if (drive.state == DRIVE_FAILED) {
        return err_set(err, ERR_PRECONDITION,
                       "drive %u has failed, so it may still have shards that "
                       "are needed: add --force",
                       id);
    }
    if (slots > 0 || drive.shards > 0 || !drives_draining(store->drives, id)) {
        return err_set(err, ERR_PRECONDITION,
                       "drive %u is not empty yet: wait for the drain, or add "
                       "--force to rebuild its shards from the other drives",
                       id);
    }
    return 0;
}

/* As in a cluster, the shards count and not the layout: a disk that has
 * replaced another one works long before it has them. */
static int check_loss(const struct store *store, uint16_t id,
                      const struct cluster_proof *proof, struct err *err)
{
    struct cluster_stakes stakes = {0};
    struct object_owed owed;
    unsigned lost;
    int rc;

    object_owed_look(store->objects, &owed);
    /* People stop a server to pull a dead disk, and remove its drive right
     * after the start. Only a known lack of shards may prevent that. */
    if (owed.unchecked && !drives_works(store->drives, id)) {
        owed.count = 0;
    }
    lost = groups_lost_without(store, id, &owed, &stakes.groups);
    free(owed.slots);
    put_u16(&stakes.drives, id);
    err_set(&stakes.why, 0,
            "%u placement groups are unreadable without it: bring drives back "
            "first, wait for repairs, or use --accept-loss",
            lost);
    rc = lost > 0 ? proof->is_harmless(proof->arg, &stakes, err) : 0;
    buf_free(&stakes.drives);
    buf_free(&stakes.groups);
    if (rc != 0) {
        return rc;
    }
    return cluster_check_chunks_lost(owed.chunks_lost, err);
}

static int check_removal(const struct store *store, uint16_t id,
                         enum cluster_remove how,
                         const struct cluster_proof *proof, struct err *err)
{
    struct shard_store_stats drive;

    if (how == CLUSTER_REMOVE_EMPTY) {
        return check_drained(store, id, err);
    }
    /* A mistyped number must not cost a sound drive's shards. */
    drives_stats(store->drives, id, &drive);
    if (drive.state == DRIVE_UP && drive.corrupt == 0 &&
        !drives_draining(store->drives, id)) {
        return err_set(err, ERR_PRECONDITION,
                       "drive %u is healthy: run `godwit drive drain %u` first",
                       id, id);
    }
    return how == CLUSTER_REMOVE_LOSING ? 0 : check_loss(store, id, proof, err);
}

static int save_removal(struct store *store, uint16_t id, struct err *err)
{
    char *path = drive_set_removal_path(store->options->data, id);
    int rc = fs_write(path, "", 0, 0600, err);

    free(path);
    if (rc != 0) {
        return rc;
    }
    drives_release(store->drives, id); /* or it would be taken back */
    drives_note_removed(store->drives, id, true);
    return save_draining(store, id, false, err); /* the next disk takes data */
}

int layout_remove_drive(struct store *store, uint16_t id,
                        enum cluster_remove how,
                        const struct cluster_proof *proof, struct err *err)
{
    int rc = check_exists(store, id, err);

    if (rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&drive_change_mutex);
    rc = check_removal(store, id, how, proof, err);
    if (rc == 0) {
        rc = save_removal(store, id, err);
    }
    pthread_mutex_unlock(&drive_change_mutex);
    return rc;
}

/* A lost drive keeps its slots if no drive is spare or if they cannot be
 * rebuilt, until it is removed. */
static bool can_rebuild(const struct placement_map *map,
                        const struct plan_drives *now)
{
    return map_usable_drives(&map->zones, now->list, now->count) >=
               map_slots(map) &&
           map_survives(map, now->list, now->count).groups_lost == 0;
}

/* Leaves @out empty if map @i needs no move. */
static void plan_map(const struct store *store, const struct plan_drives *now,
                     const struct map_list *maps, unsigned i,
                     struct map_plan *out)
{
    const struct placement_map *map = &maps->maps[i];
    bool rebuilds = can_rebuild(map, now);
    /* A map that has never changed is left as its release made it. */
    bool plans = map_label_was_reserved(maps) || map->epoch > 1 ||
                 now->count < drives_count(store->drives);
    struct map_drive drives[DRIVES_MAX];

    for (size_t n = 0; n < now->count; n++) {
        drives[n] = now->list[n];
        if (!rebuilds && drives[n].state == MAP_DRIVE_GONE) {
            drives[n].state = MAP_DRIVE_UP;
        }
        plans = plans || drives[n].state != MAP_DRIVE_UP ||
                drives[n].weight != drives[0].weight;
    }
    if (plans) {
        map_space_plan(maps, i, drives, now->count, out, NULL);
    }
}

size_t layout_moves_left(const struct store *store, const struct map_list *maps)
{
    struct plan_drives now = {0};
    size_t left = 0;

    look(store, &now, UINT64_MAX);
    for (unsigned i = 0; i < maps->count; i++) {
        struct map_plan plan = {0};
        plan_map(store, &now, maps, i, &plan);
        left += plan.count;
        map_plan_free(&plan);
    }
    plan_drives_free(&now);
    return left;
}

uint64_t layout_lacking_bytes(const struct store *store,
                              const struct map_list *maps)
{
    struct plan_drives now = {0};
    bool rebuilds = false;
    uint64_t bytes;

    look(store, &now, 0);
    for (unsigned i = 0; i < maps->count; i++) {
        const struct placement_map *map = &maps->maps[i];
        rebuilds |= can_rebuild(map, &now) &&
                    map_survives(map, now.list, now.count).groups_degraded > 0;
    }
    for (size_t i = 0; i < now.count && !rebuilds; i++) {
        if (now.list[i].state == MAP_DRIVE_GONE) {
            now.list[i].state = MAP_DRIVE_UP;
        }
    }
    bytes = map_space_judge(maps, now.list, now.count).lacking_bytes;
    plan_drives_free(&now);
    return bytes;
}

/* ---- the moves of one map ---- */

struct moving {
    struct store *store;
    struct layout_mover *mover;
    bool (*go_on)(void *arg, uint64_t bytes);
    void *arg;
    uint32_t epoch; /* of the layout, unless another thread has changed it */
    unsigned map;
    uint32_t first; /* the list-wide number of the map's first group */
    struct map_plan plan;
    size_t next; /* the next move of the plan */
    /* The groups with a failed move. Their later moves must wait for it, or two
     * slots of a group could end up on one drive. */
    bool *stuck;
    struct map_move *copied; /* moves that are not committed yet */
    size_t copied_count;
    size_t made;
    struct err trouble;
};

static bool is_gone(const struct plan_drives *now, uint16_t id)
{
    for (size_t i = 0; i < now->count; i++) {
        if (now->list[i].id == id) {
            return now->list[i].state == MAP_DRIVE_GONE;
        }
    }
    return true;
}

/* Returns true if the drives call for a new plan. */
static bool look_again(struct store *store, struct layout_mover *v)
{
    follow_removals(store);
    look(store, &v->drives, store->options->repair_after_ms);
    absence_keep(&v->absence, store->meta, &v->drives,
                 store->options->repair_after_ms, clock_mono_ms());
    v->done_epoch = v->drives.changed ? 0 : v->done_epoch;
    return v->drives.upset;
}

/* Returns false if the moves must stop. The shards of a drive that is gone are
 * rebuilt after the commit (object/repair/object_mend.h). */
static bool copy_batch(struct moving *m)
{
    uint64_t end_ms = clock_mono_ms() + BATCH_MS;

    m->copied_count = 0;
    while (m->next < m->plan.count && clock_mono_ms() < end_ms) {
        const struct map_move *move = &m->plan.moves[m->next++];
        struct object_copied copied;
        int rc;
        if (m->stuck[move->group]) {
            continue;
        }
        rc = is_gone(&m->mover->drives, move->from)
                 ? 0
                 : object_copy_slot(m->store->objects, m->first + move->group,
                                    move->slot, move->from, move->to, m->go_on,
                                    m->arg, &copied, &m->trouble);
        if (rc == ERR_CLOSED) {
            return false;
        }
        m->stuck[move->group] = rc != 0;
        if (rc == 0) {
            m->copied[m->copied_count++] = *move;
        }
    }
    return m->go_on(m->arg, 0);
}

static int apply_batch(void *arg, struct map_list *l,
                       const struct map_drive *drives, size_t count,
                       struct err *err)
{
    const struct moving *m = arg;
    const uint16_t last = (uint16_t)(count - 1);
    int rc = 0;

    /* The layout counts the drives by their slots and by the labels that they
     * have had, and the last drive may lose all its slots. */
    if (map_label_of(l, last)[0] == '\0') {
        map_label_set(l, &last, 1, "last", drives, count, NULL);
        map_label_set(l, &last, 1, "", drives, count, NULL);
    }
    for (size_t i = 0; i < m->copied_count && rc == 0; i++) {
        rc = map_apply(&l->maps[m->map], &m->copied[i], err);
    }
    return rc;
}

/* Returns false if the commit failed, or if the plan may be out of date. */
static bool commit_batch(struct moving *m)
{
    struct buf layout = {0};
    uint32_t epoch = 0;

    if (m->copied_count > 0) {
        if (layout_edit(m->store, apply_batch, m, false, &m->trouble) != 0) {
            return false;
        }
        m->made += m->copied_count;
        m->epoch++;
    }
    meta_layout_local(m->store->meta, &epoch, &layout, NULL);
    buf_free(&layout);
    return epoch == m->epoch;
}

/* Returns false if the other maps must not be moved now. */
static bool move_map(struct moving *m, const struct map_list *maps)
{
    bool going = true;

    plan_map(m->store, &m->mover->drives, maps, m->map, &m->plan);
    m->plan.count -= m->plan.deferred;
    if (m->plan.awaits_space) {
        m->mover->done_epoch = 0; /* deletes may free it at any time */
    }
    m->first = map_list_first(maps, m->map);
    m->stuck = mem_calloc(maps->maps[m->map].count, sizeof *m->stuck);
    m->copied = mem_calloc(m->plan.count + 1, sizeof *m->copied);
    for (m->next = 0; going && m->next < m->plan.count;) {
        going =
            copy_batch(m) && commit_batch(m) && !look_again(m->store, m->mover);
    }
    map_plan_free(&m->plan);
    free(m->stuck);
    free(m->copied);
    return going && m->made == 0;
}

bool layout_move(struct store *store, struct layout_mover *v,
                 bool (*go_on)(void *arg, uint64_t bytes), void *arg)
{
    struct moving m = {.store = store, .mover = v, .go_on = go_on, .arg = arg};
    struct map_list maps = {0};
    struct buf layout = {0};

    look_again(store, v);
    if (meta_layout_local(store->meta, &m.epoch, &layout, NULL) == 0 &&
        m.epoch != v->done_epoch &&
        map_list_decode(layout.data, layout.len, &maps, NULL) == 0) {
        v->done_epoch = m.epoch;
        while (m.map < maps.count && move_map(&m, &maps)) {
            m.map++;
        }
    }
    if (m.made > 0) {
        log_errf(LOG_INFO, "layout",
                 "%zu slots of placement groups were moved to other drives",
                 m.made);
    }
    if (m.trouble.text[0] != '\0' && go_on(arg, 0)) {
        log_errf(LOG_WARN,
                 "could not move a placement group's slot to another drive",
                 "%s", m.trouble.text);
    }
    map_list_free(&maps);
    buf_free(&layout);
    return m.made > 0;
}

void layout_mover_free(struct layout_mover *v)
{
    plan_drives_free(&v->drives);
    absence_forget(&v->absence);
}
