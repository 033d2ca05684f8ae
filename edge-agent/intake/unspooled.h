/* unspooled.h: the part of the backlog that is still with the sources.
 *
 * Threads: any; the structs start zeroed, and belong to their caller.
 */
#ifndef GODWIT_EDGE_UNSPOOLED_H
#define GODWIT_EDGE_UNSPOOLED_H

#include <stdbool.h>
#include <stdint.h>

struct unspooled {
    uint64_t objects, bytes;
    uint64_t oldest_ms; /* by the device's clock; 0 if unknown */
};

static inline void unspooled_add(struct unspooled *sum, struct unspooled more)
{
    sum->objects += more.objects;
    sum->bytes += more.bytes;
    if (more.oldest_ms != 0 &&
        (sum->oldest_ms == 0 || more.oldest_ms < sum->oldest_ms)) {
        sum->oldest_ms = more.oldest_ms;
    }
}

/* What the sources still owe to the latest flush. */
struct unspooled_debt {
    bool coming;       /* some of it is on its way */
    bool blocked;      /* some needs room in the spool, or the link */
    const char *stuck; /* why some will not come, or NULL; a constant */
};

#endif
