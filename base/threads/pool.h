/* pool.h: page-aligned buffers for object data, within a memory budget.
 *
 * All object data that a server receives or sends is held in buffers from one
 * pool, so the pool's budget limits the server's memory use, however many
 * clients there are. When the budget is used up, pool_get_wait queues a
 * callback. Free buffers are cached by size class within the budget, so that
 * the data path does not page-fault, until pool_relax finds them unneeded.
 *
 * Large and small buffers each have a queue in FIFO order. Large buffers and
 * claims together get only three quarters of the budget, so that small requests
 * do not wait for large ones. Within that limit, large buffers come first.
 *
 * A disk takes each scattered page as a segment of its own, and a request has
 * few segments: 254 with virtio, which then fill its whole queue. So large
 * buffers have huge pages, and a busy pool cuts the others from slabs of them.
 *
 * New pages are expensive, so large buffers at first get only
 * POOL_FIRST_ALLOWANCE_BYTES, and are used in turns. A caller who sees that
 * more of them would get more done calls pool_widen.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_THREADS_POOL_H
#define GODWIT_BASE_THREADS_POOL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct pool;

/* A larger buffer counts as large. This holds 1 MiB with its parity. */
#define POOL_SMALL_BYTES ((size_t)2 << 20)
/* A buffer of at least this size begins at a multiple of it. */
#define POOL_HUGE_PAGE ((size_t)2 << 20)
#define POOL_FIRST_ALLOWANCE_BYTES ((size_t)128 << 20)

/* An entry of the wait queue. The caller owns it and must keep it valid until
 * @fn has been called or pool_cancel has returned true. */
struct pool_waiter {
    /* Called when a buffer is available. The waiter owns the buffer @ptr and
     * must release it with pool_put. The callback runs on whichever thread has
     * just returned memory to the pool, so it must do no more than hand the
     * work to another thread. */
    void (*fn)(struct pool_waiter *w, void *ptr);
    size_t size_bytes;
    struct list_node node;
};

struct pool *pool_new(size_t budget_bytes);
/* Frees the pool. Aborts the process if a buffer is still in use. */
void pool_free(struct pool *p);

/* Returns a buffer of @size_bytes (page-aligned, not zeroed), or NULL if the
 * budget is used up or other callers are already waiting. Release it with
 * pool_put and the same size. */
void *pool_get(struct pool *p, size_t size_bytes);
void pool_put(struct pool *p, void *ptr, size_t size_bytes);

/* Like pool_get, but if no buffer is available, it queues @w and returns NULL.
 * @w->fn then receives the buffer later. If @w is NULL, nothing is queued. Only
 * this function and pool_get_block heed the limits for large buffers. */
void *pool_get_wait(struct pool *p, size_t size_bytes, struct pool_waiter *w);
/* Removes @w from the queue. Returns false if @w->fn has been or is being
 * called. */
bool pool_cancel(struct pool *p, struct pool_waiter *w);

/* Like pool_get, but blocks for up to @timeout_ms. Use it on worker threads.
 * It widens the pool as far as it must. */
void *pool_get_block(struct pool *p, size_t size_bytes, uint64_t timeout_ms);

/* Raises the allowance for large buffers by half, until the pool is trimmed. */
void pool_widen(struct pool *p);
/* Returns true if only the budget keeps waiters waiting, and not the allowance.
 */
bool pool_is_widest(struct pool *p);

/* Counts @bytes of the caller's own memory as used, until pool_unclaim. Returns
 * false if the budget is used up, or all claims would exceed pool_claims_max,
 * which is half of it. */
bool pool_claim(struct pool *p, size_t bytes);
void pool_unclaim(struct pool *p, size_t bytes);
size_t pool_claims_max(struct pool *p);

size_t pool_used(struct pool *p); /* bytes in use */
size_t pool_budget(struct pool *p);
size_t pool_waiting(struct pool *p); /* number of queued waiters */
void pool_trim(struct pool *p);      /* releases the cached free buffers */
/* Calls pool_trim if the pool is idle, or if the cached buffers are far more
 * than was in use at any time since the last call. Call it regularly. */
void pool_relax(struct pool *p);

#endif
