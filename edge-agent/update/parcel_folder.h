/* parcel_folder.h: puts the files of a parcel into the folder of --receive.
 *
 *     current                a symbolic link to
 *     .parcel-SERIAL-HASH/   the files, by their paths, as hard links to
 *     .parcel-files/SHA256   a file or its beginning, by its digest
 *
 * Nothing else in the folder is touched. Each file is hashed, whether it was
 * there already or arrives in pieces, and synced. Only then is the new folder
 * made, synced, and named by "current". The old one is removed once that link
 * is durable. So "current" is always one whole parcel, and the only record of a
 * download's progress is the length of its file.
 *
 * The work comes in short steps, because the agent has one thread.
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_PARCEL_FOLDER_H
#define GODWIT_EDGE_PARCEL_FOLDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fleet/parcel.h"

struct err;

enum parcel_need {
    PARCEL_NEEDS_NOTHING, /* it is not begun, or has ended */
    PARCEL_NEEDS_STEP,
    PARCEL_NEEDS_BYTES /* of @file, from @have on */
};

/* Set @path, which is kept, and zero the rest. */
struct parcel_folder {
    const char *path;
    enum parcel_need need;
    const struct parcel *parcel;
    const struct parcel_file *file; /* the one in hand */
    uint64_t have;                  /* its bytes that are hashed */

    /* The rest is private. */
    bool open, resumed; /* @fd and @hash; the file had bytes already */
    int fd;
    struct prim_hash hash;
    uint64_t synced;
};

/* Returns the serial of the parcel that "current" names, or 0. */
uint64_t parcel_folder_serial(const struct parcel_folder *f);
/* Returns true if "current" names the files of @p. */
bool parcel_folder_has(const struct parcel_folder *f, const struct parcel *p);
/* Returns how many bytes of the files of @p are not on the disk. */
uint64_t parcel_folder_missing(const struct parcel_folder *f,
                               const struct parcel *p);

/* Removes what an earlier attempt has left and @p does not need, and sets
 * @need. @p is kept until the end. After an error of any of these three, call
 * parcel_folder_end. */
int parcel_folder_begin(struct parcel_folder *f, const struct parcel *p,
                        struct err *err);
/* Returns ERR_MISMATCH if a downloaded file does not have its digest. */
int parcel_folder_step(struct parcel_folder *f, struct err *err);
int parcel_folder_write(struct parcel_folder *f, const void *bytes, size_t len,
                        struct err *err);
/* Stops the work, if there is any. With @discard, it frees the space of all
 * files that "current" does not use. */
void parcel_folder_end(struct parcel_folder *f, bool discard);

#endif
