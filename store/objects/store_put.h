/* store_put.h: the one way to store the bytes of an object, a part or a run.
 *
 *     open -> room, add, room, add ... -> commit -> close(true or false)
 *        \---------------------------------------> close(false)
 *
 * Bytes are encrypted if that is asked, compressed and erasure-coded as the
 * bucket has it, and written to drives; those of a small object that is not
 * encrypted go into its row of the catalogue instead. After commit they are
 * durable, and the content that it gives is for the command that names them.
 * Close then says whether the catalogue may name them; if not they are deleted.
 *
 * Threads: one at a time. Everything but close may block, with deadlines: for
 * workers and jobs.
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
    const char *bucket;  /* whose rules say how the bytes are stored */
    struct sse *sse;     /* what encrypts; NULL: nothing. Kept until commit */
    uint64_t size_bytes; /* that will come, exactly; STORE_PUT_UNKNOWN */
    /* Not NULL: the object that they are, whole, by OBJECT_PUT, and they come
     * by one store_put_chunk, or go into the row. They may share a chunk with
     * others when they end by store_put_commit_then. Kept until close. */
    const char *key;
    /* Not NULL: on drives, and as this says instead of the bucket's rules. */
    const struct object_put_how *as;
};

struct store_put *store_put_open(struct store *store,
                                 const struct store_put_how *how);

/* Gives a place for the next bytes, @room of them at most. ERR_BUSY: no buffer
 * became free in time. */
int store_put_room(struct store_put *p, uint8_t **out, size_t *room,
                   struct err *err);
/* The next @len bytes stand where store_put_room said. */
int store_put_add(struct store_put *p, size_t len, struct err *err);
/* Both, for bytes that stand elsewhere. */
int store_put_write(struct store_put *p, const void *bytes, size_t len,
                    struct err *err);

/* The next bytes stand at the start of @chunk, a buffer of the pool that was
 * got for @room bytes (object_buffer_bytes), and leave room there for what
 * encryption adds (sse_room). Takes @chunk if it succeeds. For who fills
 * buffers where nothing may block; not to be mixed with the others.
 * @crc64 is the CRC64NVME of the bytes if the caller has it, or NULL. */
int store_put_chunk(struct store_put *p, uint8_t *chunk, uint32_t room,
                    uint32_t len, const uint64_t *crc64, struct err *err);

/* Make all bytes durable. @bytes is how many the caller received, counted apart
 * from what was added: the process ends if they differ, before anybody is told
 * of success. @content is the put's until close. */
int store_put_commit(struct store_put *p, uint64_t bytes,
                     struct meta_content *content, struct err *err);

/* As store_put_commit, and nobody waits: @done is called once, by a worker,
 * with what that returns, perhaps before this does. @works: the caller is a
 * worker. Returns false if it has to be one; @done is not called then. */
struct store_put_then {
    void (*done)(struct store_put_then *t, int status);
};
bool store_put_commit_then(struct store_put *p, uint64_t bytes,
                           struct meta_content *content, struct err *err,
                           struct store_put_then *then, bool works);
/* Do the bytes share a chunk? When the catalogue says ERR_BUSY then, the others
 * may all have gone meanwhile, and the chunk with them: have the bytes stored
 * by themselves, and name them anew. NULL does not. */
bool store_put_is_shared(const struct store_put *p);
int store_put_again(struct store_put *p, struct meta_content *content,
                    struct err *err);
/* @stored: a command that names the bytes was taken, or may have been. NULL is
 * nothing. */
void store_put_close(struct store_put *p, bool stored);
/* Close what was not stored; never blocks. */
void store_put_drop(struct store_put *p);

#endif
