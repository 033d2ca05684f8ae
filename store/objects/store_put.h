/* store_put.h: the only way to store the bytes of an object, a part or a run.
 *
 *     open -> room, add, room, add ... -> commit -> close(true or false)
 *        \---------------------------------------> close(false)
 *
 * The bytes are encrypted on request, compressed and erasure-coded according to
 * the bucket's settings, and written to drives. A small unencrypted object goes
 * into its catalogue row instead. After commit the bytes are durable, and the
 * caller puts the returned content into a catalogue command. It then tells
 * close whether the catalogue may refer to the bytes; if not, they are deleted.
 *
 * Threads: one at a time. Every call except close may block until a deadline,
 * so use them on workers and in jobs.
 */
#ifndef GODWIT_STORE_STORE_PUT_H
#define GODWIT_STORE_STORE_PUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct err;
struct store;
struct object_put_how;
struct sse;
struct store_put;

#define STORE_PUT_UNKNOWN UINT64_MAX

struct store_put_how {
    const char *bucket; /* its settings decide how the bytes are stored */
    struct sse *sse;    /* NULL for no encryption; must be valid until commit */
    uint64_t size_bytes; /* the exact size, or STORE_PUT_UNKNOWN */
    /* Set this only if the bytes are a whole object for OBJECT_PUT, and either
     * arrive in one store_put_chunk or go into the row. store_put_commit_then
     * may then store them in a chunk shared with other objects. It must be
     * valid until close. */
    const char *key;
    /* If set, the bytes always go to drives, with these options instead of the
     * bucket's settings. */
    const struct object_put_how *as;
};

struct store_put *store_put_open(struct store *store,
                                 const struct store_put_how *how);

/* Sets *@out to space for up to *@room more bytes. Returns ERR_BUSY if no
 * buffer became free in time. */
int store_put_room(struct store_put *p, uint8_t **out, size_t *room,
                   struct err *err);
/* Adds the @len bytes that the caller wrote to the space from
 * store_put_room. */
int store_put_add(struct store_put *p, size_t len, struct err *err);
/* Copies @bytes into the put, using store_put_room and store_put_add. */
int store_put_write(struct store_put *p, const void *bytes, size_t len,
                    struct err *err);

/* Adds the @len bytes at the start of @chunk, a pool buffer of
 * object_buffer_bytes(@room) bytes. They must leave space for the overhead of
 * encryption (sse_room). On success the put owns @chunk. @crc64 is the
 * CRC64NVME of the bytes if the caller has it, or NULL.
 *
 * This is for callers that fill buffers on a thread that must not block. Do not
 * mix it with the three functions above. */
int store_put_chunk(struct store_put *p, uint8_t *chunk, uint32_t room,
                    uint32_t len, const uint64_t *crc64, struct err *err);

/* Makes all bytes durable. @bytes is the caller's own count of received bytes;
 * if it differs from those added, the process stops before it acknowledges
 * anything. @content points into the put and is valid until close. */
int store_put_commit(struct store_put *p, uint64_t bytes,
                     struct meta_content *content, struct err *err);

/* The asynchronous form of store_put_commit. A worker calls @done once with the
 * status, possibly before this function returns. @works tells whether the
 * caller is a worker thread. If it is not and this commit needs one, the
 * function returns false and @done is not called. */
struct store_put_then {
    void (*done)(struct store_put_then *t, int status);
};
bool store_put_commit_then(struct store_put *p, uint64_t bytes,
                           struct meta_content *content, struct err *err,
                           struct store_put_then *then, bool works);
/* Returns true if the bytes share a chunk with other objects, and false for
 * NULL. If the catalogue answers ERR_BUSY for shared bytes, the chunk may have
 * been deleted along with all the other objects. Then call store_put_again to
 * store the bytes separately, and propose the new @content. */
bool store_put_is_shared(const struct store_put *p);
int store_put_again(struct store_put *p, struct meta_content *content,
                    struct err *err);
/* Frees the put. Pass true for @stored if a command that refers to the bytes
 * was applied, or may have been. Accepts NULL. */
void store_put_close(struct store_put *p, bool stored);
/* Closes a put that was not stored. It never blocks. */
void store_put_drop(struct store_put *p);

#endif
