/* hedge.h: when a read may ask other drives because its own is slow.
 *
 * Such a hedge reads k shards instead of one. It pays if one drive is slow. If
 * all drives, the network or the processors are busy, it only adds to their
 * load, and makes the next read slow too. So few reads hedge at a time, and
 * each hedge that the slow drive overtakes doubles the delay before the next.
 * The delay halves again every HEDGE_STEP_MS, and with each hedge that paid.
 *
 * Threads: any.
 */
#ifndef GODWIT_OBJECT_HEDGE_H
#define GODWIT_OBJECT_HEDGE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define HEDGES_MAX 4 /* at a time: each holds the memory for k shards */
#define HEDGE_STEP_MS 2000
/* With the default of 50 ms, the longest delay is 0.8 s. */
#define HEDGE_DOUBLINGS_MAX 4

/* The hedges of one store. It starts zeroed. */
struct hedges {
    atomic_uint running;
    atomic_ullong normal_ms; /* from then on the delay is the configured one */
};

/* Returns how long a read waits before it hedges: @delay_ms, or a multiple of
 * it that is cut at @max_ms. */
uint64_t hedge_delay_ms(const struct hedges *h, uint64_t delay_ms,
                        uint64_t max_ms, uint64_t now_ms);
/* Returns false if too many hedges are running. Otherwise call hedge_end. */
bool hedge_begin(struct hedges *h);
/* @paid says whether the other shards came before the slow ones. */
void hedge_end(struct hedges *h, bool paid, uint64_t now_ms);

#endif
