/* chunk_write.h: one chunk on its way to the drives.
 *
 * Threads: start and end a write on one thread, which may block.
 */
#ifndef GODWIT_OBJECT_CHUNK_WRITE_H
#define GODWIT_OBJECT_CHUNK_WRITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "object/object_internal.h"

struct chunk_write;

struct chunk_write_input {
    struct chunk_ref ref;
    uint8_t *buffer; /* the chunk, with room for its parity */
    size_t buffer_bytes;
    struct object_bytes wide; /* owns @buffer, unless that is of the pool */
    size_t turn_bytes;        /* what the chunk counts for in store->turns */
    bool frees, background;   /* as in struct object_put_how */
};

/* Computes and checks the parity, and sends the shards. It takes the buffer and
 * the turn, and gives them back when the last drive has answered. */
struct chunk_write *chunk_write_start(struct object_store *s,
                                      const struct chunk_write_input *in);

/* Returns the chunk if it is durable and all drives have answered, or else
 * NULL. Any thread may call this before chunk_write_end begins. */
const struct chunk_ref *chunk_write_at_rest(struct chunk_write *w);

/* Waits until the chunk is durable, and frees @w. Shards that their drives have
 * missed are queued for repair, unless the chunk is @unwanted. Returns ERR_FULL
 * or ERR_UNAVAILABLE, with the drives' reasons, if too few took a shard.
 * Returns ERR_IO if the parity failed its check, so that nothing was sent. */
int chunk_write_end(struct chunk_write *w, bool unwanted, struct err *err);

#endif
