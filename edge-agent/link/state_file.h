/* state_file.h: reads the agent's own files from a card that may fail.
 *
 * A file that cannot be read is not absent. There are two ways to go on:
 *
 * - A file that the agent cannot do without, and seldom writes, has a second
 *   copy, PATH-copy. That counts only while it has the size and the time of
 *   modification of PATH, because an older agent replaces PATH alone.
 * - A source waits for its files. PATH.failures has a byte for each start and
 *   each STATE_AGAIN_MS in which PATH failed, so nothing is counted while the
 *   disk takes no writes. After STATE_READINGS, the file counts as damaged.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_STATE_FILE_H
#define GODWIT_EDGE_STATE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

/* These hold for the spool and the ring, too. */
#define STATE_READINGS 6
#define STATE_AGAIN_MS (10 * 60 * 1000)

#define STATE_UNREADABLE \
    "the saved state of a source cannot be read; the agent tries again later"

/* Like fs_read into the empty @out. If that fails, or if @is_sound, which may
 * be NULL, rejects the bytes, it reads again past the cache, and then takes the
 * copy. If nothing is sound, @out has the last reading of @path. */
int state_file_read(const char *path, size_t bytes_max,
                    bool (*is_sound)(const void *arg, const struct buf *bytes),
                    const void *arg, struct buf *out, struct err *err);

/* Call this after saving @bytes as @path. No bytes, or a failure, leave no
 * copy that counts. */
void state_file_copy(const char *path, const struct buf *bytes);
/* For a start: restores each such file in @data that is unreadable, and makes
 * the copies that are missing. */
void state_files_repair(const char *data);

/* Counts a failure to read @path, and returns true if it is to be given up. */
bool state_file_failed(const char *path);
void state_file_forget_failures(const char *path);

/* Starts zeroed. */
struct state_wait {
    bool waits;
    uint64_t count_ms; /* when the next failure counts; clock_elapsed_ms */
};

/* Reads the files in @folder that are named @stem, or @stem, then @joint, and
 * anything. Sets and returns @w->waits: one fails, and is not given up yet. */
bool state_files_wait(struct state_wait *w, const char *folder,
                      const char *stem, char joint);

#endif
