/* object_get.h: reads a byte range from a run (the chunks of one upload).
 *
 * Call object_get_open, read until the end of the range, and then call
 * object_get_close. A read fetches the data shards that the range needs. If one
 * of them is missing, is damaged or takes longer than hedge_ms, the read
 * fetches the chunk's other shards and reconstructs the data from them. A
 * missing or damaged shard is also rebuilt and rewritten in the background
 * (read repair).
 *
 * Every block is checked by its drive, and decoded bytes are checked before
 * they are given (rescue.c). If the range covers a chunk, the chunk's CRC64NVME
 * is checked before its last bytes are given. After a mismatch, the get finds
 * the right bytes among all shards, and goes on with those. It fails if it has
 * already given wrong ones, but a new get is then right.
 *
 * Threads: calls may block until they time out, so make them on worker threads.
 * Only one thread at a time may use a struct object_get.
 */
#ifndef GODWIT_OBJECT_OBJECT_GET_H
#define GODWIT_OBJECT_OBJECT_GET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "object/object_bytes.h"

struct err;
struct object_get;
struct object_store;

/* Opens a byte range of the data that @manifest describes. The manifest need
 * not stay valid after the call. Returns ERR_CORRUPT for an invalid manifest,
 * and ERR_RANGE if the range extends past the end of the data. */
int object_get_open(struct object_store *s, const void *manifest,
                    size_t manifest_len, uint64_t offset, uint64_t length,
                    struct object_get **out, struct err *err);

/* Makes @g check the checksum of each chunk before it gives any of the chunk's
 * bytes, even if the range has only a few of them. Call it before the first
 * read, if the bytes will be stored under new checksums. */
void object_get_check_first(struct object_get *g);

/* Reads the next bytes of the range, and returns them in the buffer @out. It
 * returns at most @max bytes, all from one chunk. An empty result means the end
 * of the range. The function also reads ahead by up to 8 MiB, as long as the
 * caller keeps passing the same @max and the buffer pool has room. Returns
 * ERR_UNAVAILABLE if too few shards are readable, ERR_TIMEOUT if the read
 * takes too long, and ERR_CORRUPT after a mismatch that it cannot get around.
 */
int object_get_take(struct object_get *g, size_t max, struct object_bytes *out,
                    struct err *err);

/* Tries to read the next bytes of the range from the local page cache, without
 * blocking. It copies at most @max bytes to @out, verifies the checksum of each
 * block, and returns the number of bytes. It returns 0 if the bytes are not
 * cached or anything fails, and the caller should then use object_get_take. Any
 * thread may call it, but only one at a time. */
size_t object_get_now(struct object_get *g, void *out, size_t max);

/* Like object_get_take, but copies the bytes into the caller's memory. */
int object_get_read(struct object_get *g, void *out, size_t max, size_t *got,
                    struct err *err);

/* Call this if the last bytes that @g gave have failed a check of the caller's.
 * It compares the shards of the last two chunks that were read, and returns
 * true if one was wrong. A new get then gives the right bytes. */
bool object_get_dispute(struct object_get *g);

void object_get_close(struct object_get *g);

/* Calls @fn with the run of each open get. @fn must not block, or use @s. Any
 * thread may call this function. */
void object_gets_each(struct object_store *s,
                      void (*fn)(void *arg, uint64_t hi, uint64_t lo),
                      void *arg);

#endif
