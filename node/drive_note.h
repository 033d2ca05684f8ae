/* drive_note.h: a small record that a drive keeps for the layers above it.
 *
 * The file "history" in the drive's folder has two slots, which are written in
 * place, so that a full disk can still take a new note. A slot is rewritten
 * without a sync as often as the note changes. After a sync the other slot
 * takes its turn, so a power cut always leaves one whole.
 *
 * The slots are at 0 and at 65536. Of the valid ones, that with the higher
 * sequence counts.
 *
 *   offset  size  field
 *        0     4  magic "GWNH" (0x484e5747)
 *        4     4  version, 1
 *        8     8  sequence
 *       16     4  n
 *       20     n  the note
 *     20+n     4  CRC32C of all bytes before
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_NODE_DRIVE_NOTE_H
#define GODWIT_NODE_DRIVE_NOTE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/drive.h"

struct buf;

#define DRIVE_NOTE_NAME "history"
/* The second slot begins here. Slots are only as long as their note. */
#define DRIVE_NOTE_SLOT ((size_t)64 << 10)
#define DRIVE_NOTE_MAX (DRIVE_NOTE_SLOT - 24)

/* Where the next note goes. */
struct drive_note {
    uint64_t sequence;
    unsigned slot;
    bool named; /* the file's name is durable */
};

/* Appends the newest whole note in @dir to @out, and prepares @note for the
 * next write. Appends nothing if there is none. */
int drive_note_read(const struct drive_ops *ops, const char *dir,
                    struct drive_note *note, struct buf *out, struct err *err);
/* Writes @bytes as the newest note. It is durable only with @sync. */
int drive_note_write(const struct drive_ops *ops, const char *dir,
                     struct drive_note *note, const struct buf *bytes,
                     bool sync, struct err *err);

#endif
