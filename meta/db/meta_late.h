/* meta_late.h: pages of a database that its file does not have yet.
 *
 * SQLite restarts its WAL only after copying all of it into the database file
 * and syncing both, which would block the apply thread for 30 to 240 ms.
 * Letting the WAL grow until nobody writes does not work on a busy store, and
 * two alternating WAL files would both have to be replayed at a start. So a
 * checkpoint is finished in memory, and written to disk later:
 *
 *     writer   meta_vfs_end_checkpoint: the pages that the database's file
 *              misses come here; from now on the WAL is written to memory
 *              (meta_wal.h), and its file stays as it is
 *     keeper   meta_vfs_land: the WAL's file is synced, the pages are written
 *              and synced, then the WAL that has begun since is written
 *
 * INVARIANT (late): while a page stands here alone, the WAL's file has it, or
 * the log has what made it: a start finds all that meta_vfs_land had synced.
 *
 * Threads: any, but who calls these functions has the lock of the struct
 * meta_wal that this is a part of.
 */
#ifndef GODWIT_META_META_LATE_H
#define GODWIT_META_META_LATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct late_page {
    uint64_t at; /* in the file */
    uint8_t *bytes;
};

struct meta_late {
    struct late_page *pages; /* by place */
    size_t count, room, page_bytes;
    uint64_t size; /* that the file is to have; 0: as it is */
};

/* Keep a copy of @page. */
void late_put(struct meta_late *l, const void *page, size_t n, uint64_t at);
/* Read @n bytes at @at, which are of one page; false: it is not here. */
bool late_get(const struct meta_late *l, void *out, size_t n, uint64_t at);
/* Of the file, which has @size bytes without what is here. */
uint64_t late_size(const struct meta_late *l, uint64_t size);
void late_drop(struct meta_late *l);

#endif
