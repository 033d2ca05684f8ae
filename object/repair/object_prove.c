/* A call goes through its chunks twice. First it keeps a window of examinations
 * under way, and judges each chunk when its drives have answered. Then a few
 * threads compare the shards of the disputed chunks, and queue their repairs.
 */
#include "object/repair/object_prove.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "node/peers.h"
#include "object/object_internal.h"

/* The examinations under way. They keep dozens of rotating drives busy, and a
 * single one needs a few seconds for them. */
#define WINDOW_SHARDS 256
#define WINDOW_BYTES ((uint64_t)64 << 20)
#define SEEK_BYTES ((uint64_t)64 << 10)
/* Chunks that are compared at once, and the memory that one may take. */
#define COMPARERS_MAX 6
#define COMPARISON_BYTES ((size_t)4 * GEOMETRY_CHUNK_MAX)

/* The examination of one chunk. It lives until all drives have answered,
 * however late. Masks are of the codec's shards. */
struct probe {
    struct object_store *store;
    atomic_uint refs;
    struct latch latch;
    struct list_node node;
    struct chunk_proof *proof;
    struct chunk_ref chunk;
    uint32_t asked;
    uint64_t bytes, deadline_ms;
    struct question {
        struct shard_examine examine;
        struct pulse_ask pulse;
        struct probe *probe;
        atomic_bool answered; /* then the status and the digest stand */
        int status;
    } questions[];
};

struct proving {
    struct object_store *store;
    enum proof_kind kind;
    bool (*go_on)(void *arg);
    void *arg;
    struct list_node window; /* struct probe, the oldest first */
    uint64_t window_shards, window_bytes;
    struct chunk_proof **disputed;
    size_t disputed_count;
    atomic_size_t next_disputed;
    atomic_bool stopped;
};

static struct chunk_ref chunk_of(const struct chunk_proof *proof)
{
    return object_chunk_ref(proof->manifest, proof->chunk);
}

static uint64_t bytes_to_read(enum proof_kind kind,
                              const struct chunk_shape *shape)
{
    return kind == PROOF_OF_SHARDS
               ? shape->chunk_bytes + (uint64_t)shape->m * shape->piece_bytes
               : 0;
}

uint64_t object_proof_cost(enum proof_kind kind, const struct manifest *m,
                           uint32_t chunk)
{
    const struct chunk_shape shape = object_chunk_ref(m, chunk).shape;

    return bytes_to_read(kind, &shape) +
           count_bits(proof_shards(kind, &shape)) * SEEK_BYTES;
}

uint64_t object_proof_total_cost(struct object_store *s)
{
    size_t count;
    struct peer_info *all = object_all_drives(s, &count);
    uint64_t cost = 0;

    for (size_t i = 0; i < count; i++) {
        struct shard_store_stats stats;
        if (peers_stats(s->options.peers, all[i].drive, &stats)) {
            cost += stats.live_bytes + stats.shards * SEEK_BYTES;
        }
    }
    free(all);
    return cost;
}

static bool goes_on(struct proving *p)
{
    if (!p->go_on(p->arg) || atomic_load(&p->store->leaving)) {
        atomic_store(&p->stopped, true);
    }
    return !atomic_load(&p->stopped);
}

/* In doubt, the catalogue says that the chunk is still needed. */
static bool is_deleted(const struct object_store *s, const struct chunk_ref *c)
{
    return s->options.is_wanted != NULL &&
           !s->options.is_wanted(s->options.arg, c->id_hi,
                                 c->id_lo & ~MANIFEST_CHUNK_LO_MASK);
}

/* ---- examining ---- */

static void probe_unref(struct probe *b)
{
    if (atomic_fetch_sub(&b->refs, 1) == 1) {
        latch_close(&b->latch);
        free(b);
    }
}

