/* drive_identity.h: the file that says which drive a folder is.
 *
 * The file "drive" in the folder, 64 bytes, written once. It is held open and
 * locked while the drive is in use, so that no two processes serve one folder.
 *
 *   offset  size  field
 *        0     4  magic "GWDV" (0x56445747)
 *        4     2  version, 1
 *        6     2  drive id
 *        8    16  cluster id
 *       24     8  when it was made, milliseconds since 1970; for people
 *       32    28  zero
 *       60     4  CRC32C of bytes 0..59
 *
 * The file is checked once a second, because the open files of a removed or
 * replaced folder still accept writes. Each check also covers the lengths of
 * the next 128 segments, or as many as 20 ms allow. A drive with over 1,024
 * segments checks only four. If one is gone or has become shorter, the drive is
 * opened again.
 *
 * Threads: none of its own.
 */
#ifndef GODWIT_NODE_DRIVE_IDENTITY_H
#define GODWIT_NODE_DRIVE_IDENTITY_H

#include <stdbool.h>
#include <stdint.h>

#include "node/drive.h"

#define DRIVE_IDENTITY_BYTES 64
#define DRIVE_SCRUB_NAME "scrub"
#define DRIVE_IDENTITY_NAME "drive"

struct drive_identity {
    uint16_t drive;
    uint8_t cluster[16];
    uint64_t created_ms; /* wall clock, for people */
};

void drive_identity_encode(const struct drive_identity *id,
                           uint8_t out[DRIVE_IDENTITY_BYTES]);
/* ERR_CORRUPT, ERR_VERSION. */
int drive_identity_decode(const uint8_t in[DRIVE_IDENTITY_BYTES],
                          struct drive_identity *out, struct err *err);

/* Open and lock the identity of @dir, which must be @drive of @cluster; an
 * empty folder is made that drive (*@made). Gives *@lock, closed by the caller.
 * ERR_MISMATCH: another drive's, or the folder holds other files and was never
 * a drive. ERR_CORRUPT, ERR_VERSION, ERR_LOCKED, ERR_NOT_FOUND (no folder),
 * ERR_IO, ERR_FULL. */
int drive_identity_open(const struct drive_ops *ops, const char *dir,
                        uint16_t drive, const uint8_t cluster[16],
                        struct drive_file **lock, bool *made, struct err *err);

/* Reads the identity of @dir, whichever drive that is. */
int drive_identity_read(const struct drive_ops *ops, const char *dir,
                        struct drive_identity *out, struct err *err);
/* The folder still has the identity: 0, or as drive_identity_open. */
int drive_identity_check(const struct drive_ops *ops, const char *dir,
                         uint16_t drive, const uint8_t cluster[16],
                         struct err *err);

/* Returns true if a folder with only such files is as good as empty. A new file
 * system or a torn first start leaves them. */
bool drive_name_is_harmless(const char *name);

/* Write, sync and remove a small file. 0: the folder takes writes. */
int drive_write_test(const struct drive_ops *ops, const char *dir,
                     struct err *err);

#endif
