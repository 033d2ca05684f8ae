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

#include <stdint.h>

struct err;
struct job;
struct store;

/* Registers the metric of collected garbage. */
void garbage_begin(void);

/* Collects the garbage that is older than --gc-delay. A shared chunk that was
 * rewritten without an index stays for BUNDLE_KEEP_MS, because backups of the
 * catalogue still name it, unless a drive is short of space. */
void garbage_collect_due(struct store *store, struct job *job);
/* Collects the garbage of @partition up to the mark @last (meta_garbage_last),
 * whatever its age. Returns ERR_CLOSED if the job is stopped, and
 * ERR_PRECONDITION while deletion is paused (store_may_delete). */
int garbage_collect_upto(struct store *store, struct job *job,
                         unsigned partition, uint64_t last, struct err *err);

#endif
