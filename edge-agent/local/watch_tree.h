/* watch_tree.h: tells which files come into folders, and below them if asked.
 *
 * The kernel tells of most at once (inotify). All folders are also read at the
 * start, each WATCH_RESCAN_MS, when events were lost, and when a folder came,
 * went or moved. So a folder that is replaced, mounted over, or not there for a
 * while is found again under its name.
 *
 * Names that begin with '.' are left alone, but for hidden files that were
 * delivered (watch_file.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_TREE_H
#define GODWIT_EDGE_WATCH_TREE_H

#include <stdbool.h>

struct err;
struct loop;
struct watch_tree;

#define WATCH_DIRS_MAX 16
#define WATCH_BRANCHES_MAX 1024 /* folders that tell of files at once */
#define WATCH_DEPTH_MAX 16
#define WATCH_RESCAN_MS (60 * 1000)

/* There is a file @name below the folder number @root. @renamed: it just got
 * this name; @closed: who wrote to it has just closed it. Returns false if
 * there is no room for more: then reading the folders ends. */
typedef bool (*watch_tree_found)(void *arg, unsigned root, const char *name,
                                 bool renamed, bool closed);

struct watch_tree *watch_tree_new(struct loop *loop, bool below,
                                  watch_tree_found found, void *arg);
void watch_tree_free(struct watch_tree *t);
/* ERR_NOT_FOUND, ERR_IO: the folder cannot be watched. ERR_LIMIT. */
int watch_tree_add(struct watch_tree *t, const char *dir, struct err *err);
unsigned watch_tree_count(const struct watch_tree *t);
const char *watch_tree_dir(const struct watch_tree *t, unsigned root);
/* Returns why the last scan could not read the folder, as an errno, or 0. */
int watch_tree_error(const struct watch_tree *t, unsigned root);
/* Read all folders. */
void watch_tree_scan(struct watch_tree *t);

#endif
