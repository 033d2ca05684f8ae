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
    /* The caller sets the following fields. */
    struct store *store;
    const char *bucket; /* the target bucket */
    /* Reads the source. The caller sets it up, and this module closes it. */
    struct store_get reader;
    /* An optional callback that supplies the source's bytes in place of
     * @reader. Each call must write exactly @len bytes to @out. @reader is then
     * used only for the total size. */
    int (*read)(void *arg, uint8_t *out, size_t len, struct err *err);
    void *arg;
    /* The encryption state (sse.h) with which the copy is encrypted, or NULL
     * for no encryption. It must stay valid until the copy is complete. */
    struct sse *sse;
    enum digest_kind kind; /* of the checksum */
    /* s3_move_bytes sets the following fields. */
    struct meta_content content;
    char etag[33];
    char value[S3_CHECKSUM_TEXT]; /* the checksum in base64 */
    /* The remaining fields are private. */
    struct digest md5, check;
    struct store_put *put;
};

/* Copies the bytes and makes them durable. A failed copy leaves nothing behind.
 * If the source is damaged, or was garbage-collected after its catalogue row
 * was read, the error is ERR_UNAVAILABLE. */
int s3_move_bytes(struct s3_move *m, struct err *err);
/* Ends a copy. Pass true for @stored if a catalogue command that refers to the
 * copied bytes was committed, or may have been. */
void s3_move_close(struct s3_move *m, bool stored);

#endif
