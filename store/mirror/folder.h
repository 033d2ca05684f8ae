/* folder.h: lists and removes the fragments in the mirror's folders.
 *
 * Threads: any; the functions block.
 */
#ifndef GODWIT_STORE_MIRROR_FOLDER_H
#define GODWIT_STORE_MIRROR_FOLDER_H

#include "store/mirror/fragment.h"

#define MIRROR_FOLDER "catalogue" /* in a drive's folder */
#define MIRROR_FOLDERS_MAX 64

/* A stream, as far as its fragments were found. Bit i stands for folder i. */
struct listed {
    struct stream_name name;
    uint64_t finished, unfinished;
    uint64_t bytes; /* of all fragments */
    uint64_t fragment_bytes;
    bool uneven; /* the fragments differ in size */
};

/* It starts zeroed, and is sorted by stream_name_order. */
struct listing {
    struct listed *items;
    size_t count;
};

/* Adds the fragments in @dir, which is folder @number. A missing folder has
 * none.
 */
int listing_read(struct listing *l, const char *dir, unsigned number,
                 struct err *err);
void listing_merge(struct listing *l, const struct listing *more);
/* Returns NULL if no fragment was found. */
const struct listed *listing_find(const struct listing *l,
                                  const struct stream_name *name);
/* Returns the last such stream that has a finished fragment, or NULL. */
const struct listed *listing_newest(const struct listing *all,
                                    enum stream_kind kind, unsigned partition);
void listing_free(struct listing *l);

/* The caller frees the path. */
char *fragment_path(const char *dir, const struct stream_name *name,
                    bool unfinished);
/* Opens a fragment, finished or not, and reads its head. */
int fragment_open(const char *dir, const struct stream_name *name, int *fd,
                  struct stream_head *head, struct share *share,
                  struct err *err);
/* Overwrites the head durably, and removes the fragment. */
int fragment_destroy(const char *dir, const struct stream_name *name,
                     struct err *err);

#endif
