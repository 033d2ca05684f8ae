/* object_put.h: write one run of chunks.
 *
 * Call open, then write any number of times, then commit or abort. These calls
 * may block until a deadline, so use them on workers. One thread at a time uses
 * a put.
 *
 *     opened -> writing -> committed -> closed
 *                      \-> aborted
 *
 * After commit the shards are durable, but nothing refers to them yet. The
 * caller stores the manifest in the catalogue and then calls object_put_close;
 * until then the shards are protected from orphan collection. abort deletes
 * them at once; after a crash they are collected as orphans.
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

struct object_put *object_put_open(struct object_store *s);

/* The options of a put. A zeroed struct gives the defaults that object_put_open
 * uses. */
struct object_put_how {
    bool compress; /* compress chunks that shrink (pack.h) */
    /* The erasure code. The store's default is used if k is 0, or if the store
     * does not know the code. */
    struct ec_policy policy;
    /* True if the put frees more space than it uses, so it may use the drives'
     * reserve (shard_store.h). */
    bool frees;
    /* If not 0, shards go only to the zones of this realm (erasure/map.h). The
     * put fails with ERR_UNAVAILABLE until this server knows the realm's
     * placement groups. */
    uint32_t realm;
};

struct object_put *object_put_open_as(struct object_store *s,
                                      const struct object_put_how *how);

/* Encodes and sends one chunk of @bytes bytes (1..GEOMETRY_CHUNK_MAX). @buffer
 * is a pool buffer of object_buffer_bytes(@buffer_for) bytes, with @buffer_for
 * >= @bytes. The put takes ownership of it, may compress it in place, and
 * returns it to the pool. The call returns once the chunk is queued; at most
 * two are in flight. If it fails, the caller keeps the buffer, whose bytes may
 * have changed. It returns ERR_UNAVAILABLE or ERR_FULL if an earlier chunk did
 * not reach its quorum, ERR_UNAVAILABLE also if the realm is unknown, ERR_LIMIT
 * after MANIFEST_CHUNKS_MAX chunks, and ERR_NOMEM. A later call reports a
 * failure of this chunk's drives. */
int object_put_write(struct object_put *p, void *buffer, uint32_t buffer_for,
                     uint32_t bytes, struct err *err);
/* Like object_put_write, for a caller that may already have the CRC64NVME of
 * the bytes. The function computes the CRC itself if @crc64 is NULL or the
 * chunk gets compressed. */
int object_put_write_summed(struct object_put *p, void *buffer,
                            uint32_t buffer_for, uint32_t bytes,
                            const uint64_t *crc64, struct err *err);

/* Waits until every chunk has its write quorum on stable media, then appends
 * the manifest to @manifest. At least one chunk must have been written. @bytes
 * is the caller's own count of received bytes; if that differs from the number
 * of bytes written, the process stops before it acknowledges anything. */
int object_put_commit(struct object_put *p, uint64_t bytes,
                      struct buf *manifest, struct err *err);

/* Frees a committed put. @stored tells whether the manifest is in the
 * catalogue; if it is not and never will be, the shards are deleted. */
void object_put_close(struct object_put *p, int stored);

/* Deletes what was written and frees @p. Call it before commit, or after commit
 * has failed. */
void object_put_abort(struct object_put *p);

#endif
