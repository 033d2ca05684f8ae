/* shard_inside.h: reaches into a drive's store and index. */
#ifndef GODWIT_TESTS_LIB_SHARD_INSIDE_H
#define GODWIT_TESTS_LIB_SHARD_INSIDE_H

#include "node/shard_index.h"
#include "node/shard_store_private.h"

/* Compacts the drive's segments now, and waits until that is done. It reclaims
 * as much space as background compaction would on an idle drive. */
static inline void shard_store_compact_now(struct shard_store *s)
{
    pthread_mutex_lock(&s->mutex);
    s->compact_asked = true;
    pthread_cond_broadcast(&s->keeper_cond);
    while (s->compact_asked && s->state != DRIVE_FAILED && !s->keeper_stop) {
        pthread_cond_wait(&s->quiet_cond, &s->mutex);
    }
    pthread_mutex_unlock(&s->mutex);
}

static inline bool shard_index_count_one(void *count, struct index_entry *e)
{
    (void)e;
    ++*(size_t *)count;
    return true;
}

static inline size_t shard_index_count(struct shard_index *x)
{
    size_t count = 0;

    shard_index_walk(x, NULL, shard_index_count_one, &count);
    return count;
}

#endif
