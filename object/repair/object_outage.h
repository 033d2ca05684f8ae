/* object_outage.h: what cannot be read while drives are failed or unreachable.
 *
 * No repair is tried for a shard whose drive is away, so the repairs cannot
 * count these chunks.
 *
 * Threads: any; no function does I/O.
 */
#ifndef GODWIT_OBJECT_REPAIR_OBJECT_OUTAGE_H
#define GODWIT_OBJECT_REPAIR_OBJECT_OUTAGE_H

#include <stddef.h>
#include <stdint.h>

struct object_store;

struct object_outage {
    uint32_t groups; /* placement groups that lack too many drives */
    /* A hash of those groups and their missing slots, or 0 if there is none. */
    uint64_t mark;
};

struct object_outage object_outage_now(struct object_store *s);
/* Returns how many chunks of @manifest lack too many drives to be read. */
uint32_t object_outage_chunks(struct object_store *s, const void *manifest,
                              size_t len);

#endif