static void on_examined(struct shard_examine *e, int status,
                        const struct err *err)
{
    struct question *q = LIST_OF(e, struct question, examine);
    struct probe *b = q->probe;
    struct object_store *s = b->store;

    (void)err; /* The drive or its server reports its own failures. */
    pulse_answered(&q->pulse);
    q->status = status;
    atomic_store(&q->answered, true);
    latch_signal(&b->latch);
    probe_unref(b);
    atomic_fetch_sub(&s->pending, 1);
}

static void ask(const struct proving *p, struct probe *b, unsigned shard)
{
    struct object_store *s = p->store;
    unsigned slot = shard_slot(&b->chunk.shape, shard);
    uint16_t drive = object_drive(s, &b->chunk, slot);
    struct question *q = &b->questions[shard];

    q->probe = b;
    q->examine =
        (struct shard_examine){.key = chunk_key(&b->chunk, slot),
                               .only_header = p->kind == PROOF_OF_GLOBAL_PARITY,
                               .done = on_examined};
    atomic_fetch_add(&b->refs, 1);
    atomic_fetch_add(&s->pending, 1);
    pulse_begin(s->pulse, &q->pulse, drive, PULSE_READ);
    peers_examine(s->options.peers, drive, &q->examine);
}

static bool drive_answers(struct object_store *s, const struct chunk_ref *chunk,
                          unsigned shard)
{
    return object_drive_answers(
        s, object_drive(s, chunk, shard_slot(&chunk->shape, shard)),
        PULSE_READ);
}

/* The shards that can be reached are examined even if that cannot complete the
 * proof, because a wrong one is most dangerous while another is away. */
static void start(struct proving *p, struct chunk_proof *proof)
{
    const struct chunk_ref chunk = chunk_of(proof);
    uint32_t needed = proof_shards(p->kind, &chunk.shape);
    unsigned count = shape_shards(&chunk.shape);
    struct probe *b = mem_alloc(sizeof *b + count * sizeof b->questions[0]);

    b->store = p->store;
    atomic_store(&b->refs, 1);
    latch_init(&b->latch);
    b->proof = proof;
    b->chunk = chunk;
    b->bytes = bytes_to_read(p->kind, &chunk.shape);
    b->deadline_ms = clock_mono_ms() + p->store->options.get_timeout_ms;
    EACH_BIT (i, needed) {
        if (drive_answers(p->store, &chunk, i)) {
            b->asked |= 1u << i;
            ask(p, b, i);
        }
    }
    list_push(&p->window, &b->node);
    p->window_shards += count_bits(b->asked);
    p->window_bytes += b->bytes;
}

struct answers {
    uint32_t have;          /* shards */
    uint32_t missing_slots; /* their drives answer, but lack the shard */
    struct shard_digest digests[GEOMETRY_SLOTS_MAX];
};

static void await_answers(struct probe *b, struct answers *out)
{
    uint64_t now_ms = clock_mono_ms();

    object_latch_wait(b->store, &b->latch, count_bits(b->asked),
                      b->deadline_ms - MIN(now_ms, b->deadline_ms));
    out->have = out->missing_slots = 0;
    EACH_BIT (i, b->asked) {
        struct question *q = &b->questions[i];
        if (!atomic_load(&q->answered)) {
            pulse_abandon(&q->pulse);
        } else if (q->status == 0) {
            out->have |= 1u << i;
            out->digests[i] = q->examine.digest;
        } else if (q->status == ERR_NOT_FOUND) {
            out->missing_slots |= 1u << shard_slot(&b->chunk.shape, i);
        }
    }
}

static void judge(struct proving *p, struct probe *b)
{
    struct answers a;
    enum proof_verdict verdict;

    await_answers(b, &a);
    verdict = proof_judge(p->kind, &b->chunk.shape, b->chunk.crc64, a.have,
                          a.digests);
    b->proof->is_settled =
        verdict == PROOF_HOLDS ||
        (a.missing_slots != 0 && is_deleted(p->store, &b->chunk));
    if (b->proof->is_settled) {
        return;
    }
    /* A damaged shard needs nothing here: its drive has told the mender. */
    if (a.missing_slots != 0) {
        object_repair_queue(p->store, &b->chunk, a.missing_slots);
    }
    if (verdict == PROOF_DISPUTED) {
        p->disputed[p->disputed_count++] = b->proof;
    }
}

