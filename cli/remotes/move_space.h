/* move_space.h: finds out whether the data of a move will fit into this store.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_SPACE_H
#define GODWIT_CLI_MOVE_SPACE_H

#include <stdint.h>

struct buf;
struct err;
struct s3_client;

enum move_fit {
    MOVE_FIT_UNKNOWN, /* the server cannot tell */
    MOVE_FITS,
    /* It fits, but leaves little for an old store that shares the disks. */
    MOVE_FITS_BARELY,
    MOVE_DOES_NOT_FIT,
};

/* Both numbers count the bytes on the drives, including parity. */
struct move_space {
    uint64_t needed_bytes; /* at least */
    uint64_t spare_bytes;  /* UINT64_MAX if it is unknown */
};

/* Asks the server about the buckets @names at @remote. Each name is followed by
 * a NUL. The buckets need not exist here, and nothing is changed. A bucket that
 * cannot be measured counts as empty; its move will report the cause. */
struct move_space move_space_measure(struct s3_client *client,
                                     const char *remote,
                                     const struct buf *names);
/* These two are pure. The second appends a sentence for the operator, without a
 * full stop, unless the data fits well or nothing is known. */
enum move_fit move_space_fit(struct move_space s);
void move_space_describe(struct move_space s, struct buf *out);

/* Does all three. The sentence is the error ERR_PRECONDITION if the data does
 * not fit and @must_fit is set, and otherwise a warning. */
[[nodiscard]] int move_space_validate(struct s3_client *client,
                                      const char *remote,
                                      const struct buf *names, bool must_fit,
                                      struct err *err);

#endif
