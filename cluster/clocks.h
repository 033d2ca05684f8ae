/* clocks.h: tells whether this server's clock is the one that is wrong.
 *
 * The cluster's time cannot tell: it does not follow a jump, even if all clocks
 * make it together. So the clocks themselves are compared.
 *
 * Threads: any; neither function blocks.
 */
#ifndef GODWIT_CLUSTER_CLOCKS_H
#define GODWIT_CLUSTER_CLOCKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cluster;

/* @offsets_ms says how far @count other clocks are ahead of this one. Returns
 * true if more than half of all @servers are within @apart_ms of each other,
 * and further than that from this clock. So a majority is never outvoted.
 * If this clock @was_outvoted, more than half of the @count others suffice,
 * because a server that falls silent does not put it right. */
bool clocks_outvote(const int64_t *offsets_ms, size_t count, size_t servers,
                    int64_t apart_ms, bool was_outvoted);
/* The same for the clocks in the last heartbeats, and the skew that a signature
 * allows. @c may be NULL. */
bool cluster_clock_is_outvoted(struct cluster *c);

#endif
