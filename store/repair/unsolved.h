/* unsolved.h: keeps the ids of unsolved chunks (object/lost.h) in the file
 * DATA/unsolved, so that a restart does not forget their loss.
 *
 * The file has a u64 hi and a u64 lo for each chunk, and then the u32 CRC-32C
 * of those bytes. It exists only while there is such a chunk.
 *
 * Threads: the job "mender".
 */
#ifndef GODWIT_STORE_UNSOLVED_H
#define GODWIT_STORE_UNSOLVED_H

#include <stdbool.h>

#include "base/buf.h"

struct store;

struct unsolved_file {
    char *path;
    struct buf saved; /* empty if there is no file */
    bool has_failed;  /* the last write */
};

/* Tells the object store of the chunks in the file. */
void unsolved_open(struct unsolved_file *f, struct store *store);
/* Brings the file up to date. After a failure, the next call tries again. */
void unsolved_save(struct unsolved_file *f, struct store *store);
/* Saves once more, and frees what @f has. */
void unsolved_close(struct unsolved_file *f, struct store *store);

#endif
