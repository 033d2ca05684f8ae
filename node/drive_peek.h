/* drive_peek.h: looks into a drive's folder without opening or changing it.
 *
 * Threads: any.
 */
#ifndef GODWIT_NODE_DRIVE_PEEK_H
#define GODWIT_NODE_DRIVE_PEEK_H

#include <stdbool.h>
#include <stdint.h>

#include "node/drive.h"

struct buf;

/* A folder that cannot be read is neither empty nor a drive. */
struct drive_peek {
    bool is_empty; /* or missing, so that a start would make it a new drive */
    bool is_drive;
    bool is_late; /* its disk hangs, so nothing else is known */
    bool used;    /* it is a drive, and may have segments or a note */
    uint16_t id;
    uint8_t cluster[16];
};

/* Unless @note is NULL, it gets the drive's note (drive_note.h). */
void drive_peek(const struct drive_ops *ops, const char *dir,
                struct drive_peek *out, struct buf *note);

#endif
