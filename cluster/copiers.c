#include "cluster/copiers.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "cluster/cluster_internal.h"
#include "erasure/map.h"
#include "object/object_move.h"
#include "object/object_store.h"

#define COPIERS_MAX (OBJECT_BACKGROUND_MAX / OBJECT_COPY_BYTES)

/* A move under way. */
struct copier {
    struct copiers *all;
    size_t index; /* of its move */
    pthread_t thread;
    int status; /* the thread's until it is joined, as is err */
    struct err err;
    struct list_node node; /* in all->ended */
};

struct copiers {
    struct cluster *c;
    struct object_store *objects;
    uint32_t first;
    const struct map_move *moves;
    uint8_t *states; /* enum copy_state of each move */
    size_t count, ended_count;
    size_t running, running_max;
    bool winds_down;
    atomic_bool cancelled;
    struct list_node ended; /* not joined yet; guarded by c->mutex */
};

/* Returns the next move of the group of the move @index, or @count. */
static size_t next_of_group(const struct map_move *moves, size_t count,
                            size_t index)
{
    size_t next = index + 1;

    while (next < count && moves[next].group != moves[index].group) {
        next++;
    }
    return next;
}

void copiers_line_up(const struct map_move *moves, uint8_t *states,
                     size_t count)
{
    memset(states, COPY_WAITS, count);
    for (size_t i = 0; i < count; i++) {
        size_t next = next_of_group(moves, count, i);
        if (next < count) {
            states[next] = COPY_FOLLOWS;
        }
    }
}

size_t copiers_end(const struct map_move *moves, uint8_t *states, size_t count,
                   size_t index, bool succeeded)
{
    size_t next = next_of_group(moves, count, index), ended = 1;

    CHECK(states[index] == COPY_RUNS);
    states[index] = COPY_ENDED;
    if (succeeded && next < count) {
        states[next] = COPY_WAITS;
    }
    for (; !succeeded && next < count;
         next = next_of_group(moves, count, next)) {
        states[next] = COPY_ENDED;
        ended++;
    }
    return ended;
}

size_t copiers_choose(const struct map_move *moves, const uint8_t *states,
                      size_t count)
{
    const struct map_move *running[COPIERS_MAX];
    size_t running_count = 0, best = count;
    unsigned least = COPIERS_PER_SOURCE + COPIERS_PER_TARGET;

    for (size_t i = 0; i < count; i++) {
        if (states[i] == COPY_RUNS) {
            CHECK(running_count < COPIERS_MAX);
            running[running_count++] = &moves[i];
        }
    }
    for (size_t i = 0; i < count && least > 0; i++) {
        unsigned from = 0, to = 0;
        if (states[i] != COPY_WAITS) {
            continue;
        }
        for (size_t n = 0; n < running_count; n++) {
            from += running[n]->from == moves[i].from;
            to += running[n]->to == moves[i].to;
        }
        if (from < COPIERS_PER_SOURCE && to < COPIERS_PER_TARGET &&
            from + to < least) {
            least = from + to;
            best = i;
        }
    }
    return best;
}

/* ---- the thread of a move ---- */

static bool goes_on(void *arg, uint64_t bytes)
{
    struct copiers *all = arg;

    pthread_mutex_lock(&all->c->mutex);
    all->c->progress.bytes += bytes;
    pthread_mutex_unlock(&all->c->mutex);
    return !atomic_load(&all->cancelled) && cluster_goes_on(all->c);
}

static void *copier_main(void *arg)
{
    struct copier *k = arg;
    struct copiers *all = k->all;
    const struct map_move *move = &all->moves[k->index];
    uint32_t group = all->first + move->group;
    struct object_copied copied;
    int rc;

    pthread_setname_np(pthread_self(), "copier");
    rc = object_copy_slot(all->objects, group, move->slot, move->from, move->to,
                          goes_on, all, &copied, &k->err);
    log_errf(
        rc == 0 ? LOG_DEBUG : LOG_INFO, "move",
        "placement group %u, slot %u, from drive %u to %u: %llu shards%s%s",
        group, move->slot, move->from, move->to,
        (unsigned long long)copied.shards, rc == 0 ? "" : ": ",
        rc == 0 ? "" : k->err.text);
    k->status = rc;
    pthread_mutex_lock(&all->c->mutex);
    list_push(&all->ended, &k->node);
    pthread_cond_signal(&all->c->mover_cond);
    pthread_mutex_unlock(&all->c->mutex);
    return NULL;
}

