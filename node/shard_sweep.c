/* The background gets of a drive.
 *
 * A rotating drive reads 64 KiB in the time that 1.6 MB take once the arm is
 * there. So one thread serves these gets in the order in which they lie on the
 * drive, a sweep at a time. It reads in small pieces, and lets the clients'
 * requests go first. The thread runs only while there are such gets.
 *
 * At random places, such a drive gives 79 MB/s in shards of 1 MiB, but 8 MB/s
 * in shards of 64 KiB. So repairs and moves keep many requests in flight, and
 * leave their order to the drive, which alone knows where its shards lie, and
 * whether a client waits. A thread for each repair would not do, because small
 * shards need hundreds in flight.
 */
#include "node/shard_store_private.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/threads/latch.h"

/* A rotating drive reads a gap up to this size more quickly than it skips it.
 */
#define GAP_BYTES_MAX ((uint64_t)3 << 19)
/* On flash that would be waste. A drive counts as rotating once this many more
 * of its accesses were slow than quick; twice as many are remembered. */
#define SLOW_ACCESS_US 4000
#define SLOW_BYTES_PER_US 400
#define SLOW_ACCESSES 4
/* The sweep waits for clients this many times as long as it reads, so a drive
 * that never rests still gives it a third of the time. */
#define WAIT_TIMES 2
#define LINGER_MS 1000 /* without a get, before the thread ends */

/* Owned by the thread. */
struct sweep {
    struct shard_store *s;
    const struct drive_file *file; /* where the last read ended */
    uint64_t offset;
    uint8_t *gap; /* GAP_BYTES_MAX that nobody looks at */
    size_t piece_bytes;
    unsigned slow_accesses;
    uint64_t waited_us; /* beyond that share */
    bool has_turn;      /* it does not wait until that is made up for */
};

/* ---- reading ---- */

/* Lock held. */
static bool has_clients(const struct shard_store *s)
{
    return s->gets_waiting > s->background_gets ||
           s->waiting > s->background_waiting;
}

static void give_way(struct sweep *w)
{
    struct shard_store *s = w->s;

    pthread_mutex_lock(&s->mutex);
    while (!w->has_turn && has_clients(s)) {
        uint64_t began_us = clock_mono_us();
        latch_cond_wait(&s->quiet_cond, &s->mutex,
                        PATIENCE_MS - w->waited_us / 1000);
        w->waited_us += clock_mono_us() - began_us;
        w->has_turn = w->waited_us / 1000 >= PATIENCE_MS;
    }
    pthread_mutex_unlock(&s->mutex);
}

static void count_read(struct sweep *w, uint64_t took_us)
{
    uint64_t earned_us = WAIT_TIMES * took_us;

    w->waited_us -= earned_us < w->waited_us ? earned_us : w->waited_us;
    w->has_turn = w->has_turn && w->waited_us > 0;
}

static int read_piece(struct sweep *w, struct drive_file *file,
                      const struct iovec *iov, int count, uint64_t offset,
                      struct err *err)
{
    bool is_access = file != w->file || offset != w->offset;
    size_t bytes = bytes_of_iov(iov, count);
    uint64_t began_us, took_us;
    int status;

    give_way(w);
    began_us = clock_mono_us();
    status = reader_read_all(w->s, file, iov, count, offset, err);
    took_us = clock_mono_us() - began_us;
    count_read(w, took_us);
    if (is_access && took_us >= SLOW_ACCESS_US + bytes / SLOW_BYTES_PER_US) {
        w->slow_accesses += w->slow_accesses < 2 * SLOW_ACCESSES;
    } else if (is_access) {
        w->slow_accesses -= w->slow_accesses > 0;
    }
    w->file = file;
    w->offset = offset + bytes;
    return status;
}

/* Keeps the arm moving up to @offset. What cannot be read in the gap is for the
 * scrub to find. */
static void bridge(struct sweep *w, struct drive_file *file, uint64_t offset)
{
    int status = 0;

    if (w->slow_accesses < SLOW_ACCESSES || file != w->file ||
        offset > w->offset + GAP_BYTES_MAX) {
        return;
    }
    while (w->offset < offset && status == 0) {
        uint64_t left = offset - w->offset;
        struct iovec gap = {w->gap,
                            left < w->piece_bytes ? left : w->piece_bytes};
        status = read_piece(w, file, &gap, 1, w->offset, NULL);
    }
}

