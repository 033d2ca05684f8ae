/* version_order.h: finds out when a version was stored, from its number, and
 * keeps the times of versions in that order.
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

static inline bool version_is_late(uint64_t number)
{
    return number % NUMBERS_PER_COMMAND >= META_DELETE_MAX;
}

/* Returns true if the version @number was certainly stored before its
 * partition's log reached the position @place. @body is the id of the version's
 * data, or 0 for a delete marker.
 *
 * The function returns false for a replicated delete marker that arrived after
 * a newer version of its key, because the marker's time of arrival is
 * unknown. */
static inline bool version_came_before(uint64_t number, uint64_t body,
                                       uint64_t place)
{
    if (!version_is_late(number)) {
        return number < place;
    }
    /* The version was replicated after a newer version of its key, so its
     * number does not show when it arrived. Use @body instead, which is the id
     * of the command that stored the version. */
    return body != 0 && partition_unmark(body) * NUMBERS_PER_COMMAND < place;
}

/* Returns false if the version @number has no data, or has brought its own. */
static inline bool version_may_be_copy(uint64_t number, uint64_t body)
{
    return body != 0 && partition_unmark(body) != number / NUMBERS_PER_COMMAND;
}

/* A version has the time at which its request began, but the upload that ends
 * last becomes current. A replica orders versions by their times, and a bucket
 * may get one on any later day. So with the option "monotonic", a version that
 * would not be dated after its predecessor gets the next millisecond.
 * This adds that option if @command can create a version. Only the actor may be
 * added afterwards. */
void version_order_add_option(struct buf *command);

#endif
