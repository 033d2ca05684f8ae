/* pending.h: for which zones bytes are still leaving (erasure/map_hold.h).
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_CLUSTER_PENDING_H
#define GODWIT_CLUSTER_PENDING_H

#include <stdbool.h>
#include <stdint.h>

struct map_list;
struct meta;

/* Returns the argument @pending of map_hold. If the catalogue does not answer,
 * all maps with zones count. With @local, it reads this server's copy. */
uint32_t pending_maps(struct meta *m, bool local, const struct map_list *maps);

#endif
