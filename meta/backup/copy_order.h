/* copy_order.h: decides which of two copies of the catalogue is newer.
 *
 * A copy is a server's catalogue, a mirror or a backup. Each partition has a
 * log of its own, so one copy can be ahead in one partition and behind in
 * another. Then neither is newer, and either one alone lacks writes.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_BACKUP_COPY_ORDER_H
#define GODWIT_META_BACKUP_COPY_ORDER_H

#include <stdint.h>

/* How far a copy of one partition reaches. The term is that of the last entry,
 * or 0 if the copy does not record it, as a backup does not. */
struct copy_reach {
    uint64_t era, term, index;
};

/* What one copy is, compared with another. Each bit stands for a copy that has
 * entries which the other lacks. */
enum copy_order {
    COPY_IS_SAME = 0,
    COPY_IS_NEWER = 1,
    COPY_IS_OLDER = 2,
    COPY_IS_NEITHER = COPY_IS_NEWER | COPY_IS_OLDER,
};

/* Compares @a with @b, which both have an item for each of the @partitions. */
enum copy_order copy_order_of(const struct copy_reach *a,
                              const struct copy_reach *b, unsigned partitions);
/* Returns the order of two copies, given the orders of two of their parts. */
enum copy_order copy_order_join(enum copy_order one, enum copy_order other);

#endif
