/* folder.h: examines a local folder, and removes files from it.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLI_FOLDER_H
#define GODWIT_CLI_FOLDER_H

#include <pthread.h>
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
    struct outcome *outcome; /* hears of what cannot be read; may be NULL */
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

/* Some disks take two names for one: exFAT ignores case, others Unicode forms.
 * No rule covers them all, and one file may show two inode numbers. So the only
 * evidence is what a folder lists. */
enum spelling {
    SPELLING_ANY,    /* it was not examined */
    SPELLING_ABSENT, /* the path leads to nothing */
    SPELLING_OWN,    /* each of its names is listed, byte for byte */
    SPELLING_OTHER   /* it leads to something that is not listed so */
};

/* Adds @text to the tsearch tree *@set, which takes it. Returns false if it was
 * there already. The tree begins as NULL, and ends by tdestroy with free. */
bool folder_set_add(void **set, char *text);

bool folder_set_has(void *const *set, const char *text);

/* Examines the names of @path that end after its first @given bytes. Listings
 * are kept in the tree *@seen, so that each folder is read only once. */
enum spelling folder_spelling(void **seen, const char *path, size_t given);

/* A file that is written as "A/y" while there is a folder "a" is then listed as
 * "a/y", and looks like the file of that name. This remembers such strays by
 * their last name and size, which are the same under any spelling. It begins as
 * all zeroes, and grows with the number of folders and strays. */
struct folder_strays {
    pthread_mutex_t mutex;
    void *seen, *files;
};

/* Makes the folders above @path. Sets *@astray if one of those that end after
 * its first @given bytes is listed under another spelling. */
int folder_make_above(struct folder_strays *s, const char *path, size_t given,
                      bool *astray, struct err *err);
void folder_stray_add(struct folder_strays *s, const char *path);
bool folder_may_be_stray(struct folder_strays *s, const char *path);
void folder_strays_free(struct folder_strays *s);

/* Removes @path if it is still as @seen, and else returns ERR_PRECONDITION. */
int folder_remove(const char *path, const struct folder_file *seen,
                  struct err *err);
/* Removes the empty folders above @path, but not its first @root_len bytes. */
void folder_prune(const char *path, size_t root_len);
/* Makes the name of @path, and those of its folders, survive a power cut. */
int folder_sync(const char *path, struct err *err);

#endif