/* ---- the mover's thread ---- */

/* Returns false if no further move can begin now. */
static bool begin_one(struct copiers *all)
{
    size_t i = copiers_choose(all->moves, all->states, all->count);
    const struct map_move *move = &all->moves[i];
    struct copier *k;

    if (i == all->count || all->running == all->running_max ||
        all->winds_down) {
        return false;
    }
    k = mem_alloc(sizeof *k);
    k->all = all;
    k->index = i;
    cluster_arrival_begin(all->c, all->first + move->group, move->slot,
                          move->to);
    CHECK(pthread_create(&k->thread, NULL, copier_main, k) == 0);
    all->states[i] = COPY_RUNS;
    all->running++;
    return true;
}

/* Waits up to @ms for a move to end. Returns it, to be freed, or NULL. */
static struct copier *join_one(struct copiers *all, uint64_t ms)
{
    struct cluster *c = all->c;
    struct list_node *node;
    struct copier *k;

    pthread_mutex_lock(&c->mutex);
    if (list_empty(&all->ended)) {
        latch_cond_wait(&c->mover_cond, &c->mutex, ms);
    }
    node = list_pop(&all->ended);
    pthread_mutex_unlock(&c->mutex);
    if (node == NULL) {
        return NULL;
    }
    k = LIST_OF(node, struct copier, node);
    pthread_join(k->thread, NULL);
    all->running--;
    all->ended_count += copiers_end(all->moves, all->states, all->count,
                                    k->index, k->status == 0);
    return k;
}

struct copiers *copiers_new(struct cluster *c, const struct placement_map *map,
                            uint32_t first, const struct map_move *moves,
                            size_t count)
{
    struct object_store *objects = cluster_objects_take(c);
    size_t shard_bytes = GEOMETRY_CHUNK_MAX / map->policy.k;
    struct copiers *all;

    CHECK(count <= OBJECT_ARRIVALS_MAX);
    if (objects == NULL) {
        return NULL;
    }
    all = mem_alloc(sizeof *all);
    all->c = c;
    all->objects = objects;
    all->first = first;
    all->moves = moves;
    all->states = mem_calloc(count, sizeof *all->states);
    all->count = count;
    copiers_line_up(moves, all->states, count);
    all->running_max =
        object_background_bytes(objects) /
        (shard_bytes > OBJECT_COPY_BYTES ? shard_bytes : OBJECT_COPY_BYTES);
    all->running_max += all->running_max == 0;
    list_init(&all->ended);
    return all;
}

size_t copiers_run(struct copiers *all, uint64_t ms, struct placement_map *map,
                   struct err *err)
{
    uint64_t now_ms = clock_mono_ms(), end_ms = now_ms + ms;
    size_t before = all->ended_count;

    while (now_ms < end_ms && !copiers_are_done(all) &&
           cluster_goes_on(all->c)) {
        struct copier *k =
            begin_one(all) ? NULL : join_one(all, end_ms - now_ms);
        if (k != NULL && k->status == 0) {
            map_apply(map, &all->moves[k->index], err);
        } else if (k != NULL) {
            *err = k->err;
        }
        free(k);
        now_ms = clock_mono_ms();
    }
    return all->ended_count - before;
}

void copiers_wind_down(struct copiers *all)
{
    all->winds_down = true;
}

bool copiers_are_done(const struct copiers *all)
{
    return all->ended_count == all->count ||
           (all->winds_down && all->running == 0);
}

void copiers_free(struct copiers *all)
{
    if (all == NULL) {
        return;
    }
    atomic_store(&all->cancelled, true);
    while (all->running > 0) {
        free(join_one(all, UINT32_MAX));
    }
    cluster_arrivals_end(all->c);
    cluster_objects_give(all->c);
    free(all->states);
    free(all);
}
