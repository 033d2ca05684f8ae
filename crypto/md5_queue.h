/* md5_queue.h: lets one thread compute the MD5 of several threads' buffers at
 * once. Each buffer uses one lane, that is, one element of the SIMD registers
 * (md5_lanes.h).
 *
 *     md5_begin    queues the bytes
 *     md5_end      returns when they are hashed
 *
 * No thread waits for lanes to fill. A thread that calls md5_end while nobody
 * is hashing works through the queue, its own bytes first, and picks up new
 * arrivals. It returns when its own bytes are done, and the owner of the next
 * entry takes over. So a single stream is as fast as without the queue.
 *
 * INVARIANT: queued bytes are never left waiting. If another thread could hash
 * them, a thread that owns queued bytes is about to call md5_end, or has been
 * woken inside md5_end.
 *
 * Threads: any; only md5_end blocks.
 */
#ifndef GODWIT_CRYPTO_MD5_QUEUE_H
#define GODWIT_CRYPTO_MD5_QUEUE_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct digest;

/* Input for an MD5 digest. The caller owns it, and must not touch the digest or
 * the bytes between md5_begin and md5_end or md5_cancel. */
struct md5_bytes {
    struct digest *digest;
    const uint8_t *data; /* the bytes not yet hashed */
    size_t len;
    /* Only the owner uses @queued and the fields above it. The fields below are
     * guarded by the queue's lock. */
    bool queued;
    bool done, unwanted, asleep;
    struct list_node node;
    pthread_cond_t cond;
};

void md5_begin(struct md5_bytes *b, struct digest *digest, const void *data,
               size_t len);
void md5_end(struct md5_bytes *b);
/* Call this instead of md5_end if the digest is no longer needed. It waits some
 * microseconds if another thread is hashing the bytes. */
void md5_cancel(struct md5_bytes *b);

/* Updates several different digests in parallel on this thread. Only the first
 * three fields of each entry need to be set. */
void md5_update_each(struct md5_bytes *bytes, size_t count);

#endif
