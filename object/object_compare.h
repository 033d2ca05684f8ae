/* object_compare.h: finds the wrong shards of a chunk.
 *
 * A shard's own checksums say that it is what its drive received. It is wrong
 * nevertheless if a bit flipped before that, or if the encoder was faulty. Only
 * the chunk's checksum in the manifest can tell which shards are right. So a
 * comparison reads all shards whole, and tries sets of them until one decodes
 * to bytes with that checksum (chunk_code.h).
 *
 * Threads: any; the calls block.
 */
#ifndef GODWIT_OBJECT_OBJECT_COMPARE_H
#define GODWIT_OBJECT_OBJECT_COMPARE_H

#include <stdbool.h>
#include <stdint.h>

struct chunk_ref;
struct err;
struct object_store;

/* Masks are of slots. */
struct shard_comparison {
    uint32_t wrong;   /* were read, and are not those of the chunk */
    uint32_t unread;  /* for any reason */
    uint32_t missing; /* of those unread: their drives lack a good one */
    uint32_t written; /* of the wrong ones: are right now */
};

/* Compares the shards, writes the chunk's bytes to @bytes, and changes nothing
 * on the drives. If no decoding matches the checksum, it returns ERR_CORRUPT,
 * or ERR_UNAVAILABLE if a drive has given no answer that might help. */
int object_read_compared(struct object_store *s, const struct chunk_ref *chunk,
                         uint8_t *bytes, struct shard_comparison *out,
                         struct err *err);

/* Does the same without giving the bytes. With @rewrite, it queues the repairs
 * that the result calls for, and waits for the first try to replace the wrong
 * shards. */
int object_compare_shards(struct object_store *s, const struct chunk_ref *chunk,
                          bool rewrite, struct shard_comparison *out,
                          struct err *err);

#endif
