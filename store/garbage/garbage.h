/* garbage.h: deletes the chunks that the catalogue has recorded as garbage.
 *
 * A run is deleted from the drives first, and forgotten by the catalogue after
 * that. A crash in between leaves a row whose shards are gone, and deleting
 * them again is no error.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_GARBAGE_H
#define GODWIT_STORE_GARBAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "store/garbage/pin_poll.h"

struct err;
struct job;
struct store;

/* What garbage collection remembers between its rounds. */
struct garbage {
    struct store *store;
    struct job *job;
    struct pin_poll poll;
    bool has_pinned; /* the last round left garbage for reads */
};

/* Sets @g up, and registers the metric of collected garbage. */
void garbage_init(struct garbage *g, struct store *store, struct job *job);
void garbage_close(struct garbage *g);

/* Like store_may_delete, but also false while the job "orphans" knows that the
 * counts of references are wrong. */
bool garbage_may_go(struct store *store, struct err *why);
/* Returns true if the space of pinned garbage is needed, so that the next round
 * must not wait for its time. */
bool garbage_is_urgent(const struct garbage *g);
/* Collects the garbage that is older than --gc-delay. Unless a drive is short
 * of space, two kinds stay: a run that a read has pinned, and for
 * BUNDLE_KEEP_MS a shared chunk that was rewritten without an index, because
 * backups of the catalogue still name it. */
void garbage_collect_due(struct garbage *g);
/* Collects the garbage of @partition up to the mark @last (meta_garbage_last),
 * whatever its age and its pins. Returns ERR_CLOSED if the job is stopped, and
 * ERR_PRECONDITION while deletion is paused (garbage_may_go). */
int garbage_collect_upto(struct store *store, struct job *job,
                         unsigned partition, uint64_t last, struct err *err);

#endif
