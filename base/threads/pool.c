#include "base/threads/pool.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/threads/latch.h"

/* Free buffers are kept in as many size classes as the data path has. */
#define CLASSES_MAX 12
/* A slab is three huge pages, which the data path's sizes divide without a
 * rest: powers of two, and those with the parity of 4+2. */
#define SLAB_BYTES (3 * POOL_HUGE_PAGE)
/* A drive copies shards of smaller buffers together before it writes them. */
#define SLAB_BUFFER_MIN ((size_t)32 << 10)
/* Until so much is in use, nobody waits for a huge page to be zeroed, and a
 * quiet server stays small. */
#define BUSY_BYTES ((size_t)1 << 20)

struct free_block {
    struct free_block *next;
};

struct size_class {
    size_t size_bytes;
    struct free_block *free;
    /* The rest of the newest slab, in whole buffers. They are not on @free,
     * because a link in each would fault the slab in under the lock. */
    uint8_t *uncut;
    size_t uncut_bytes;
};

struct pool {
    pthread_mutex_t mutex; /* guards all below */
    size_t budget;
    size_t used;
    size_t large, claimed; /* parts of @used */
    size_t allowance;      /* for @large */
    size_t peak;           /* of @used, since pool_relax */
    size_t kept;
    size_t waiting;
    struct list_node small_waiters, large_waiters;
    struct size_class classes[CLASSES_MAX];
};

struct pool *pool_new(size_t budget_bytes)
{
    struct pool *p = mem_alloc(sizeof *p);

    CHECK(budget_bytes > 0);
    CHECK(pthread_mutex_init(&p->mutex, NULL) == 0);
    p->budget = budget_bytes;
    p->allowance = POOL_FIRST_ALLOWANCE_BYTES;
    list_init(&p->small_waiters);
    list_init(&p->large_waiters);
    return p;
}

void pool_free(struct pool *p)
{
    if (p == NULL) {
        return;
    }
    CHECK(p->used == 0);
    CHECK(p->waiting == 0);
    pool_trim(p);
    pthread_mutex_destroy(&p->mutex);
    free(p);
}

static bool has_kept(const struct size_class *c)
{
    return c->free != NULL || c->uncut_bytes > 0;
}

/* The caller subtracts the buffer from @kept. */
static void *take_kept(struct size_class *c)
{
    void *ptr = c->free;

    if (ptr != NULL) {
        c->free = c->free->next;
        return ptr;
    }
    CHECK(c->uncut_bytes >= c->size_bytes);
    ptr = c->uncut;
    c->uncut += c->size_bytes;
    c->uncut_bytes -= c->size_bytes;
    return ptr;
}

/* The class of @size; an unused one is taken for it when @make. */
static struct size_class *class_of(struct pool *p, size_t size, bool make)
{
    struct size_class *unused = NULL;

    for (size_t i = 0; i < CLASSES_MAX; i++) {
        struct size_class *c = &p->classes[i];
        if (c->size_bytes == size) {
            return c;
        }
        if (!has_kept(c) && unused == NULL) {
            unused = c;
        }
    }
    if (unused == NULL || !make) {
        return NULL;
    }
    unused->size_bytes = size;
    return unused;
}

static void free_blocks(struct size_class classes[CLASSES_MAX])
{
    for (struct size_class *c = classes; c < classes + CLASSES_MAX; c++) {
        while (has_kept(c)) {
            mem_pages_free(take_kept(c), c->size_bytes);
        }
    }
}

/* What is kept free counts as memory of the process, so it gives way to @size
 * new bytes. */
static void make_way_locked(struct pool *p, size_t size)
{
    for (struct size_class *c = p->classes; c < p->classes + CLASSES_MAX; c++) {
        while (has_kept(c) && p->used + p->kept + size > p->budget) {
            mem_pages_free(take_kept(c), c->size_bytes);
            p->kept -= c->size_bytes;
        }
    }
}

/* Kernels before 6.7 do not align a mapping to huge pages by themselves. */
static void *map_aligned(size_t size)
{
    size_t kept = mem_round_up(size, (size_t)sysconf(_SC_PAGESIZE));
    uint8_t *all = mem_pages(kept + POOL_HUGE_PAGE);
    size_t before;

    if (all == NULL) {
        return NULL;
    }
    before = mem_round_up((uintptr_t)all, POOL_HUGE_PAGE) - (uintptr_t)all;
    if (before > 0) {
        mem_pages_free(all, before);
    }
    mem_pages_free(all + before + kept, POOL_HUGE_PAGE - before);
    return all + before;
}

/* Huge pages save most of the page faults, and of the work of pinning memory
 * for direct I/O. The kernel may refuse them. */
static void *map_huge(size_t size)
{
    void *ptr = map_aligned(size);

    if (ptr != NULL) {
        madvise(ptr, size, MADV_HUGEPAGE);
    }
    return ptr;
}

/* Lock held. Buffers are unmapped one by one, so each must have whole pages of
 * the system. */
