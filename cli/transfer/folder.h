/* folder.h: walks a local folder, and removes files from it.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_FOLDER_H
#define GODWIT_CLI_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct filter;
struct outcome;

#define FOLDER_DEPTH_MAX 256 /* each level keeps a descriptor open */

/* What shows whether a file has changed. Of a link to a file, it describes that
 * file, but @ctime_ns is the later of both. */
struct folder_file {
    uint64_t size, inode, links;
    uint64_t mtime_ns, ctime_ns;
    bool regular; /* a file, or a link to one */
    bool is_link;
};

int folder_stat(const char *path, struct folder_file *out, struct err *err);

struct folder_walk {
    const struct filter *filter;
    struct outcome *outcome; /* hears of what cannot be read */
    /* In a source, a broken link is an error, a link to a folder gets a
     * warning, and the part files of downloads are not found. */
    bool is_source;
    /* Gets each selected entry that is not a folder, by its name below the
     * root. Links to folders are not followed. They are always passed, as not
     * regular, since the filter may select names below them. */
    void (*found)(void *arg, const char *name, const struct folder_file *f);
    void *arg;
    bool has_files; /* the walk sets it, even if none is selected */
};

/* Walks @root, which ends in '/'. Returns an error only if @root itself cannot
 * be read. */
int folder_walk(struct folder_walk *w, const char *root, struct err *err);

/* Removes @path if it is still as @seen, and else returns ERR_PRECONDITION. */
int folder_remove(const char *path, const struct folder_file *seen,
                  struct err *err);
/* Removes the empty folders above @path, but not its first @root_len bytes. */
void folder_prune(const char *path, size_t root_len);
/* Makes the name of @path, and those of its folders, survive a power cut. */
int folder_sync(const char *path, struct err *err);

#endif
