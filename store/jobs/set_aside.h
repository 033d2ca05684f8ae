/* set_aside.h: remembers the items of a queue that have failed, and when each
 * is to be tried again. So a pass spends its time on the other items.
 *
 * Only the pauses are in memory. The items stay in their queue, so a restart
 * merely tries each of them once more.
 *
 * Threads: a list belongs to one, or to the lock of its owner.
 */
#ifndef GODWIT_STORE_SET_ASIDE_H
#define GODWIT_STORE_SET_ASIDE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Further items get no pause, and are tried in every pass. */
#define SET_ASIDE_MAX ((size_t)1 << 19)

/* Set the first two fields, and zero the others. */
struct set_aside {
    uint64_t first_ms, most_ms; /* the pause doubles between these */

    struct aside_item *items;
    size_t size, count;
    uint64_t rebuilt_ms;
};

/* In these, @id is a hash of the item's name, and @now_ms is job_clock_ms. */
void set_aside_add(struct set_aside *s, uint64_t id, uint64_t now_ms);
/* Returns true if the item has failed, and its pause is not over. */
bool set_aside_rests(const struct set_aside *s, uint64_t id, uint64_t now_ms);

void set_aside_free(struct set_aside *s);

#endif
