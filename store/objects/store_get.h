/* store_get.h: reads an object's bytes in order, wherever they are stored.
 *
 * They may be in its catalogue row, in a run of chunks, or in parts that each
 * have a row or run. A run may be at a remote (away.h). Set store, object,
 * offset and left, zero the other fields, and read. store_get_close frees the
 * reader's state.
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

struct err;
struct aead_stream;
struct away_get;
struct store;
struct workers;
struct object_get;

struct store_get {
    struct store *store;
    const struct meta_object *object; /* with its content; must stay valid */
    uint64_t offset;    /* position of the next byte in the object */
    uint64_t left;      /* bytes still to read */
    const uint8_t *key; /* data key (sse.h); NULL: not encrypted */
    bool for_store;     /* the reader is a background job, not a client */
    /* Private: */
    bool begun;             /* some bytes were returned */
    struct meta_part part;  /* the current part */
    struct object_get *get; /* reads the current run */
    struct away_get *away;  /* reads the run instead if it is at a remote */
    /* The object's bytes, if they are stored in the catalogue. */
    const uint8_t *bytes;
    uint64_t run_left;
    struct aead_stream *stream; /* decrypts an encrypted run */
    struct object_bytes ahead;  /* bytes read but not yet decrypted */
    size_t ahead_at;            /* position in @ahead */
    uint8_t *segment; /* the decrypted segment; bytes points into it */
    size_t segment_left;
    uint64_t run_offset, run_size; /* in plaintext bytes */
};

/* Returns up to @max bytes; none means the end. Release them with
 * object_bytes_free. Returns ERR_NOT_FOUND if the object was replaced and
 * collected after its row was read. It can also fail with ERR_CORRUPT, or an
 * error of object_get_take or away_get_take. */
int store_get_take(struct store_get *s, size_t max, struct object_bytes *out,
                   struct err *err);
/* Copies up to @max bytes that are cached and unencrypted to @out, and returns
 * their number. Returns 0 if it would have to wait; continue with
 * store_get_take then. Any thread may call it. */
size_t store_get_now(struct store_get *s, void *out, size_t max);
/* Returns the threads on which a request should make its next store_get_take:
 * the remote's threads if the next bytes are at a remote, and otherwise the
 * store's workers. It may wait for the catalogue. */
struct workers *store_get_workers(struct store_get *s);
void store_get_close(struct store_get *s);

#endif
