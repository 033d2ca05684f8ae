/* erase_pace.h: when the traces of a finished erasure are removed.
 *
 * An erasure takes its versions out of the catalogue at once. Removing their
 * traces costs as much for one erasure as for a thousand, and that cost grows
 * with the store: the mirror and the followed copy are written anew, and the
 * purge goes through all shards and shared chunks. So in a large store, all
 * erasures that finish within one period share that work, which starts when the
 * period ends. With 4+2, a new mirror takes 2.5 times the catalogue, so the
 * default of --erase-interval makes less than three times a day. It leaves
 * three hours of the day for the work.
 *
 * Periods are counted from 1970 in the cluster's time, and all else follows
 * from the catalogue. So servers agree, and no restart or election moves a
 * start.
 *
 * With a rest after each removal instead, every server would have to record its
 * end. A fixed time of day would leave no time for the work if a receipt is to
 * come within a day.
 *
 * Threads: any that may wait for the catalogue. Only erase_pace_hurry needs a
 * leader.
 */
#ifndef GODWIT_STORE_ERASE_PACE_H
#define GODWIT_STORE_ERASE_PACE_H

#include <stdint.h>

struct err;
struct store;

/* A catalogue up to this size is rewritten in about a second. */
#define ERASE_PACE_SMALL_BYTES ((uint64_t)64 << 20)

struct erase_pace {
    uint64_t period_ms; /* 0: nothing waits */
    uint64_t now_ms;
    /* The last finished erasure that does not wait, and its index in the log of
     * the first partition. No earlier one waits. Both are 0 if there is none.
     */
    uint64_t id, entry;
    uint64_t last_entry; /* of all finished erasures */
};

/* Returns the time until which an erasure that finished at @done_ms waits, or 0
 * if it does not wait. It is pure. */
uint64_t erase_pace_start_ms(const struct erase_pace *p, uint64_t done_ms);

/* Reads this server's copy of the catalogue. */
int erase_pace_read(struct store *store, struct erase_pace *out,
                    struct err *err);

/* Ends the wait of all erasures that have finished in this server's copy. */
int erase_pace_hurry(struct store *store, struct err *err);

#endif
