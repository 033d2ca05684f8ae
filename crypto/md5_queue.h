/* md5_queue.h: lets one thread compute the MD5 of several threads' buffers at
 * once. Each buffer uses one lane, that is, one element of the SIMD registers
 * (md5_lanes.h).
 *
 *     md5_begin    queues the bytes
 *     md5_end      returns when they are hashed
 *
 * Hashing never waits for all lanes to fill. A thread that calls md5_end starts
 * to hash the queued buffers, beginning with its own, and adds buffers that
 * arrive meanwhile. It waits instead if another thread has already taken its
 * buffer, or if the limit on hashing threads (half the number of processors) is
 * reached. A hashing thread returns when its own buffer is done, and the thread
 * that queued the next buffer takes over. A single stream is therefore as fast
 * as it would be without the queue.
 *
 * INVARIANT: the queue never stalls. Whenever buffers are waiting and one more
 * thread may start hashing, a thread that queued one of them is either about to
 * call md5_end or has been woken inside md5_end.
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
    /* Only the thread that called md5_begin uses @queued and the fields above
     * it. The fields below are guarded by the queue's lock. */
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

/* Updates several different digests in parallel on this thread. Only the first
 * three fields of each entry need to be set. */
void md5_update_each(struct md5_bytes *bytes, size_t count);

#endif
