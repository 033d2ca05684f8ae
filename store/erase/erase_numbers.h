/* erase_numbers.h: names several erasures in a sentence.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_ERASE_NUMBERS_H
#define GODWIT_STORE_ERASE_NUMBERS_H

#include <stddef.h>
#include <stdint.h>

struct buf;

constexpr size_t ERASE_NUMBERS_MAX = 20; /* as many as a person reads */

/* It starts zeroed. */
struct erase_numbers {
    size_t count;
    uint64_t first[ERASE_NUMBERS_MAX];
};

void erase_numbers_add(struct erase_numbers *n, uint64_t id);
/* Appends words such as "erasure 3" or "erasures 3, 5 and 8". */
void erase_numbers_text(const struct erase_numbers *n, struct buf *out);

#endif
