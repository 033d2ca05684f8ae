/* watch_tree.h: tells which files come into folders, and below them if asked.
 *
 * The kernel tells at once (inotify) of the files in those folders that have
 * changed last, and in the folders above them.
 * All folders are also read at the start, each WATCH_RESCAN_MS,
 * when events were lost, and when a folder has moved. So a folder that is
 * replaced, mounted over, or not there for a while is found again under its
 * name.
 *
 * A file's volume is the mount that has it, which may lie below the watched
 * folder. Its id is a checksum of the folder, of the mount's path below that,
 * and of the file system (file_volume.h).
 *
 * Names that begin with '.' are left alone, but for hidden files that were
 * delivered (watch_file.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_TREE_H
#define GODWIT_EDGE_WATCH_TREE_H

#include <sys/types.h>

#include "edge-agent/link/file_volume.h"

struct err;
struct loop;
struct stat;
struct unspooled_debt;
struct watch_tree;

#define WATCH_DIRS_MAX 16
#define WATCH_BRANCHES_MAX 1024 /* folders that tell of files at once */
#define WATCH_DEPTH_MAX 16
#define WATCH_RESCAN_MS (60 * 1000)
/* A huge tree is read less often: each entry earns this much of a pause. */
#define WATCH_ENTRY_MS 3
/* An archive keeps its files, and the kernel tells of the new ones. Reading it
 * serves only to forget those that are gone, and for hard links. */
#define WATCH_ARCHIVE_ENTRY_MS 1000

enum watch_event {
    WATCH_LISTED,
    WATCH_CLOSED,  /* by a writer, just now */
    WATCH_RENAMED, /* to this name, just now */
};

struct watch_volume {
    struct file_volume fs;
    /* A folder's own volume has one id with subfolders, and another without. Of
     * these two, only the one that it lacks now is set; otherwise both are 0.
     */
    uint32_t narrow_id, wide_id;
    unsigned root;
    char *path; /* below the root, with a slash at its end; or "" */
    dev_t device;
    uint64_t mount;
    uint64_t unlisted; /* its waiting files that the queue has no entry for */
};

struct watch_tree_calls {
    /* There is a plain file @name below the folder of @volume. */
    void (*found)(void *arg, const struct watch_volume *volume, char *name,
                  const struct stat *st, enum watch_event event);
    /* Something other than a folder has just been created as @name. */
    void (*created)(void *arg, unsigned root, const char *name);
    /* @name has been written to; see watch_tree_tell_writes. */
    void (*written)(void *arg, unsigned root, const char *name);
    /* Every file is listed between these two calls. */
    void (*scan_begins)(void *arg);
    void (*scan_ends)(void *arg);
    void *arg;
};

/* Copies @calls. Add the folders, and then call watch_tree_scan. */
struct watch_tree *watch_tree_new(struct loop *loop, bool below,
                                  bool is_archive,
                                  const struct watch_tree_calls *calls);
void watch_tree_free(struct watch_tree *t);
/* ERR_NOT_FOUND, ERR_IO: the folder cannot be watched, and the agent with
 * the folder @data has never watched it. ERR_LIMIT. */
int watch_tree_add(struct watch_tree *t, const char *data, const char *dir,
                   struct err *err);
/* Returns true if each folder has a watch of the kernel. */
bool watch_tree_hears_all(const struct watch_tree *t);
unsigned watch_tree_count(const struct watch_tree *t);
const char *watch_tree_dir(const struct watch_tree *t, unsigned root);
/* Returns why the last scan could not read all of the folder, or NULL. */
const char *watch_tree_trouble(const struct watch_tree *t, unsigned root);
/* Adds to @debt if the last scan may have missed files. A folder that does not
 * exist has none. */
void watch_tree_debt(const struct watch_tree *t, struct unspooled_debt *debt);
/* Returns the volumes that the last scan has met, each folder's own first. */
const struct watch_volume *watch_tree_volumes(const struct watch_tree *t,
                                              size_t *count);
/* Returns the one that has this id, or had it under release 0.7.0 or without
 * subfolders; or NULL. */
const struct watch_volume *watch_tree_volume(const struct watch_tree *t,
                                             uint32_t id);
/* Returns true if the last scan has read all of the volume. */
bool watch_tree_has_read(const struct watch_tree *t, uint32_t id);
/* Looks whether the volume is still where the last scan has met it. */
bool watch_tree_is_mounted(const struct watch_tree *t, uint32_t id);
void watch_tree_count_unlisted(struct watch_tree *t, uint32_t id);
/* Has the effect of @is_archive from here on. */
void watch_tree_make_archive(struct watch_tree *t);
/* Has an archive tell of each write from here on. Nothing else shows that a
 * recorder has truncated an old file to use it again. */
void watch_tree_tell_writes(struct watch_tree *t);
/* Read all folders. */
void watch_tree_scan(struct watch_tree *t);
/* Brings the next scan forward, as far as the size of the tree allows. */
void watch_tree_scan_soon(struct watch_tree *t);

#endif
