/* s3_move.h: copies an object's bytes by reading and storing them again.
 *
 * This is needed for UploadPartCopy, which can copy any range, and for copies
 * that are encrypted differently from their source.
 *
 * Set the input fields and zero the rest, call s3_move_bytes, commit the
 * content to the catalogue, and call s3_move_close.
 * Threads: one at a time; copying blocks, so use a worker.
 */
#ifndef GODWIT_STORE_S3_MOVE_H
#define GODWIT_STORE_S3_MOVE_H

#include <stdbool.h>

#include "base/buf.h"
#include "meta/command/command.h"
#include "store/documents/s3_attrs.h"
#include "store/objects/store_get.h"

struct err;
struct store;
struct sse;
struct store_put;

struct s3_move {
    /* Input: */
    struct store *store;
    const char *bucket;      /* the target bucket */
    struct store_get reader; /* the caller sets it up; the copy closes it */
    /* If set, this supplies exactly @len bytes instead of @reader, which then
     * only gives the size. */
    int (*read)(void *arg, uint8_t *out, size_t len, struct err *err);
    void *arg;
    struct sse *sse;       /* NULL for no encryption; must stay valid */
    enum digest_kind kind; /* of the checksum */
    /* Output: */
    struct meta_content content;
    char etag[33];
    char value[S3_CHECKSUM_TEXT]; /* the checksum in base64 */
    /* Private: */
    struct digest md5, check;
    struct store_put *put;
};

/* Copies the bytes and makes them durable. A failure leaves nothing behind.
 * Returns ERR_UNAVAILABLE also if the source is damaged, or was collected after
 * its row was read. */
int s3_move_bytes(struct s3_move *m, struct err *err);
/* Ends a copy. @stored means that a command that refers to the bytes was, or
 * may have been, committed. */
void s3_move_close(struct s3_move *m, bool stored);

#endif
