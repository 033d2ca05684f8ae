/* place_group.h: placement groups for tests that need no placement map. */
#ifndef GODWIT_TESTS_PLACE_GROUP_H
#define GODWIT_TESTS_PLACE_GROUP_H

#include "erasure/hash.h"
#include "erasure/placement.h"

/* Fills the slots of @g with the drives below @drives, in an order that depends
 * only on its id. If they are too few, the order repeats. */
static inline void place_group(struct placement_group *g, unsigned drives)
{
    for (unsigned d = 0; d < drives; d++) {
        unsigned slot = 0;
        for (unsigned other = 0; other < drives; other++) {
            slot += hash_pair(g->id, other) > hash_pair(g->id, d);
        }
        for (; slot < (unsigned)g->policy.k + g->policy.m; slot += drives) {
            g->slots[slot] = (uint16_t)d;
        }
    }
}

#endif
