/* mount.h: tells what Linux says of the mount that holds a folder.
 *
 * Threads: any; the functions block.
 */
#ifndef GODWIT_BASE_FILES_MOUNT_H
#define GODWIT_BASE_FILES_MOUNT_H

#include <sys/types.h>

/* A line of /proc/self/mountinfo (proc(5)). */
struct mount {
    char *line;   /* owns the texts */
    dev_t device; /* the same for all subvolumes, unlike that of stat */
    const char *root, *type, *source, *options;
};

/* The caller frees @out->line, whatever the result. */
[[nodiscard]] bool mount_find(int fd, struct mount *out);

/* Returns a text that says which share or overlay holds the folder @fd, and is
 * the same after each mount. Returns NULL for all other mounts, and if Linux
 * does not tell. The caller frees it. */
[[nodiscard]] char *mount_share_name(int fd);

#endif
