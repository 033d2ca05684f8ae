/* wal_copied.h: records how much of its WAL a database file already has.
 *
 * When SQLite opens a WAL, it silently drops a damaged frame and all that
 * follow. If a checkpoint had copied those frames, the frames before the damage
 * then lay old pages over a newer database. Every page has a good checksum, but
 * the rows are wrong. So each checkpoint records its extent in a small file
 * beside the database (-checkpoint), and the WAL is compared with that record
 * before SQLite sees it.
 *
 * That file is synced before and after each checkpoint. It has the 8 bytes of
 * the WAL's salt, u32 frames that were copied, u32 1 if the database has all of
 * their pages, and u32 CRC32C. If a start finds one of those frames damaged, it
 * discards the WAL or, if the database lacks some of their pages, counts the
 * database as damaged.
 *
 * Threads: one at a time for a database.
 */
#ifndef GODWIT_META_WAL_COPIED_H
#define GODWIT_META_WAL_COPIED_H

#include <stdbool.h>
#include <stdint.h>

#define WAL_COPIED_SUFFIX "-checkpoint"
#define WAL_SALT 8

struct wal_copied {
    uint8_t salt[WAL_SALT]; /* identifies the WAL; it changes at each restart */
    uint32_t frames;        /* the database has no page of a later frame */
    bool whole;             /* it has all that these frames changed */
};

/* Records @c durably for the database at @path. If that fails, there is no
 * record, and the checkpoint may go on without one. */
void wal_copied_write(const char *path, const struct wal_copied *c);

/* Call this before the database at @path is opened. If the WAL is damaged among
 * the frames that were copied, and the database is whole without it, the WAL is
 * removed. If the database is not whole, the damage is noted (db_damage.h) and
 * the result is false. */
bool wal_copied_check(const char *path);

#endif