static void finish_oldest(struct proving *p)
{
    struct probe *b = LIST_OF(p->window.next, struct probe, node);

    CHECK(!list_empty(&p->window));
    list_remove(&b->node);
    p->window_shards -= count_bits(b->asked);
    p->window_bytes -= b->bytes;
    if (goes_on(p)) {
        judge(p, b);
    }
    probe_unref(b);
}

static void examine_all(struct proving *p, struct chunk_proof *chunks,
                        size_t count)
{
    for (size_t i = 0; i < count && !atomic_load(&p->stopped); i++) {
        start(p, &chunks[i]);
        while (p->window_shards >= WINDOW_SHARDS ||
               p->window_bytes >= WINDOW_BYTES) {
            finish_oldest(p);
        }
    }
    while (!list_empty(&p->window)) {
        finish_oldest(p);
    }
    CHECK(p->window_shards == 0);
    CHECK(p->window_bytes == 0);
}

/* ---- comparing ---- */

/* A suspect may well be right. So it is compared here, and not by the queue of
 * repairs, where it would count as a chunk that lacks a shard. */
static void compare(struct proving *p, struct chunk_proof *proof)
{
    struct object_store *s = p->store;
    const struct chunk_ref chunk = chunk_of(proof);
    struct shard_comparison found = {0};
    int rc =
        object_compare_shards(s, &chunk, false, &found, &(struct err){{0}});

    proof->is_settled =
        (rc == 0 && (found.wrong | found.unread) == 0) || is_deleted(s, &chunk);
    if (!proof->is_settled && (rc == 0 || rc == ERR_CORRUPT)) {
        object_repair_after_comparison(s, &chunk, rc, &found);
    }
}

static void *comparer_main(void *arg)
{
    struct proving *p = arg;
    size_t i;

    while ((i = atomic_fetch_add(&p->next_disputed, 1)) < p->disputed_count &&
           goes_on(p)) {
        compare(p, p->disputed[i]);
    }
    return NULL;
}

static void compare_disputed(struct proving *p)
{
    size_t affordable = object_background_bytes(p->store) / COMPARISON_BYTES;
    size_t count = MIN(MIN(affordable, COMPARERS_MAX), p->disputed_count);
    pthread_t threads[COMPARERS_MAX];

    /* This thread is the first of them. */
    for (size_t i = 1; i < count; i++) {
        CHECK(pthread_create(&threads[i], NULL, comparer_main, p) == 0);
        pthread_setname_np(threads[i], "comparer");
    }
    comparer_main(p);
    for (size_t i = 1; i < count; i++) {
        pthread_join(threads[i], NULL);
    }
}

/* This keeps the walk from outrunning the repairs that it has queued. */
static void await_repairs(struct proving *p)
{
    for (size_t i = 0; i < p->disputed_count && goes_on(p); i++) {
        const struct chunk_ref chunk = chunk_of(p->disputed[i]);
        object_repair_await(p->store, &chunk);
    }
}

bool object_prove(struct object_store *s, enum proof_kind kind,
                  struct chunk_proof *chunks, size_t count,
                  bool (*go_on)(void *arg), void *arg)
{
    struct proving p = {.store = s, .kind = kind, .go_on = go_on, .arg = arg};

    list_init(&p.window);
    p.disputed = mem_calloc(count + 1, sizeof(struct chunk_proof *));
    examine_all(&p, chunks, count);
    compare_disputed(&p);
    await_repairs(&p);
    free(p.disputed);
    return goes_on(&p);
}
