#include "object/object_compare.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "object/chunk_code.h"
#include "object/chunk_read.h"

/* The answers of the drives, as masks of the codec's shards. */
struct answers {
    uint32_t have, missing, open;
};

/* Lock held. */
static struct answers answers_of(const struct chunk_read *r)
{
    struct answers a = {0};

    EACH_BIT (i, shape_all_shards(&r->chunk.shape)) {
        const struct fetch *f = &r->rescue->fetches[i];
        a.have |= (uint32_t)fetch_is_good(f) << i;
        a.missing |= (uint32_t)fetch_is_missing(f) << i;
        a.open |= (uint32_t)(f->asked && !f->done) << i;
    }
    return a;
}

static struct answers await_answers(struct chunk_read *r, uint64_t deadline)
{
    struct answers a;

    pthread_mutex_lock(&r->mutex);
    for (;;) {
        uint64_t now = object_now_ms(r->store);
        a = answers_of(r);
        if (a.open == 0 || now >= deadline) {
            break;
        }
        object_wait(&r->cond, &r->mutex, deadline - now);
    }
    pthread_mutex_unlock(&r->mutex);
    return a;
}

/* Asks other drives for the shards that their own have not given. */
static void ask_strays(struct chunk_read *r)
{
    struct answers a;

    pthread_mutex_lock(&r->mutex);
    a = answers_of(r);
    rescue_ask_strays(r, a.have | a.open);
    pthread_mutex_unlock(&r->mutex);
}

static int solve(const struct chunk_read *r, const struct answers *a,
                 uint8_t *bytes, struct shard_comparison *out, struct err *err)
{
    const struct chunk_shape *shape = &r->chunk.shape;
    uint8_t *shards[GEOMETRY_SLOTS_MAX] = {NULL};
    uint32_t wrong = 0;
    int rc;

    CHECK((a->have & (a->missing | a->open)) == 0);
    EACH_BIT (i, a->have) {
        shards[i] = r->rescue->fetches[i].data;
    }
    rc =
        chunk_solve(shape, r->chunk.crc64, shards, a->have, bytes, &wrong, err);
    *out = (struct shard_comparison){
        .wrong = shards_to_slots(shape, wrong),
        .unread = shards_to_slots(shape, shape_all_shards(shape) & ~a->have),
        .missing = shards_to_slots(shape, a->missing),
    };
    return rc;
}

/* The shards that come soon are nearly always enough. Only if they are not does
 * the comparison wait for slow drives, and look for strays. */
static int compare(struct chunk_read *r, uint8_t *bytes,
                   struct shard_comparison *out, struct err *err)
{
    uint64_t timeout_ms = r->store->options.get_timeout_ms;
    uint64_t began = clock_mono_ms();
    struct answers first, last;
    int rc;

    EACH_BIT (i, shape_all_shards(&r->chunk.shape)) {
        if (!chunk_read_is_hung(r, i)) {
            rescue_ask(r, i, chunk_read_drive(r, i));
        }
    }
    first = await_answers(r, began + timeout_ms / HEDGE_WAIT_PARTS);
    rc = solve(r, &first, bytes, out, err);
    if (rc != ERR_CORRUPT || out->unread == 0) {
        return rc;
    }
    ask_strays(r);
    last = await_answers(r, began + timeout_ms);
    rc = solve(r, &last, bytes, out, err);
    return rc == ERR_CORRUPT && out->unread != out->missing ? ERR_UNAVAILABLE
                                                            : rc;
}

int object_read_compared(struct object_store *s, const struct chunk_ref *chunk,
                         uint8_t *bytes, struct shard_comparison *out,
                         struct err *err)
{
    struct chunk_read *r = chunk_read_new(s, chunk, 0, false);
    int rc;

    CHECK(r != NULL);
    r->rescue = mem_alloc(sizeof *r->rescue);
    r->rescue->end = chunk->shape.piece_bytes;
    rc = compare(r, bytes, out, err);
    chunk_read_close(r);
    if (rc != 0) {
        return err_wrap(err, rc, "chunk %016llx%016llx",
                        (unsigned long long)chunk->id_hi,
                        (unsigned long long)chunk->id_lo);
    }
    CHECK((out->wrong & out->unread) == 0);
    return 0;
}

/* The repair queue does the writing, because it learns of deletions. It may
 * also drop or put off the work, so a second comparison says what was written.
 */
int object_compare_shards(struct object_store *s, const struct chunk_ref *chunk,
                          bool rewrite, struct shard_comparison *out,
                          struct err *err)
{
    struct shard_comparison again;
    struct object_bytes bytes;
    int rc;

    *out = (struct shard_comparison){0};
    if (!object_bytes_new(s, chunk->bytes, false, &bytes)) {
        return err_set(err, ERR_NOMEM, "no memory to compare shards");
    }
    rc = object_read_compared(s, chunk, bytes.p, out, err);
    if (rewrite) {
        object_repair_after_comparison(s, chunk, rc, out);
    }
    if (rewrite && out->wrong != 0) {
        object_repair_await(s, chunk);
        if (object_read_compared(s, chunk, bytes.p, &again, NULL) == 0) {
            out->written = out->wrong & ~again.wrong & ~again.unread;
        }
    }
    object_bytes_free(s, &bytes);
    return rc;
}
