/* file_volume.h: tells one file system from another, also after a new mount.
 *
 * Only some file systems derive the f_fsid of statfs(2) from their UUID. FAT,
 * exFAT, XFS and F2FS give the number of their device, which all cards in one
 * slot share, and FUSE gives nothing. For those, the UUID or serial number
 * comes from the kernel, from the boot sector or from udev, whichever answers
 * first. All three give the same bytes. If none does, f_fsid has to serve.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_FILE_VOLUME_H
#define GODWIT_EDGE_FILE_VOLUME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FILE_SERIAL_MAX 16

struct file_volume {
    uint32_t id;       /* a CRC32C of the type and the UUID or serial number */
    uint32_t fsid_id;  /* the same of f_fsid, as release 0.7.0 recorded it */
    bool keeps_inodes; /* a file has the same inode number after each mount */
};

/* Identifies the file system of the folder @fd. Both checksums continue @seed.
 * Returns false if it does not answer. */
bool file_volume_identify(int fd, uint32_t seed, struct file_volume *out);

/* Finds the UUID in the text of udev's record of a block device. Returns its
 * length, or 0. */
size_t file_volume_parse_udev(const char *text, uint8_t out[FILE_SERIAL_MAX]);

#endif
