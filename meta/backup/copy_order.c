#include "meta/backup/copy_order.h"

static enum copy_order order_of_numbers(uint64_t a, uint64_t b)
{
    if (a == b) {
        return COPY_IS_SAME;
    }
    return a > b ? COPY_IS_NEWER : COPY_IS_OLDER;
}

/* Within one era, this is Raft's rule for the log that is more up to date. */
static enum copy_order order_of_partition(struct copy_reach a,
                                          struct copy_reach b)
{
    if (a.era != b.era) {
        return order_of_numbers(a.era, b.era);
    }
    if (a.term != b.term && a.term != 0 && b.term != 0) {
        return order_of_numbers(a.term, b.term);
    }
    return order_of_numbers(a.index, b.index);
}

enum copy_order copy_order_of(const struct copy_reach *a,
                              const struct copy_reach *b, unsigned partitions)
{
    enum copy_order order = COPY_IS_SAME;

    for (unsigned i = 0; i < partitions; i++) {
        order = copy_order_join(order, order_of_partition(a[i], b[i]));
    }
    return order;
}

enum copy_order copy_order_join(enum copy_order one, enum copy_order other)
{
    return (enum copy_order)(one | other);
}
