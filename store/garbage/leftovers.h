/* leftovers.h: the shards that a drain cannot move.
 *
 * A shard is a *leftover* if it is damaged, or if it is a stray that may hold
 * erased bytes. A leftover of live data goes once its own drive has a rebuilt
 * copy. No other leftover may keep a drain waiting. If the catalogue has
 * recorded the deletion of its run, this module deletes it. If the catalogue
 * does not know the run, the job "orphans" does.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_LEFTOVERS_H
#define GODWIT_STORE_LEFTOVERS_H

#include <stdbool.h>
#include <stddef.h>

struct job;
struct pin_poll;
struct store;

/* Returns true if this server's @i-th drive has leftovers and nothing else. */
bool leftovers_fill_drive(struct store *store, size_t i);

/* Deletes the leftovers on that drive that are strays, if the catalogue lists
 * their runs as garbage, and no read has pinned them. After an error, the next
 * call finds the rest. */
void leftovers_delete_garbage(struct store *store, struct job *job, size_t i,
                              struct pin_poll *poll);

#endif
