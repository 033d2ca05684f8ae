/* meta_wal.h: what the connections to one database share of its WAL.
 *
 * The index of the WAL is in memory. SQLite would keep it in a file beside the
 * database (-shm), for other processes; there are none (the folder is locked),
 * and on a disk that is full or read-only that file could not be made.
 * INVARIANT: no connection resets the WAL while another runs a checkpoint, so
 * any connection may run one at any time (meets_reset in meta_wal.c).
 *
 * Writes to the WAL that the disk refuses, because it is full or read-only, are
 * held in memory and read from there. So the apply thread goes on with all that
 * stands in the Raft log already, and every read is answered as if the disk had
 * taken it. Nothing depends on what is held: it is lost with the process, and
 * the next start applies the log again. INVARIANT: a sync of the WAL fails as
 * long as anything is held, so there is no checkpoint of it and no snapshot of
 * the log that counts on it. Each sync tries to write it first.
 *
 * While a checkpoint that ended in memory is brought to the disk, what is
 * written is held, too (meta_late.h).
 *
 * SQLite writes a transaction frame by frame. They are gathered and written at
 * once, before any other connection may read them.
 *
 * If the database has checksums (page_sum.h), each page gets its checksum when
 * it is written to the WAL, and is verified when it is read from there.
 *
 * Threads: any; a struct meta_wal has its own lock.
 */
#ifndef GODWIT_META_META_WAL_H
#define GODWIT_META_META_WAL_H

#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/db/meta_late.h"
#include "meta/db/wal_copied.h"

#define META_WAL_PIECE ((size_t)64 << 10) /* bytes held at a time */
#define META_WAL_HEADER 32                /* bytes before the first frame */
#define META_WAL_FRAME_HEADER 24          /* bytes of a frame before its page */

struct meta_wal {
    struct meta_wal *next; /* with refs, under a lock of all */
    char *path;            /* of the database */
    unsigned refs;
    /* The first connection sets both, under the mutex. */
    bool examined, has_sums;
    atomic_uint checkpoints;  /* that have begun */
    struct wal_copied copied; /* by the last of them; the checkpointer's */
    uint32_t owed; /* frame up to which a page that was left out may be */
    pthread_mutex_t mutex; /* guards what follows */
    void **regions;        /* of the index */
    int region_count;
    unsigned readers[SQLITE_SHM_NLOCK]; /* who share each lock */
    bool taken[SQLITE_SHM_NLOCK];       /* somebody has it alone */
    bool rewritten;   /* what an earlier process left: meta_wal_file.c */
    uint8_t **pieces; /* held, by place; NULL: the disk has it */
    size_t piece_count;
    uint64_t end;          /* of what was held */
    atomic_size_t holding; /* pieces that are not NULL */
    /* With frames that are not yet written. Who has the write lock's. */
    struct wal_file *gathers;
    /* A checkpoint that ended in memory (meta_late.h). */
    pthread_mutex_t landing; /* one ends or lands it at a time; comes first */
    atomic_bool late;        /* since then, until the disk has all */
    atomic_bool stuck;       /* ... for which it has no room */
    struct meta_late pages;
    int fd;       /* of the database, for the keeper; -1: not open */
    int scrub_fd; /* the same for the scrubber, past the page cache */
};

/* That of the database at @path, of @len characters. Release it once. */
struct meta_wal *meta_wal_get(const char *path, size_t len);
void meta_wal_release(struct meta_wal *w);

/* Bytes in memory for which the disk of the database at @path has no room, in
 * whole pieces. */
uint64_t meta_wal_held(const char *path);

/* ---- the index: as the methods of sqlite3_io_methods ---- */

/* The locks that one connection has, a bit each. */
struct meta_wal_locks {
    unsigned shared, alone;
};

int meta_wal_map(struct meta_wal *w, int region, int bytes, bool extend,
                 void volatile **out);
int meta_wal_lock(struct meta_wal *w, struct meta_wal_locks *own, int at, int n,
                  int flags);
void meta_wal_barrier(struct meta_wal *w, const struct meta_wal_locks *own);

/* ---- what the index says; frames are numbered from 1 ---- */

/* Returns the number of the page that @frame holds. */
uint32_t meta_wal_page_of(struct meta_wal *w, uint32_t frame);
/* Returns true if the database file does not yet have the newest version of
 * page @number, because that is in the WAL or in memory. */
bool meta_wal_supersedes(struct meta_wal *w, uint32_t number);
/* For a checkpoint that has begun: sets @w->copied, and returns the last frame
 * of each page that the checkpoint is to copy. The caller frees the result. */
uint32_t *meta_wal_plan(struct meta_wal *w, size_t *count);
/* At its end: sets @w->copied.whole. */
void meta_wal_planned(struct meta_wal *w, bool wrote_all);

/* ---- the file (meta_wal_file.c) ---- */

/* Open the WAL @name as @f, which has meta_wal_file_bytes() bytes. As xOpen of
 * @real, with which the disk is reached. */
int meta_wal_open_file(sqlite3_vfs *real, const char *name, sqlite3_file *f,
                       int flags, int *out_flags);
size_t meta_wal_file_bytes(const sqlite3_vfs *real);
/* The end of a checkpoint comes to the disk: first the frames that it was made
 * of, then, when the database is synced, those that were written since.
 * SQLite's codes. For who has the lock @landing. */
int meta_wal_sync_old(sqlite3_file *f);
int meta_wal_land(sqlite3_file *f);
/* Reads and verifies the page of @frame, with SQLite's codes. */
int meta_wal_verify(sqlite3_file *f, uint32_t frame);
/* Write the frames that are gathered. For who has the write lock. */
void meta_wal_write_frames(struct meta_wal *w);

#endif
