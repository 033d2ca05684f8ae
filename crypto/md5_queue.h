/* md5_queue.h: lets one thread compute the MD5 of several threads' buffers at
 * once. Each buffer uses one lane, that is, one element of the SIMD registers
 * (md5_lanes.h).
 *
 *     md5_begin    queues the bytes
 *     md5_end      returns when they are hashed
 *
 * There is no dedicated hashing thread. Instead, a thread that calls md5_end
 * hashes its own buffer together with other queued buffers, including those
 * that arrive meanwhile. It returns as soon as its own buffer is done, and the
 * owner of the next queued buffer takes over the hashing. Hashing never waits
 * for all lanes to fill, so a single stream is as fast as it would be without
 * the queue.
 *
 * A thread in md5_end sleeps instead of hashing in two cases:
 * - another thread is already hashing the caller's buffer;
 * - the maximum number of threads (half the number of processors) are already
 *   hashing.
 *
 * INVARIANT: the queue never stalls. Whenever threads sleep in md5_end for a
 * waiting buffer and there is room for another hashing thread, one of them has
 * already been woken. Nobody depends on a thread that has yet to call md5_end,
 * so any time may pass between the two calls.
 *
 * Threads: any; only md5_end and md5_cancel block.
 */
#ifndef GODWIT_CRYPTO_MD5_QUEUE_H
#define GODWIT_CRYPTO_MD5_QUEUE_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct digest;

/* Bytes to be added to an MD5 digest. The caller owns this struct, and must not
 * touch the digest or the bytes between md5_begin and md5_end or md5_cancel. */
struct md5_bytes {
    struct digest *digest;
    const uint8_t *data; /* the bytes not yet hashed */
    size_t len;
    /* True if md5_begin added the bytes to the queue. Only the thread that
     * called md5_begin uses this flag. The thread that is currently hashing the
     * bytes uses @digest, @data and @len without a lock. The queue's lock
     * guards the remaining fields. */
    bool queued;
    bool done, unwanted, asleep;
    struct list_node node;
    pthread_cond_t cond;
};

void md5_begin(struct md5_bytes *b, struct digest *digest, const void *data,
               size_t len);
void md5_end(struct md5_bytes *b);
/* Call this instead of md5_end if the digest is no longer needed. It waits for
 * a few microseconds if another thread is hashing the bytes. */
void md5_cancel(struct md5_bytes *b);

/* Updates several different digests in parallel on this thread. In each entry
 * of @bytes, only the fields digest, data and len need to be set. */
void md5_update_each(struct md5_bytes *bytes, size_t count);

#endif
