/* lost.h: the chunks that cannot be read now, for the alarm.
 *
 * A chunk stands here from a repair that finds it unreadable until one that
 * does not, until it is deleted, or until all are looked for anew.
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
    } chunks[LOST_MAX];
};

/* The chunk is one of them, or (!@is) none any more. */
void lost_set(struct lost *l, uint64_t hi, uint64_t lo, bool is);
/* One after the other, round and round; false when there is none. */
bool lost_next(struct lost *l, struct lost_chunk *out);

#endif
