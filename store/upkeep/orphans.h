/* orphans.h: searches this server's drives for shards that the catalogue does
 * not know (object/object_gc.h). The witness decides whether they are deleted.
 *
 * Threads: the thread of @job.
 */
#ifndef GODWIT_STORE_ORPHANS_H
#define GODWIT_STORE_ORPHANS_H

#include <stdint.h>

struct job;
struct store;

/* Returns how many shards were deleted. */
uint64_t orphans_collect(struct store *store, struct job *job);

#endif
