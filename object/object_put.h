/* object_put.h: writes a run (the chunks of one upload) to the drives.
 *
 * Call object_put_open, then object_put_write for each chunk, and then either
 * object_put_commit or object_put_abort. These calls may block until they time
 * out, so make them on worker threads. Only one thread at a time may use a put.
 *
 *     opened -> writing -> committed -> closed
 *                      \-> aborted
 *
 * After object_put_commit the shards are durable, but nothing refers to them
 * yet. The caller stores the manifest in the catalogue and then calls
 * object_put_close. Until that call, garbage collection leaves the shards
 * alone. object_put_abort deletes the shards at once. After a crash, garbage
 * collection deletes the shards of unfinished puts.
 */
#ifndef GODWIT_OBJECT_OBJECT_PUT_H
#define GODWIT_OBJECT_OBJECT_PUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct buf;
struct err;
struct object_put;
struct object_store;

/* Chunks of up to this size are sent at once; larger ones take turns
 * (turns.h). */
#define OBJECT_PUT_SMALL_BYTES ((uint32_t)1 << 20)

struct object_put *object_put_open(struct object_store *s);

/* The options of a put. A zeroed struct gives the defaults that object_put_open
 * uses. */
struct object_put_how {
    bool compress; /* compress each chunk if that makes it smaller (pack.h) */
    /* The erasure code to use. The store's default code is used instead if k is
     * 0, or if the store has no placement groups for this code. */
    struct ec_policy policy;
    /* True if the put is part of an operation that frees more space than it
     * uses. Such a put may use the drives' reserved free space
     * (shard_store.h). */
    bool frees;
    /* If this is not 0, the put is background work that adds about so many
     * bytes. It then fails with ERR_FULL rather than take the space that is
     * kept for uploads (object_space.h). */
    uint64_t background_bytes;
    /* Restricts the shards to certain zones or labelled drives. The value is
     * the hash that identifies those drives (see struct map_zones in
     * erasure/map.h), or 0 for no restriction. The put fails with
     * ERR_UNAVAILABLE if this server does not yet know any placement groups on
     * those drives. */
    uint32_t realm;
};

struct object_put *object_put_open_as(struct object_store *s,
                                      const struct object_put_how *how);
/* Opens a put that stores nothing. Its writes fail with @status and @cause. */
struct object_put *object_put_open_failed(struct object_store *s, int status,
                                          const struct err *cause);

/* Erasure-codes one chunk of @bytes bytes (1..GEOMETRY_CHUNK_MAX), and sends
 * its shards to the drives. The call returns once the chunk is queued, so if
 * the drives fail to store the chunk, a later call returns the error. At most
 * two chunks are in flight at a time.
 *
 * @buffer holds the chunk. It must come from the store's pool. @buffer_for is
 * the chunk size for which it was allocated, and is at least @bytes; the
 * buffer's size must be object_buffer_bytes(@buffer_for). On success the put
 * owns the buffer and later returns it to the pool. On failure the caller keeps
 * the buffer, but its contents may have changed, because chunks are compressed
 * in place.
 *
 * Returns:
 * - ERR_UNAVAILABLE or ERR_FULL if an earlier chunk missed its write quorum;
 * - ERR_UNAVAILABLE if this server knows no placement groups for the realm in
 *   the put's options;
 * - ERR_FULL if a background put has reached its limit on space;
 * - ERR_IO if the parity of an earlier chunk failed its check;
 * - ERR_LIMIT if the put already has MANIFEST_CHUNKS_MAX chunks;
 * - ERR_NOMEM if there is no memory.
 *
 * The caller may pass the CRC64NVME of the chunk in *@crc64, so that it need
 * not be computed again. It still is if the chunk is compressed, or if @crc64
 * is NULL. */
int object_put_write(struct object_put *p, void *buffer, uint32_t buffer_for,
                     uint32_t bytes, const uint64_t *crc64, struct err *err);

/* Waits until every chunk has its write quorum on stable media, then appends
 * the encoded manifest to @manifest. At least one chunk must have been written.
 * If drives have changed since the put was opened, its shards are checked, and
 * ERR_UNAVAILABLE means that a chunk is lost (object_recheck.h).
 * As a safety check, @bytes must be the caller's own count of the bytes
 * that it received. If @bytes differs from the number of bytes written, the
 * process aborts, so that wrong data is never acknowledged. */
int object_put_commit(struct object_put *p, uint64_t bytes,
                      struct buf *manifest, struct err *err);

/* Gives the two halves of the id of the put's run (manifest.h). */
void object_put_run(const struct object_put *p, uint64_t *hi, uint64_t *lo);

/* Frees a committed put. @stored says whether to keep its shards. Pass a
 * nonzero value if the manifest was stored in the catalogue, or if the outcome
 * is unknown. Pass 0, which deletes the shards, only if the manifest will
 * certainly never be stored. */
void object_put_close(struct object_put *p, int stored);

/* Deletes what was written and frees @p. Call it before commit, or after commit
 * has failed. */
void object_put_abort(struct object_put *p);

/* Returns true if too few drives take shards for a large put with the store's
 * erasure code, even with substitutes. Any thread may call this function. */
bool object_put_lacks_quorum(struct object_store *s);

/* Calls @fn with the run of each open put. @fn must not block, or use @s. Any
 * thread may call this function. */
void object_puts_each(struct object_store *s,
                      void (*fn)(void *arg, uint64_t hi, uint64_t lo),
                      void *arg);

#endif
