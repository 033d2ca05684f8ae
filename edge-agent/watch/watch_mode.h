/* watch_mode.h: decides whether the files of a watched folder are deleted.
 *
 * The options may state that for all folders. Otherwise a folder keeps the mode
 * that it had. One that has files when it is first watched may be an archive,
 * so nothing is deleted there until the operator decides. One that is empty
 * then is emptied, until a volume that has files is first mounted on or in it.
 *
 * DATA/watch-modes holds "GWWM", the version 1, an entry for each folder with
 * the oldest first, and a CRC32C. An entry has the first 8 bytes of the SHA-256
 * of the folder's real path, the same of the path as it was given, the mode
 * (u8), and whether subfolders were watched (u8). A volume that was found empty
 * has an entry too, in which both hashes are that of its place and identity.
 * That is its serial number or the name of its share. A volume that has neither
 * and could be exchanged is known only while its mount lasts, and its second
 * hash is that of the place alone. If the kernel reuses the ids of mounts, it
 * is never known.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_MODE_H
#define GODWIT_EDGE_WATCH_MODE_H

#include <stddef.h>
#include <stdint.h>

struct agent_config;
struct err;
struct watch_record;

enum watch_mode : uint8_t { /* stored */
                            WATCH_MODE_NONE = 0,
                            WATCH_MODE_DELETE = 1,
                            WATCH_MODE_LEAVE = 2,
                            WATCH_MODE_UNDECIDED = 3, /* The files are left, and
                                                         the status asks. */
                            WATCH_MODE_FOUND_EMPTY =
                                4, /* They are deleted, but nobody has said so.
                                    */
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
                                     enum watch_mode *out,
                                     struct watch_record **record,
                                     struct err *err);
void watch_modes_free(struct watch_record *r);

/* For a folder @dir of the mode WATCH_MODE_FOUND_EMPTY, and the volume that is
 * mounted at @path below it, or "". Records the volume if it @is_empty. Returns
 * and records the folder's mode, which is undecided if an unknown one is not.
 */
[[nodiscard]] enum watch_mode watch_modes_meet(struct watch_record *r,
                                               const char *dir,
                                               const char *path, bool is_empty);
[[nodiscard]] bool watch_mode_leaves(enum watch_mode mode);

#endif
