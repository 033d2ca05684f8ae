/* store_get.h: reads an object's bytes in order, wherever they are stored.
 *
 * The bytes are either in the object's catalogue row or in a run of chunks. In
 * a multipart object, each part has its own row or run. A run may also be in
 * another S3 store, called a remote (away.h).
 *
 * To read, set the fields store, object, offset and left of a zeroed struct
 * store_get, and call store_get_take. store_get_close frees the reader's state.
 *
 * A read that takes more than one call pins its runs (object/object_pins.h), so
 * it goes on if the object is deleted, overwritten, recoded or tiered.
 *
 * Threads: one at a time; reads may block, so use a worker.
 */
#ifndef GODWIT_STORE_STORE_GET_H
#define GODWIT_STORE_STORE_GET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/meta.h"
#include "object/object_bytes.h"
#include "store/objects/read_plan.h"

struct err;
struct aead_stream;
struct away_get;
struct store;
struct workers;
struct object_get;

struct store_get {
    struct store *store;
    /* The object to read. It must have been loaded with its content, and must
     * stay valid while it is read. */
    const struct meta_object *object;
    uint64_t offset; /* position of the next byte in the object */
    uint64_t left;   /* bytes still to read */
    /* The object's data key (sse.h), or NULL if it is not encrypted. */
    const uint8_t *key;
    /* True if the bytes are read for a background job and not for a client.
     * Such a job has no use for replaced bytes, so it pins nothing. */
    bool for_store;
    /* True if the bytes will be stored again, here or elsewhere, under new
     * checksums. Each chunk is then checked before any of its bytes is given.
     */
    bool is_copy;
    /* The remaining fields are private. */
    bool has_failed_to_open; /* a segment of the current run */
    bool avoids_copies;      /* a restored copy has failed */
    bool begun;              /* some bytes were returned */
    struct meta_part part;   /* the current part, or a moved run */
    struct read_plan plan;   /* the parts after the first */
    struct pin *pin;
    struct object_get *get; /* reads the current run */
    /* The reader for the current run of chunks, if that run is stored in a
     * remote S3 store. In that case the field @get is not used. */
    struct away_get *away;
    /* The next bytes to return, if they are already in memory. They are either
     * in the object's catalogue row or in the decrypted @segment. */
    const uint8_t *bytes;
    uint64_t run_left;
    struct aead_stream *stream; /* decrypts an encrypted run */
    struct object_bytes ahead;  /* bytes read but not yet decrypted */
    size_t ahead_at;            /* position in @ahead */
    /* An encrypted object is decrypted in segments. This buffer holds the
     * current segment's plaintext, and the field @bytes points to its unread
     * part. */
    uint8_t *segment;
    size_t segment_left;
    uint64_t run_offset, run_size; /* in plaintext bytes */
};

/* Reads the next bytes, at most @max, into @out. An empty @out means that all
 * bytes have been read. Release @out with object_bytes_free. Returns
 * ERR_NOT_FOUND if the object was replaced, and its bytes were deleted before
 * they were pinned, or in spite of the pin. It can also fail with ERR_CORRUPT,
 * or an error of object_get_take or away_get_take. */
int store_get_take(struct store_get *s, size_t max, struct object_bytes *out,
                   struct err *err);
/* Reads without blocking, so any thread may call it. If the next bytes are
 * cached and not encrypted, it copies up to @max of them to @out and returns
 * their number. Otherwise it returns 0, and the caller continues with
 * store_get_take. */
size_t store_get_now(struct store_get *s, void *out, size_t max);
/* Returns the thread pool on which the next store_get_take should run. That is
 * the remote's pool if the next bytes are at a remote, and otherwise the
 * store's pool. This call may wait for the catalogue. */
struct workers *store_get_workers(struct store_get *s);
void store_get_close(struct store_get *s);

#endif
