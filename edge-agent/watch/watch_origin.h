/* watch_origin.h: recognizes a file that is back although it was stored.
 *
 * A kill or a power cut can come before a stored file's removal is durable. The
 * file may then be back, and be empty, shorter, or end in zeros. So each object
 * carries the origin of its file, and is not forgotten before that removal is
 * synced (watch_sync.h). A start reads the origins of the latest objects.
 *
 * An origin is certain if the file system tells this file from any later one of
 * the same name: by the inode's generation, or by an exact time of birth. Other
 * files are synced before they are stored, so they come back whole.
 *
 * So are the files of --watch-leave. Their identity stands for their path and
 * volume, because only the latest object of a path says what the store has.
 *
 * The object's metadata ends with a zero byte and the origin: the file's
 * identity, size and modification time in ns (u64 each). Since 0.9.0, the
 * object's nonce follows (u64; see struct intake_what). DATA/watch-origins
 * holds "GWWO", the version 1, up to 2,048 origins and a CRC32C. A start writes
 * it if a watched volume is missing after a sudden stop.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_ORIGIN_H
#define GODWIT_EDGE_WATCH_ORIGIN_H

#include "edge-agent/intake/intake.h"

struct stat;
struct watched;

#define WATCH_ORIGINS_MAX 2048 /* 48 KiB of memory */

enum watch_return {
    WATCH_UNKNOWN,
    WATCH_STORED,   /* it has nothing that its object lacks */
    WATCH_ALIKE,    /* it looks like a file of uncertain origin */
    WATCH_REPLACED, /* its object was made of another version */
};

/* Starts zeroed. */
struct watch_origins {
    const char *data;
    struct intake_origin *items; /* by identity, and then the oldest first */
    size_t count;
    size_t recent; /* so many of them were not in DATA/watch-origins */
};

/* Returns the origin of the open file @fd, which is @st, and is @name below the
 * folder @root. */
struct intake_origin watch_origin_of(int fd, const char *root, const char *name,
                                     const struct stat *st);
bool watch_origin_is_certain(const struct intake_origin *o);

/* Reads the origins that were saved, and with @recent those of the objects. */
void watch_origins_load(struct watch_origins *all, const char *data,
                        struct intake *in, bool recent);
/* Call after the first scan. The recent origins are saved if a volume
 * @is_missing, because their objects may be gone when it returns. */
void watch_origins_settle(struct watch_origins *all, bool is_missing);
/* Judges the file @f below the folder @root. */
enum watch_return watch_origins_judge(const struct watch_origins *all,
                                      const char *root,
                                      const struct watched *f);
/* Returns the origin for a new object of the open file @f. */
struct intake_origin watch_origins_begin(struct watch_origins *all,
                                         const char *root,
                                         const struct watched *f);
void watch_origins_free(struct watch_origins *all);

#endif