int sweep_read(struct sweep *w, struct drive_file *file,
               const struct iovec *iov, int count, uint64_t offset,
               struct err *err)
{
    int status = 0;

    bridge(w, file, offset);
    if (bytes_of_iov(iov, count) <= w->piece_bytes) {
        return read_piece(w, file, iov, count, offset, err);
    }
    for (int i = 0; i < count; i++) {
        for (size_t at = 0; at < iov[i].iov_len && status == 0;
             at += w->piece_bytes) {
            size_t left = iov[i].iov_len - at;
            struct iovec piece = {
                (uint8_t *)iov[i].iov_base + at,
                left < w->piece_bytes ? left : w->piece_bytes};
            status = read_piece(w, file, &piece, 1, offset + at, err);
        }
        offset += iov[i].iov_len;
    }
    return status;
}

/* ---- the order; lock held ---- */

static uint64_t place_of(const struct list_node *node)
{
    return LIST_OF(node, struct shard_get, node)->place;
}

/* Most gets come in the order of their places, so the search begins at the
 * end. */
static void insert(struct list_node *sweep, struct shard_get *get)
{
    struct list_node *before = sweep;

    while (before->prev != sweep && place_of(before->prev) > get->place) {
        before = before->prev;
    }
    list_push(before, &get->node);
}

/* A get never makes the sweep under way longer, so the next one surely comes.
 */
static bool is_on_the_way(const struct shard_store *s, uint64_t place)
{
    return !list_empty(&s->sweep) && place > place_of(s->sweep.next) &&
           place < place_of(s->sweep.prev);
}

/* ---- the thread ---- */

/* Lock held. Returns NULL when it is time to end. */
static struct shard_get *next_get(struct shard_store *s)
{
    if (s->background_gets == 0 && !s->readers_stop) {
        latch_cond_wait(&s->sweep_cond, &s->mutex, LINGER_MS);
    }
    if (list_empty(&s->sweep)) {
        list_move(&s->sweep, &s->next_sweep);
    }
    return list_empty(&s->sweep)
               ? NULL
               : LIST_OF(list_pop(&s->sweep), struct shard_get, node);
}

static void *sweep_main(void *arg)
{
    struct sweep w = {.s = arg, .gap = mem_pages(GAP_BYTES_MAX)};
    struct shard_store *s = w.s;
    struct reader *r = reader_new(s, &w);
    struct shard_get *get;

    CHECK(w.gap != NULL);
    pthread_mutex_lock(&s->mutex);
    while ((get = next_get(s)) != NULL) {
        w.piece_bytes = store_piece_bytes(s);
        reader_answer(r, get);
    }
    s->sweeper_state = SWEEPER_ENDED;
    pthread_mutex_unlock(&s->mutex);
    reader_free(r);
    mem_pages_free(w.gap, GAP_BYTES_MAX);
    return NULL;
}

/* Lock held. Returns false if the system has no thread to spare. */
static bool start(struct shard_store *s)
{
    if (s->sweeper_state == SWEEPER_ENDED) {
        pthread_join(s->sweeper, NULL);
        s->sweeper_state = SWEEPER_NONE;
    }
    if (s->sweeper_state == SWEEPER_NONE &&
        pthread_create(&s->sweeper, NULL, sweep_main, s) == 0) {
        pthread_setname_np(s->sweeper, "drive-sweep");
        s->sweeper_state = SWEEPER_RUNS;
    }
    return s->sweeper_state == SWEEPER_RUNS;
}

bool sweep_add(struct shard_store *s, struct shard_get *get)
{
    const struct index_entry *x =
        s->state != DRIVE_FAILED ? shard_index_find(s->volume->index, &get->key)
                                 : NULL;

    if (x == NULL || x->state != INDEX_LIVE || !start(s)) {
        return false;
    }
    get->place =
        s->volume->segments[x->segment]->header.sequence << 32 | x->unit;
    insert(is_on_the_way(s, get->place) ? &s->sweep : &s->next_sweep, get);
    s->background_gets++;
    pthread_cond_signal(&s->sweep_cond);
    return true;
}

void sweep_stop(struct shard_store *s)
{
    bool started;

    pthread_mutex_lock(&s->mutex);
    started = s->sweeper_state != SWEEPER_NONE;
    pthread_cond_signal(&s->sweep_cond);
    pthread_mutex_unlock(&s->mutex);
    if (started) {
        pthread_join(s->sweeper, NULL);
    }
}
