/* object_get.h: reads a range of one run of chunks.
 *
 * Call open, then read until the end of the range, then close. A read fetches
 * the data shards that the range needs. If one is missing, damaged or slower
 * than hedge_ms, it fetches the other shards of that chunk and decodes the
 * piece. A missing or damaged shard is rebuilt and rewritten in the background
 * (read repair). Calls block until a deadline, so use them on workers. One
 * thread at a time may use a get.
 */
#ifndef GODWIT_OBJECT_OBJECT_GET_H
#define GODWIT_OBJECT_OBJECT_GET_H

#include <stddef.h>
#include <stdint.h>

#include "object/object_bytes.h"

struct err;
struct object_get;
struct object_store;

/* Opens a range for reading, and copies what it needs of the manifest. Returns
 * ERR_CORRUPT for an invalid manifest, and ERR_RANGE if the range extends past
 * the end. */
int object_get_open(struct object_store *s, const void *manifest,
                    size_t manifest_len, uint64_t offset, uint64_t length,
                    struct object_get **out, struct err *err);

/* Returns up to @max of the next bytes in @out, all from one chunk. An empty
 * result means the end of the range. While @max stays the same and the pool has
 * room, up to 8 MiB of what follows are read in advance. Returns
 * ERR_UNAVAILABLE if too few shards are readable, and ERR_TIMEOUT if the read
 * takes too long. */
int object_get_take(struct object_get *g, size_t max, struct object_bytes *out,
                    struct err *err);

/* Copies up to @max of the next bytes to @out without waiting, if they are in
 * the local page cache, and returns their number. Each block is checked.
 * Returns 0 if they are not cached or anything fails; continue with
 * object_get_take then. Any thread may call it, one at a time. */
size_t object_get_now(struct object_get *g, void *out, size_t max);

/* Like object_get_take, but copies the bytes into the caller's memory. */
int object_get_read(struct object_get *g, void *out, size_t max, size_t *got,
                    struct err *err);

void object_get_close(struct object_get *g);

#endif
