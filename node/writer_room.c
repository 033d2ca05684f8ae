/* The writer's active segment: it grows, ends, and a free one follows it. */
#include "node/shard_store_private.h"

#include <string.h>

#include "base/rng.h"

void writer_retire(struct shard_store *s)
{
    struct segment *g = s->volume->active;

    s->volume->active = NULL;
    g->state = SEGMENT_RETIRED;
    g->tail = g->tail == 0 ? SEGMENT_UNIT : g->tail;
    list_push(&s->volume->retired, &g->node);
    pthread_cond_signal(&s->keeper_cond);
}

/* Begin to append to a free segment. Called and returns with the lock held. */
static int activate(struct shard_store *s, struct err *err)
{
    struct volume *v = s->volume;
    struct segment *g = volume_pop_free(v);
    int status;

    g->header = (struct segment_header){
        .sequence = v->next_sequence++,
        .salt = rng_u64(),
        .segment_bytes = s->segment_bytes,
        .drive = s->drive,
        .in_use = true,
    };
    memcpy(g->header.cluster, s->cluster, 16);
    pthread_mutex_unlock(&s->mutex);
    status = store_open_segment(s, g, &g->writer, err);
    if (status != 0) {
        err_wrap(err, status, "%s", g->name);
    }
    pthread_mutex_lock(&s->mutex);
    if (status != 0) {
        volume_push_free(v, g);
        if (store_is_fatal(status)) {
            store_fail_locked(s, err);
            status = ERR_IO;
        } else if (status == ERR_FULL) { /* no file can be opened to write */
            store_become(s, DRIVE_FULL, err->text);
        }
        return status;
    }
    g->state = SEGMENT_ACTIVE;
    g->tail = 0; /* the header goes out with the first batch */
    g->count = 0;
    g->wiped = 0;
    v->used_bytes += g->file_bytes;
    v->active = g;
    return 0;
}

/* Ask the supply thread and wait for its answer, lock held. */
static int demand(struct shard_store *s, enum supply_demand what, bool inner,
                  uint64_t end, struct err *err)
{
    s->demand = what;
    s->demand_inner = inner;
    s->demand_end = end;
    pthread_cond_signal(&s->supply_cond);
    while (s->demand != SUPPLY_NONE && s->state != DRIVE_FAILED) {
        pthread_cond_wait(&s->supplied_cond, &s->mutex);
    }
    s->demand = SUPPLY_NONE;
    if (s->state == DRIVE_FAILED) {
        return store_failed(s, err);
    }
    if (s->denied != 0) {
        *err = s->denied_err;
    }
    return s->denied;
}

/* Could the next free segment take @span bytes as it is? Lock held. */
static bool free_takes(const struct shard_store *s, uint32_t span)
{
    const struct list_node *node = s->volume->free_segments.next;

    return s->volume->free_count > 0 &&
           LIST_OF(node, struct segment, node)->file_bytes >=
               SEGMENT_UNIT + span + segment_footer_bytes(1);
}

/* Returns where the next record would begin in @g. */
static uint64_t next_offset(const struct room_need *need,
                            const struct segment *g)
{
    if (need->batch_end > 0) {
        return need->batch_end;
    }
    return g->tail == 0 ? SEGMENT_UNIT : g->tail;
}

int writer_room(struct shard_store *s, const struct room_need *need,
                struct segment **out, struct err *err)
{
    int status = 0;

    pthread_mutex_lock(&s->mutex);
    while (status == 0) {
        struct segment *g = s->volume->active;
        if (s->state == DRIVE_FAILED) {
            status = store_failed(s, err);
            break;
        }
        if (g != NULL) {
            uint64_t end = next_offset(need, g) + need->span;
            bool fits = end + segment_footer_bytes(g->count + need->entries) <=
                        g->header.segment_bytes;
            if (fits && end <= g->file_bytes) {
                *out = g;
                break;
            }
            if (need->batch_end > 0) {
                status = BATCH_FLUSH;
                break;
            }
            if (fits) {
                status = demand(s, SUPPLY_GROW, need->inner, end, err);
                if (status != ERR_FULL || !free_takes(s, need->span)) {
                    continue;
                }
                status = 0; /* without taking more of the disk */
            }
        }
        if (s->volume->free_count == 0) {
            status = demand(s, SUPPLY_SEGMENT, need->inner, 0, err);
            continue;
        }
        if (g != NULL) {
            writer_retire(s);
        }
        status = activate(s, err);
    }
    pthread_mutex_unlock(&s->mutex);
    return status;
}
