/* gunzip.h: reads a gzip file as if it were not compressed.
 *
 * A reader takes about 110 KiB of memory, and writes nothing to the disk.
 *
 * Threads: any; a reader belongs to its caller.
 */
#ifndef GODWIT_EDGE_GUNZIP_H
#define GODWIT_EDGE_GUNZIP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The longest read. To go back further means to decode from the beginning. */
#define GUNZIP_WINDOW_BYTES (64U * 1024)

struct gunzip;

/* Keeps @fd, but does not close it. */
struct gunzip *gunzip_new(int fd);
void gunzip_free(struct gunzip *z);
/* Works like pread. A damaged file ends where the damage is noticed. */
ssize_t gunzip_read(struct gunzip *z, void *out, size_t len, uint64_t offset);
bool gunzip_is_damaged(const struct gunzip *z);

#endif
