/* version_order.h: finds out when a version was stored, from its number.
 *
 * Each command owns a range of version numbers, and a later command owns a
 * higher range. The versions that the command creates use at most the first
 * META_DELETE_MAX numbers. The rest of the range is reserved for *late
 * replicas*. A late replica is a version that arrives from another store after
 * a newer version of its key, and must sort before that newer version. The late
 * replica gets a reserved number from an earlier command's range, so its number
 * does not tell when it was stored.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_VERSION_ORDER_H
#define GODWIT_META_VERSION_ORDER_H

#include "meta/command/command.h"
#include "meta/command/partition.h"

#define NUMBERS_PER_COMMAND 1024

/* Returns true if the version @number is known to have been stored in its
 * partition before the log position @place. @body is the id of the version's
 * data, or 0 for a delete marker. If a delete marker was replicated late, its
 * time of arrival is unknown, and so the function returns false. */
static inline bool version_came_before(uint64_t number, uint64_t body,
                                       uint64_t place)
{
    if (number % NUMBERS_PER_COMMAND < META_DELETE_MAX) {
        return number < place;
    }
    /* The version was replicated late, so its number does not tell when it
     * arrived. But @body does tell that, because @body is the id of the command
     * that stored the version. */
    return body != 0 && partition_unmark(body) * NUMBERS_PER_COMMAND < place;
}

#endif