static bool wants_slab(const struct pool *p, size_t size)
{
    return size >= SLAB_BUFFER_MIN && size < POOL_HUGE_PAGE &&
           size % (size_t)sysconf(_SC_PAGESIZE) == 0 && p->used >= BUSY_BYTES &&
           p->used + p->kept + SLAB_BYTES <= p->budget;
}

/* Lock held. Returns a new buffer. If that is the first of a slab, the others
 * are kept. */
static void *new_buffer_locked(struct pool *p, size_t size)
{
    struct size_class *c = wants_slab(p, size) ? class_of(p, size, true) : NULL;
    size_t slab_bytes = SLAB_BYTES / size * size;
    uint8_t *slab;

    if (c == NULL) {
        make_way_locked(p, size);
        return size < POOL_HUGE_PAGE ? mem_pages(size) : map_huge(size);
    }
    CHECK(!has_kept(c));
    slab = map_huge(slab_bytes);
    if (slab == NULL) {
        return NULL;
    }
    c->uncut = slab + size;
    c->uncut_bytes = slab_bytes - size;
    p->kept += c->uncut_bytes;
    return slab;
}

static bool is_large(size_t size)
{
    return size > POOL_SMALL_BYTES;
}

static void use_locked(struct pool *p, size_t size)
{
    p->used += size;
    p->peak = p->used > p->peak ? p->used : p->peak;
}

/* Memory for @size within the budget, or NULL. */
static void *take_locked(struct pool *p, size_t size)
{
    struct size_class *c;
    void *ptr;

    if (size > p->budget || p->used > p->budget - size) {
        return NULL;
    }
    c = class_of(p, size, false);
    if (c != NULL && has_kept(c)) {
        ptr = take_kept(c);
        p->kept -= size;
    } else {
        ptr = new_buffer_locked(p, size);
        if (ptr == NULL) {
            return NULL;
        }
    }
    use_locked(p, size);
    p->large += is_large(size) ? size : 0;
    return ptr;
}

static size_t large_max(const struct pool *p)
{
    return p->budget / 4 * 3;
}

/* Lock held. One large buffer is always allowed, or it might wait for ever. */
static bool is_within_limit(const struct pool *p, size_t size)
{
    return !is_large(size) || p->large == 0 ||
           (p->large + size <= p->allowance &&
            p->large + p->claimed + size <= large_max(p));
}

static struct pool_waiter *first_of(struct list_node *waiters)
{
    return list_empty(waiters)
               ? NULL
               : LIST_OF(waiters->next, struct pool_waiter, node);
}

/* Lock held. Returns the waiter that gets the next free memory, or NULL. */
static struct pool_waiter *next_waiter(struct pool *p)
{
    struct pool_waiter *large = first_of(&p->large_waiters);

    return large != NULL && is_within_limit(p, large->size_bytes)
               ? large
               : first_of(&p->small_waiters);
}

/* Lock held. Returns true if no waiter comes before a request for @size. */
static bool is_next(struct pool *p, size_t size)
{
    return is_large(size) ? p->waiting == 0 : next_waiter(p) == NULL;
}

void *pool_get(struct pool *p, size_t size_bytes)
{
    size_t size = mem_round_up(size_bytes, MEM_PAGE);
    void *ptr = NULL;

    pthread_mutex_lock(&p->mutex);
    if (is_next(p, size)) {
        ptr = take_locked(p, size);
    }
    pthread_mutex_unlock(&p->mutex);
    return ptr;
}

void *pool_get_wait(struct pool *p, size_t size_bytes, struct pool_waiter *w)
{
    size_t size = mem_round_up(size_bytes, MEM_PAGE);
    void *ptr = NULL;

    CHECK(size > 0);
    CHECK(size <= p->budget);
    pthread_mutex_lock(&p->mutex);
    if (is_next(p, size) && is_within_limit(p, size)) {
        ptr = take_locked(p, size);
    }
    if (ptr == NULL && w != NULL) {
        CHECK(w->node.next == NULL || list_empty(&w->node)); /* in line once */
        w->size_bytes = size;
        list_push(is_large(size) ? &p->large_waiters : &p->small_waiters,
                  &w->node);
        p->waiting++;
    }
    pthread_mutex_unlock(&p->mutex);
    return ptr;
}

/* Serve who is first in line, for as long as there is enough. */
static void serve_waiters(struct pool *p)
{
    for (;;) {
        struct pool_waiter *w;
        void *ptr = NULL;

        pthread_mutex_lock(&p->mutex);
        w = next_waiter(p);
        if (w != NULL) {
            ptr = take_locked(p, w->size_bytes);
            if (ptr != NULL) {
                list_remove(&w->node);
                p->waiting--;
            }
        }
        pthread_mutex_unlock(&p->mutex);
        if (ptr == NULL) {
            return;
        }
        w->fn(w, ptr);
    }
}

