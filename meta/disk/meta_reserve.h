/* meta_reserve.h: disk space that is reserved for the catalogue.
 *
 * A delete must first write to the Raft log, the WAL and the database. So if
 * other programs filled the disk, even deletes would fail, and no space could
 * be freed. To prevent that, each catalogue folder has a file whose only
 * purpose is to occupy space. A writer that finds the disk full shrinks this
 * file by the amount that the write needs, and retries. The file grows back
 * when the disk has space again.
 *
 * No state is kept in memory; the file's size is the remaining reserve.
 * Threads: any.
 */
#ifndef GODWIT_META_META_RESERVE_H
#define GODWIT_META_META_RESERVE_H

#include <stdbool.h>
#include <stdint.h>

struct err;

/* Releases up to @bytes of the reserve in @dir to the file system. Returns
 * false if the reserve was empty, in which case retrying a write is useless. */
bool meta_reserve_give(const char *dir, uint64_t bytes);

/* Grows the reserve in @dir to @bytes, or as far as the disk allows. Returns
 * ERR_FULL, ERR_READ_ONLY or ERR_IO if the file cannot grow that far. */
int meta_reserve_fill(const char *dir, uint64_t bytes, struct err *err);

/* Returns the size of the reserve in @dir, or 0 if there is none. */
uint64_t meta_reserve_left(const char *dir);

#endif
