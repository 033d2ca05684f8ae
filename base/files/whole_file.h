/* whole_file.h: a file that gets its name when it is whole.
 *
 * Bytes go to NAME.<16 hex>.godwit-part beside it; commit renames, abort
 * removes. A special file (base/files/special.h) is written to directly, and
 * keeps what it has got. So is "-", which is standard output.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_BASE_FILES_WHOLE_FILE_H
#define GODWIT_BASE_FILES_WHOLE_FILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

struct whole_file {
    int fd; /* a part file can also be read */
    char *path;
    char *part;    /* NULL for a special file */
    bool only_new; /* for whole_file_rename; may be set before the commit */
};

/* Returns the name of a part file for @path, in which NAME is shortened if the
 * disk needs that. The caller frees it. */
char *whole_file_part_path(const char *path, uint64_t number);
bool whole_file_is_part(const char *name);
/* Gives the file @part the name @path. With @only_new, it returns ERR_EXISTS
 * instead of replacing anything. */
int whole_file_rename_unsynced(const char *part, const char *path,
                               bool only_new, struct err *err);
/* The same, and then the name survives a power cut. */
int whole_file_rename(const char *part, const char *path, bool only_new,
                      struct err *err);

/* Also sets errno if it fails. */
int whole_file_open(const char *path, struct whole_file *out, struct err *err);
/* A sink: @file is a struct whole_file. */
int whole_file_write(void *file, const void *p, size_t len, struct err *err);
/* Gives the new file @fd the owner, permissions and ACL of the file @path that
 * it is to replace, if there is one, and also the permissions @more. */
void whole_file_inherit(int fd, const char *path, unsigned more);
/* Any of these ends it; a commit that fails aborts. */
int whole_file_commit(struct whole_file *f, struct err *err);
void whole_file_abort(struct whole_file *f);
/* Commits if the work has given the @rc 0. Otherwise it aborts, and returns
 * @rc. */
int whole_file_end(struct whole_file *f, int rc, struct err *err);

/* Creates @path with the bytes of @b, and syncs it. It returns ERR_EXISTS
 * instead of replacing a file, and leaves none after a failure. */
int whole_file_create(const char *path, const struct buf *b, unsigned mode,
                      struct err *err);

#endif
