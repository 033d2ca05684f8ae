/* drive_order.h: decides which folder is which of a server's drives.
 *
 * A server has a place for each of its drives. A folder that holds a drive goes
 * to that drive's place, wherever it stands among the options.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_DRIVE_ORDER_H
#define GODWIT_STORE_DRIVE_ORDER_H

#include <stddef.h>
#include <stdint.h>

#include "object/drives.h"

struct err;

#define DRIVE_ORDER_NONE 0xffff

struct drive_folder {
    const char *path;
    struct drive_peek peek;
    uint16_t last_place; /* of this path at the last start, or NONE */
};

struct drive_places {
    const uint8_t *cluster; /* the store's id; NULL if it is not known */
    size_t count;
    uint16_t ids[DRIVES_MAX]; /* NONE: the drive has no id yet */
};

/* The places that have a folder come first, and then those that have none. Both
 * keep their order. Folders for which no place is left get new ones. */
struct drive_order {
    size_t count;
    uint8_t places[DRIVES_MAX];
    uint16_t ids[DRIVES_MAX];
    uint16_t folders[DRIVES_MAX]; /* index among the options, or NONE */
};

/* Assigns @count folders, at most DRIVES_MAX, to @places. A folder without a
 * drive keeps its last place if that is free, because its disk may come back.
 * The others fill the free places in order. Returns ERR_MISMATCH for a drive of
 * another store or server, and for two folders with the same drive. */
int drive_order_decide(const struct drive_places *places,
                       const struct drive_folder *folders, size_t count,
                       struct drive_order *out, struct err *err);

#endif
