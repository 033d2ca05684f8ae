/* watch_mode.h: decides whether the files of a watched folder are deleted.
 *
 * The options may state that for all folders. Otherwise a folder keeps the mode
 * that it had. One that has files when it is first watched may be an archive,
 * so nothing is deleted there until the operator decides.
 *
 * DATA/watch-modes holds "GWWM", the version 1, an entry for each folder with
 * the oldest first, and a CRC32C. An entry has the first 8 bytes of the SHA-256
 * of the folder's real path, the same of the path as it was given, the mode
 * (u8), and whether subfolders were watched (u8).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_MODE_H
#define GODWIT_EDGE_WATCH_MODE_H

#include <stddef.h>
#include <stdint.h>

struct agent_config;
struct err;

enum watch_mode : uint8_t { /* stored */
                            WATCH_MODE_NONE = 0,
                            WATCH_MODE_DELETE = 1,
                            WATCH_MODE_LEAVE = 2,
                            WATCH_MODE_UNDECIDED = 3, /* The files are left, and
                                                         the status asks. */
};

struct watch_mode_facts {
    enum watch_mode stated, recorded;
    /* It may have files in a place from which the agent has not deleted yet. */
    bool has_new_files;
};

/* Never returns WATCH_MODE_NONE. */
[[nodiscard]] enum watch_mode watch_mode_decide(struct watch_mode_facts f);

/* Decides and records the mode of each of the @count folders @dirs. Call it
 * before they are watched. Returns the disk's error if a later start could
 * delete an archive for want of that record. */
[[nodiscard]] int watch_modes_settle(const struct agent_config *c,
                                     const char *const *dirs, size_t count,
                                     enum watch_mode *out, struct err *err);

#endif
