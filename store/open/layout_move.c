#include "store/open/layout_move.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "erasure/map_label.h"
#include "erasure/map_plan.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "object/object_move.h"
#include "store/open/layout.h"
#include "store/store.h"

/* Moves are committed at least this often, so a restart repeats little. */
#define BATCH_MS 3000

/* Leaves @out empty if map @i needs no move. */
static void plan_map(const struct store *store, const struct map_list *maps,
                     unsigned i, struct map_plan *out)
{
    struct map_drive drives[DRIVES_MAX];

    if (map_label_was_reserved(maps)) {
        size_t count = layout_own_drives(store, maps, drives);
        map_plan(&maps->maps[i], drives, count, out, NULL);
    }
}

size_t layout_moves_left(const struct store *store, const struct map_list *maps)
{
    size_t left = 0;

    for (unsigned i = 0; i < maps->count; i++) {
        struct map_plan plan = {0};
        plan_map(store, maps, i, &plan);
        left += plan.count;
        map_plan_free(&plan);
    }
    return left;
}

/* ---- the moves of one map ---- */

struct moving {
    struct store *store;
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

/* Returns false if the moves must stop. */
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
        rc = object_copy_slot(m->store->objects, m->first + move->group,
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
    int rc = 0;

    (void)drives;
    (void)count;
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

    plan_map(m->store, maps, m->map, &m->plan);
    m->first = map_list_first(maps, m->map);
    m->stuck = mem_calloc(maps->maps[m->map].count, sizeof *m->stuck);
    m->copied = mem_calloc(m->plan.count + 1, sizeof *m->copied);
    for (m->next = 0; going && m->next < m->plan.count;) {
        going = copy_batch(m) && commit_batch(m);
    }
    map_plan_free(&m->plan);
    free(m->stuck);
    free(m->copied);
    return going && m->made == 0;
}

bool layout_move(struct store *store, uint32_t *done_epoch,
                 bool (*go_on)(void *arg, uint64_t bytes), void *arg)
{
    struct moving m = {.store = store, .go_on = go_on, .arg = arg};
    struct map_list maps = {0};
    struct buf layout = {0};

    if (meta_layout_local(store->meta, &m.epoch, &layout, NULL) == 0 &&
        m.epoch != *done_epoch &&
        map_list_decode(layout.data, layout.len, &maps, NULL) == 0) {
        *done_epoch = m.epoch;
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
