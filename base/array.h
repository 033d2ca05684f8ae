/* array.h: arrays that grow at their end, without a stored capacity.
 *
 * Threads: an array belongs to its caller.
 */
#ifndef GODWIT_BASE_ARRAY_H
#define GODWIT_BASE_ARRAY_H

#include <stddef.h>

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

#endif
