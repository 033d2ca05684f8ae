/* array.h: arrays that grow at their end, without a stored capacity, and
 * the search in a sorted one.
 *
 * Threads: an array belongs to its caller.
 */
#ifndef GODWIT_BASE_ARRAY_H
#define GODWIT_BASE_ARRAY_H

#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"

/* Returns @array with room for one more than its @count items of @size bytes.
 * The array starts as NULL, and may grow only through this function, which
 * doubles it whenever @count is a power of two. Free it with free(). */
static inline void *array_grow(void *array, size_t count, size_t size)
{
    return (count & (count - 1)) == 0
               ? mem_realloc(array, (count > 0 ? 2 * count : 1) * size)
               : array;
}

/* Returns the first index whose key is at least @key, or else @count. Each item
 * begins with its key, a uint64_t, and @array is sorted by it. */
static inline size_t array_lower_bound(const void *array, size_t count,
                                       size_t size, uint64_t key)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const void *item = (const char *)array + middle * size;

        if (*(const uint64_t *)item < key) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

#endif
