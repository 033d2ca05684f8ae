/* lost.h: the chunks that cannot be read now, for the alarm.
 *
 * A chunk stands here from a repair that finds it unreadable until one that
 * does not, until it is deleted, or until all are looked for anew.
 *
 * A chunk is *unsolved* if its shards disagree, and no set of them matches its
 * checksum. A look at the drives cannot see that. So it stays until a
 * comparison of its shards succeeds, or until it is deleted.
 *
 * Threads: the caller's lock.
 */
#ifndef GODWIT_OBJECT_LOST_H
#define GODWIT_OBJECT_LOST_H

#include <stdbool.h>
#include <stdint.h>

#define LOST_MAX 20000 /* more are not counted */

struct lost {
    unsigned count;
    unsigned next; /* to be looked at */
    struct lost_chunk {
        uint64_t hi, lo;
        bool is_unsolved;
    } chunks[LOST_MAX];
};

/* The chunk is one of them, or (!@is) none any more. */
void lost_set(struct lost *l, uint64_t hi, uint64_t lo, bool is);
/* Adds the chunk if necessary, and marks it as unsolved. */
void lost_set_unsolved(struct lost *l, uint64_t hi, uint64_t lo);
bool lost_is_unsolved(const struct lost *l, uint64_t hi, uint64_t lo);
/* Takes out all chunks but the unsolved ones. */
void lost_keep_unsolved(struct lost *l);
/* Orders two struct lost_chunk by their ids, for qsort and bsearch. */
int lost_chunk_order(const void *a, const void *b);
/* One after the other, round and round; false when there is none. */
bool lost_next(struct lost *l, struct lost_chunk *out);

#endif
