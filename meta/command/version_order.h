/* version_order.h: what the number of a version says about its arrival.
 *
 * Each command has a range of numbers, and those of a later command are higher.
 * A command makes at most META_DELETE_MAX versions. The rest of its range is
 * for replicas that arrive after a newer version of their key, at any later
 * time.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_VERSION_ORDER_H
#define GODWIT_META_VERSION_ORDER_H

#include "meta/command/command.h"
#include "meta/command/partition.h"

#define NUMBERS_PER_COMMAND 1024

/* Returns true if a version is known to have been in its partition before the
 * number @place was given. @body is 0 for a delete marker, whose time of
 * arrival is not known if it came late. */
static inline bool version_came_before(uint64_t number, uint64_t body,
                                       uint64_t place)
{
    if (number % NUMBERS_PER_COMMAND < META_DELETE_MAX) {
        return number < place;
    }
    /* A body has the id of the command that made it. */
    return body != 0 && partition_unmark(body) * NUMBERS_PER_COMMAND < place;
}

#endif
