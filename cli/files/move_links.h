/* move_links.h: keeps a file that a move reaches twice until all are copied.
 *
 * One source may lead to another: by a link to a file, by a chain of links, or
 * because two names lead into one folder. If such a file were removed after its
 * first copy, the other name would never be stored.
 *
 * Threads: one surveys and finishes; between the two, any.
 */
#ifndef GODWIT_CLI_MOVE_LINKS_H
#define GODWIT_CLI_MOVE_LINKS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

#include "cli/transfer/folder.h"

/* A file that is copied, and is still to be removed. */
struct move_held {
    char *path, *target;
    struct folder_file seen; /* before it was read */
    size_t root_len;         /* for folder_prune; 0 if nothing is pruned */
    /* move_links_hold fills these. */
    char *place;
    unsigned hops;
};

/* It begins as all zeroes. A place is a path whose folders are no links. */
struct move_links {
    void *roots;  /* the places of the sources */
    void *shared; /* the files and folders that are reached twice */
    pthread_mutex_t mutex;
    void *failed; /* under mutex; the places that a failed copy leads to */
    struct move_held *held; /* under mutex */
    size_t count;
};

/* Before the first copy, for each local @source. */
void move_links_survey(struct move_links *m, const char *source, bool recursive,
                       const struct filter *filter);
/* After a copy: returns true if the removal is left to move_links_finish. It
 * copies the strings of @file. */
bool move_links_hold(struct move_links *m, struct move_held file);
/* After a failed copy: keeps what @path leads to, for the next attempt. */
void move_links_fail(struct move_links *m, const char *path);
/* Removes what was held, tells the outcome of each, and frees @m. Returns false
 * if a file stays. */
bool move_links_finish(struct move_links *m, struct outcome *outcome);

#endif