bool pool_cancel(struct pool *p, struct pool_waiter *w)
{
    bool waiting;

    pthread_mutex_lock(&p->mutex);
    waiting = w->node.next != NULL && !list_empty(&w->node);
    if (waiting) {
        list_remove(&w->node);
        p->waiting--;
    }
    pthread_mutex_unlock(&p->mutex);
    if (waiting) {
        /* It may have been too large where those behind it are not. */
        serve_waiters(p);
    }
    return waiting;
}

void pool_put(struct pool *p, void *ptr, size_t size_bytes)
{
    size_t size = mem_round_up(size_bytes, MEM_PAGE);
    struct size_class *c;
    bool waiters;

    if (ptr == NULL) {
        return;
    }
    pthread_mutex_lock(&p->mutex);
    CHECK(p->used >= size);
    p->used -= size;
    p->large -= is_large(size) ? size : 0;
    c = class_of(p, size, true);
    if (c != NULL) {
        struct free_block *block = ptr;
        block->next = c->free;
        c->free = block;
        p->kept += size;
    } else {
        mem_pages_free(ptr, size);
    }
    waiters = p->waiting > 0;
    pthread_mutex_unlock(&p->mutex);
    if (waiters) {
        serve_waiters(p);
    }
}

void pool_widen(struct pool *p)
{
    pthread_mutex_lock(&p->mutex);
    p->allowance += p->allowance < large_max(p) ? p->allowance / 2 : 0;
    pthread_mutex_unlock(&p->mutex);
    serve_waiters(p);
}

bool pool_is_widest(struct pool *p)
{
    bool widest;

    pthread_mutex_lock(&p->mutex);
    widest = p->allowance >= large_max(p);
    pthread_mutex_unlock(&p->mutex);
    return widest;
}

struct block_waiter {
    struct pool_waiter waiter;
    struct latch latch;
    void *ptr;
};

static void block_granted(struct pool_waiter *w, void *ptr)
{
    struct block_waiter *b = LIST_OF(w, struct block_waiter, waiter);

    b->ptr = ptr;
    latch_signal(&b->latch);
}

void *pool_get_block(struct pool *p, size_t size_bytes, uint64_t timeout_ms)
{
    struct block_waiter b = {.waiter = {.fn = block_granted}};
    void *ptr;

    latch_init(&b.latch);
    ptr = pool_get_wait(p, size_bytes, &b.waiter);
    if (ptr == NULL) {
        while (!latch_wait(&b.latch, 1, 0) && !pool_is_widest(p)) {
            pool_widen(p);
        }
        /* Past the deadline but already granted: take what was given. */
        if (latch_wait(&b.latch, 1, timeout_ms) || !pool_cancel(p, &b.waiter)) {
            latch_wait(&b.latch, 1, UINT64_MAX);
            ptr = b.ptr;
        }
    }
    latch_close(&b.latch);
    return ptr;
}

size_t pool_claims_max(struct pool *p)
{
    return p->budget / 2;
}

bool pool_claim(struct pool *p, size_t bytes)
{
    bool fits;

    pthread_mutex_lock(&p->mutex);
    fits = p->claimed + bytes <= pool_claims_max(p) &&
           p->used + bytes <= p->budget;
    if (fits) {
        make_way_locked(p, bytes);
        use_locked(p, bytes);
        p->claimed += bytes;
    }
    pthread_mutex_unlock(&p->mutex);
    return fits;
}

void pool_unclaim(struct pool *p, size_t bytes)
{
    pthread_mutex_lock(&p->mutex);
    CHECK(p->claimed >= bytes);
    p->claimed -= bytes;
    p->used -= bytes;
    pthread_mutex_unlock(&p->mutex);
    serve_waiters(p);
}

size_t pool_used(struct pool *p)
{
    size_t n;

    pthread_mutex_lock(&p->mutex);
    n = p->used;
    pthread_mutex_unlock(&p->mutex);
    return n;
}

size_t pool_budget(struct pool *p)
{
    return p->budget;
}

size_t pool_waiting(struct pool *p)
{
    size_t n;

    pthread_mutex_lock(&p->mutex);
    n = p->waiting;
    pthread_mutex_unlock(&p->mutex);
    return n;
}

void pool_trim(struct pool *p)
{
    struct size_class classes[CLASSES_MAX];

    pthread_mutex_lock(&p->mutex);
    memcpy(classes, p->classes, sizeof classes);
    memset(p->classes, 0, sizeof p->classes);
    p->kept = 0;
    p->allowance = POOL_FIRST_ALLOWANCE_BYTES;
    pthread_mutex_unlock(&p->mutex);
    free_blocks(classes); /* gigabytes take a while, so without the lock */
}

void pool_relax(struct pool *p)
{
    bool is_needless;

    pthread_mutex_lock(&p->mutex);
    is_needless = p->used == 0 || p->kept > 2 * p->peak;
    p->peak = p->used;
    pthread_mutex_unlock(&p->mutex);
    if (is_needless) {
        pool_trim(p);
    }
}
