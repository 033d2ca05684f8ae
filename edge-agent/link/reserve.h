/* reserve.h: disk space that a device keeps for its policy, its identity,
 * its recipients, and the records that prevent a second delivery.
 *
 * The file DATA/reserve holds nothing. It is removed when one of those files
 * meets a full disk, and then takes back what is left.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_RESERVE_H
#define GODWIT_EDGE_RESERVE_H

#include <sys/types.h>

struct buf;
struct err;

/* Grows the reserve as far as the disk and its file system allow. */
void reserve_fill(const char *data);
/* Like fs_write and fs_mkdirs, but they use the reserve on a full disk. */
int reserve_write(const char *data, const char *path, const struct buf *b,
                  mode_t mode, struct err *err);
int reserve_mkdirs(const char *data, const char *path, struct err *err);

#endif
