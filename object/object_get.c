/* A get reads a chunk in one of two ways. Usually it reads windows, which are
 * the parts that the caller asks for, and keeps a running checksum of them.
 * Where that is not enough, it proves the chunk: it reads all of it, checks its
 * checksum, and serves the windows from memory. It does that
 *
 *     - for a caller that will store the bytes (object_get_check_first);
 *     - if a window had to be decoded, and no further shard could check it,
 *       and then for the next chunks for as long as they have to be decoded;
 *     - if a window or the running checksum turns out to be wrong;
 *     - while the repair queue distrusts the chunk.
 *
 * A slow client must not tie up memory that the pool cannot spare. So such a
 * chunk is let go after its proof, and its windows are read again from the
 * shards that the proof has found right. But a piece that the proof had to
 * decode may come back with wrong bytes, so a copy or a read of a distrusted
 * chunk keeps such a chunk.
 */
#include "object/object_get.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/pool.h"
#include "crypto/digest.h"
#include "node/peers.h"
#include "object/manifest.h"
#include "object/object_internal.h"

#define GET_MAGIC 0x474f4745u

/* The most that one get asks for in advance. At 5 ms between servers, that
 * allows for 1.6 GB/s. */
#define AHEAD_WINDOWS_MAX 8
#define AHEAD_BYTES_MAX ((size_t)8 << 20)
/* A second window and more are asked for only while less than one part in this
 * many of the pool is in use: slow clients must not take it from uploads. */
#define AHEAD_POOL_PARTS 4

/* A place in the range. */
struct cursor {
    uint32_t chunk;
    uint32_t in_chunk;
    uint64_t left; /* bytes from here to the end */
};

/* A window that was asked for before it is wanted. */
struct ahead {
    struct chunk_read *read;
    uint32_t bytes; /* plain */
};

/* The stored bytes of one chunk that the caller has been given. */
struct given {
    uint32_t begin, end;
    uint64_t crc64;
    uint64_t last_crc64; /* of the bytes that were added last */
};

/* What is known of the chunk that has the next byte. */
struct current {
    struct given given;
    bool is_proved;
    struct object_bytes bytes; /* all that is stored of it, or nothing */
    uint32_t trusted;          /* as in struct read_outcome */
};

struct object_get {
    uint32_t magic;
    struct object_store *store;
    struct manifest manifest;
    struct cursor at; /* the next byte for the caller */
    bool whole_slice; /* is read, so that its checksum can be compared: */
    uint64_t crc64;
    uint32_t first_chunk;
    struct current current;
    bool checks_first;
    bool lacks_witness; /* for the windows that it has to decode */
    struct chunk_read
        *next_proof; /* asked in advance, for the next chunk to prove */
    struct ahead ahead[AHEAD_WINDOWS_MAX]; /* the next comes first */
    unsigned ahead_count;
    unsigned depth;        /* how many windows there may be */
    size_t last_max;       /* of the last take */
    struct list_node node; /* in store->gets */
};

int object_get_open(struct object_store *s, const void *manifest,
                    size_t manifest_len, uint64_t offset, uint64_t length,
                    struct object_get **out, struct err *err)
{
    struct manifest m;
    struct object_get *g;
    uint64_t size;
    int rc = manifest_decode(manifest, manifest_len, &m, err);

    if (rc != 0) {
        return rc;
    }
    size = manifest_bytes(&m);
    if (offset > size || length > size - offset) {
        manifest_free(&m);
        return err_set(err, ERR_RANGE,
                       "the range of %llu bytes at offset %llu extends past "
                       "the end at %llu",
                       (unsigned long long)length, (unsigned long long)offset,
                       (unsigned long long)size);
    }
    g = mem_alloc(sizeof *g);
    g->magic = GET_MAGIC;
    g->store = s;
    g->manifest = m;
    g->at.left = length;
    g->whole_slice = length > 0 && length == m.slice.bytes;
    offset += m.slice.at;
    while (g->at.chunk < m.count && offset >= manifest_plain(&m, g->at.chunk)) {
        offset -= manifest_plain(&m, g->at.chunk++);
    }
    g->at.in_chunk = (uint32_t)offset;
    g->first_chunk = g->at.chunk;
    pthread_mutex_lock(&s->mutex);
    list_push(&s->gets, &g->node);
    pthread_mutex_unlock(&s->mutex);
    *out = g;
    return 0;
}

void object_get_check_first(struct object_get *g)
{
    CHECK_OBJ(g, GET_MAGIC);
    CHECK(g->last_max == 0);
    /* A slice has a checksum of its own, and proofs need the whole chunk. */
    g->checks_first = !g->whole_slice;
}

void object_gets_each(struct object_store *s,
                      void (*fn)(void *arg, uint64_t hi, uint64_t lo),
                      void *arg)
{
    pthread_mutex_lock(&s->mutex);
    LIST_EACH (node, &s->gets) {
        const struct object_get *g = LIST_OF(node, struct object_get, node);
        fn(arg, g->manifest.id_hi, g->manifest.id_lo);
    }
    pthread_mutex_unlock(&s->mutex);
}

/* Is the chunk at @c packed, and how? */
static bool is_packed(const struct object_get *g, const struct cursor *c,
                      struct pack_shape *shape)
{
    *shape = manifest_shape(&g->manifest, c->chunk);
    return shape->plain_bytes > 0;
}

/* The plain bytes that come next: at most @max, within one chunk; to the end of
 * a block, if they go beyond one and on: none is unpacked twice. */
static uint32_t next_bytes(const struct object_get *g, const struct cursor *c,
                           size_t max)
{
    uint32_t n = manifest_plain(&g->manifest, c->chunk) - c->in_chunk;
    struct pack_shape shape;
    uint32_t even;

    n = n < max ? n : (uint32_t)max;
    n = n < c->left ? n : (uint32_t)c->left;
    if (n < c->left && is_packed(g, c, &shape)) {
        even = (c->in_chunk + n) >> shape.shift << shape.shift;
        n = even > c->in_chunk &&
                    c->in_chunk + n < manifest_plain(&g->manifest, c->chunk)
                ? even - c->in_chunk
                : n;
    }
    return n;
}

/* Returns where the @n plain bytes at @c are stored in their chunk. */
static struct pack_span span_of(const struct object_get *g,
                                const struct cursor *c, uint32_t n)
{
    struct pack_shape shape;

    if (is_packed(g, c, &shape)) {
        return pack_span(&shape, c->in_chunk, n);
    }
    return (struct pack_span){.at = c->in_chunk, .bytes = n};
}

/* Returns the shards from which the @n plain bytes at @c may be decoded without
 * a further one. Any will do for a whole slice, because check_slice follows. */
static uint32_t trusted_for(const struct object_get *g, const struct cursor *c,
                            uint32_t n)
{
    if (g->whole_slice && n == g->manifest.slice.bytes) {
        return UINT32_MAX;
    }
    return c->chunk == g->at.chunk ? g->current.trusted : 0;
}

/* Ask for what is stored of the next @n plain bytes. */
static struct chunk_read *start(struct object_get *g, const struct cursor *c,
                                uint32_t n, bool only_pool)
{
    struct chunk_ref chunk = object_chunk_ref(&g->manifest, c->chunk);
    struct pack_span span = span_of(g, c, n);

    return object_read_start(g->store, &chunk, span.at, span.bytes,
                             trusted_for(g, c, n), only_pool);
}

static struct chunk_read *start_proof(struct object_get *g, uint32_t index,
                                      bool only_pool)
{
    struct chunk_ref chunk = object_chunk_ref(&g->manifest, index);

    return object_read_start(g->store, &chunk, 0, chunk.bytes, 0, only_pool);
}

/* Moves @c past @n plain bytes of its chunk. */
static void advance(const struct object_get *g, struct cursor *c, uint32_t n)
{
    c->left -= n;
    c->in_chunk += n;
    if (c->in_chunk == manifest_plain(&g->manifest, c->chunk)) {
        c->chunk++;
        c->in_chunk = 0;
    }
}

/* The caller has been given @n plain bytes, and so @given of their chunk. */
static void move_on(struct object_get *g, uint32_t n, const struct given *given)
{
    uint32_t chunk = g->at.chunk;

    g->current.given = *given;
    advance(g, &g->at, n);
    if (g->at.chunk != chunk || g->at.left == 0) {
        object_bytes_free(g->store, &g->current.bytes);
        g->current = (struct current){0};
    }
}

/* ---- checks ---- */

/* Adds the @stored bytes of @span to *@given. Returns false if that is the
 * whole chunk now, and differs from its checksum. A window that ends inside a
 * compressed block has only that block (next_bytes). The next window reads it
 * again, perhaps from other shards, and must get the same bytes. */
static bool add_given(const struct object_get *g, struct pack_span span,
                      const uint8_t *stored, struct given *given)
{
    const struct manifest_chunk *chunk = &g->manifest.chunks[g->at.chunk];
    uint32_t end = span.at + span.bytes, shared;

    if (given->end == 0) {
        given->begin = given->end = span.at;
    }
    CHECK(span.at <= given->end && given->end <= end && end <= chunk->bytes);
    shared = given->end - span.at;
    if (shared > 0 && crc64nvme(0, stored, shared) != given->last_crc64) {
        return false;
    }
    if (end - given->end == chunk->bytes) { /* its read has checked it */
        given->crc64 = given->last_crc64 = chunk->crc64;
    } else if (end > given->end) {
        given->last_crc64 = crc64nvme(0, stored + shared, end - given->end);
        given->crc64 = crc64nvme_combine(given->crc64, given->last_crc64,
                                         end - given->end);
    }
    given->end = end;
    return given->begin > 0 || end < chunk->bytes ||
           given->crc64 == chunk->crc64;
}

/* A slice that is read whole has a checksum of its own: whoever wrote its place
 * wrongly into a manifest must not give somebody another's bytes. */
static int check_slice(struct object_get *g, const struct object_bytes *plain,
                       struct err *err)
{
    uint64_t crc64;

    if (!g->whole_slice) {
        return 0;
    }
    crc64 = crc64nvme(g->crc64, plain->p, plain->len);
    if (plain->len == g->at.left && crc64 != g->manifest.slice.crc64) {
        return err_set(err, ERR_CORRUPT,
                       "the object's slice of a shared chunk does not match "
                       "its CRC64NVME");
    }
    g->crc64 = crc64;
    return 0;
}

/* Makes @out the next @n plain bytes. It is empty, or owns their @stored bytes.
 */
static int make_plain(struct object_get *g, uint32_t n, const uint8_t *stored,
                      struct object_bytes *out, struct err *err)
{
    struct object_bytes owner = *out;
    struct pack_shape shape;
    bool packed = is_packed(g, &g->at, &shape);
    int rc = 0;

    if (!packed && owner.p != NULL) {
        return 0;
    }
    if (!object_bytes_new(g->store, n, false, out)) {
        *out = owner;
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    out->len = n;
    if (packed) {
        rc = pack_read(g->store->packers, &shape, g->at.in_chunk, n, stored,
                       out->p, err);
    } else {
        memcpy(out->p, stored, n);
    }
    object_bytes_free(g->store, &owner);
    return rc;
}

/* Gives the next @n plain bytes in @out, which is as for make_plain. If they
 * fail a check, it frees @out and leaves the get where it was. */
static int give(struct object_get *g, uint32_t n, const uint8_t *stored,
                struct object_bytes *out, struct err *err)
{
    struct given given = g->current.given;
    int rc = 0;

    if (!add_given(g, span_of(g, &g->at, n), stored, &given)) {
        rc = err_set(err, ERR_CORRUPT, "a chunk does not match its CRC64NVME");
    }
    if (rc == 0) {
        rc = make_plain(g, n, stored, out, err);
    }
    if (rc == 0) {
        rc = check_slice(g, out, err);
    }
    if (rc != 0) {
        object_bytes_free(g->store, out);
        return rc;
    }
    CHECK(out->len == n);
    move_on(g, n, &given);
    return 0;
}

/* ---- windows ---- */

static void drop_ahead(struct object_get *g)
{
    while (g->ahead_count > 0) {
        object_read_drop(g->ahead[--g->ahead_count].read);
    }
}

/* What was asked ahead, when it is what is wanted now. */
static struct chunk_read *take_ahead(struct object_get *g, size_t max,
                                     uint32_t *n)
{
    struct ahead next = g->ahead[0];

    if (g->ahead_count == 0 || next.bytes > max) {
        drop_ahead(g);
        return NULL;
    }
    memmove(g->ahead, g->ahead + 1, --g->ahead_count * sizeof next);
    *n = next.bytes;
    return next.read;
}

static bool may_go_deeper(const struct object_get *g, size_t bytes, uint32_t n)
{
    return bytes + n <= AHEAD_BYTES_MAX &&
           pool_used(g->store->options.pool) + n <=
               object_bytes_budget(g->store) / AHEAD_POOL_PARTS;
}

/* Asks for the next windows while the caller sends this one, so that it does
 * not wait a round trip for each. Their number doubles with every take of the
 * same size; a caller that stops early has therefore wasted little. */
static void ask_ahead(struct object_get *g, size_t max)
{
    struct cursor c = g->at;
    size_t bytes = 0;

    g->depth = max == g->last_max ? 2 * g->depth : 1;
    g->depth = g->depth < AHEAD_WINDOWS_MAX ? g->depth : AHEAD_WINDOWS_MAX;
    g->last_max = max;
    for (unsigned i = 0; i < g->depth && c.left > 0; i++) {
        struct ahead *a = &g->ahead[i];
        if (i == g->ahead_count) {
            a->bytes = next_bytes(g, &c, max);
            a->read = i == 0 || may_go_deeper(g, bytes, a->bytes)
                          ? start(g, &c, a->bytes, true)
                          : NULL;
            if (a->read == NULL) {
                return;
            }
            g->ahead_count++;
        }
        bytes += a->bytes;
        advance(g, &c, a->bytes);
    }
}

/* ---- proofs ---- */

static bool proves_all(const struct object_get *g)
{
    return g->checks_first || g->lacks_witness || g->next_proof != NULL;
}

static bool needs_proof(const struct object_get *g)
{
    struct chunk_ref chunk;

    if (g->current.is_proved) {
        return false;
    }
    chunk = object_chunk_ref(&g->manifest, g->at.chunk);
    return proves_all(g) || object_repair_distrusts(g->store, &chunk);
}

/* The caller has been given bytes that the proof has found wrong. Its retry may
 * go to another server, which does not distrust the chunk, so the wrong shards
 * are replaced first. */
static int fail_after_wrong_bytes(struct object_get *g, struct err *err)
{
    struct chunk_ref chunk = object_chunk_ref(&g->manifest, g->at.chunk);

    object_bytes_free(g->store, &g->current.bytes);
    object_repair_await(g->store, &chunk);
    return err_set(err, ERR_CORRUPT,
                   "chunk %016llx%016llx: the bytes that were already read do "
                   "not match its CRC64NVME, but a new read will be right",
                   (unsigned long long)chunk.id_hi,
                   (unsigned long long)chunk.id_lo);
}

/* Returns true if the current chunk's bytes must not come from a shard that its
 * proof has not seen. */
static bool fears_other_shards(const struct object_get *g)
{
    struct chunk_ref chunk = object_chunk_ref(&g->manifest, g->at.chunk);

    return g->checks_first || object_repair_distrusts(g->store, &chunk);
}

/* Takes the checked @chunk as the current one. */
static int adopt(struct object_get *g, struct object_bytes chunk,
                 const struct read_outcome *outcome, struct err *err)
{
    struct current *c = &g->current;

    CHECK(c->bytes.p == NULL);
    CHECK(chunk.len == g->manifest.chunks[g->at.chunk].bytes);
    drop_ahead(g);
    c->bytes = chunk;
    if (crc64nvme(0, chunk.p + c->given.begin, c->given.end - c->given.begin) !=
        c->given.crc64) {
        return fail_after_wrong_bytes(g, err);
    }
    c->is_proved = true;
    c->trusted =
        outcome->was_decoded && fears_other_shards(g) ? 0 : outcome->trusted;
    g->lacks_witness =
        outcome->was_decoded && (g->lacks_witness || outcome->was_widened);
    return 0;
}

/* Reads all of the current chunk into memory, and checks it. */
static int prove(struct object_get *g, struct err *err)
{
    struct chunk_read *r = NULL;
    struct read_outcome outcome;
    struct object_bytes chunk;
    int rc;

    if (!g->current.is_proved) {
        r = g->next_proof;
        g->next_proof = NULL;
    }
    if (r == NULL) {
        r = start_proof(g, g->at.chunk, false);
    }
    if (r == NULL) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    rc = object_read_take(r, &chunk, &outcome, err);
    if (rc != 0) {
        return rc;
    }
    return adopt(g, chunk, &outcome, err);
}

static int take_proved(struct object_get *g, size_t max,
                       struct object_bytes *out, struct err *err)
{
    struct current *c = &g->current;
    uint32_t n = next_bytes(g, &g->at, max);
    const uint8_t *stored;
    int rc = c->bytes.p == NULL ? prove(g, err) : 0;

    if (rc != 0) {
        return rc;
    }
    stored = c->bytes.p + span_of(g, &g->at, n).at;
    if (n == manifest_plain(&g->manifest, g->at.chunk)) {
        *out = c->bytes;
        c->bytes = (struct object_bytes){0};
    }
    rc = give(g, n, stored, out, err);
    if (!c->bytes.pooled && c->trusted != 0) {
        object_bytes_free(g->store, &c->bytes);
    }
    return rc;
}

/* Asks for the next chunk to prove while the caller works on this one. */
static void ask_next_proof(struct object_get *g)
{
    uint32_t next = g->at.chunk;
    uint64_t before_next = 0;

    if (g->current.is_proved) {
        before_next = manifest_plain(&g->manifest, next++) - g->at.in_chunk;
    }
    if (g->next_proof == NULL && g->at.left > before_next) {
        g->next_proof = start_proof(g, next, true);
    }
}

/* ---- taking ---- */

static int take_window(struct object_get *g, size_t max,
                       struct object_bytes *out, struct err *err)
{
    uint32_t n = next_bytes(g, &g->at, max);
    struct chunk_read *r = take_ahead(g, max, &n);
    struct read_outcome outcome;
    struct object_bytes bytes;
    int rc;

    if (r == NULL) {
        r = start(g, &g->at, n, false);
    }
    if (r == NULL) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    rc = object_read_take(r, &bytes, &outcome, err);
    if (rc == 0 && outcome.was_widened) {
        rc = adopt(g, bytes, &outcome, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (!outcome.was_widened) {
        *out = bytes;
        if (give(g, n, out->p, out, NULL) == 0) {
            return 0;
        }
    }
    /* If the window has failed a check, the proof finds the right bytes. */
    return take_proved(g, max, out, err);
}

int object_get_take(struct object_get *g, size_t max, struct object_bytes *out,
                    struct err *err)
{
    int rc;

    CHECK_OBJ(g, GET_MAGIC);
    CHECK(max > 0);
    *out = (struct object_bytes){0};
    if (g->at.left == 0) {
        return 0;
    }
    if (g->current.bytes.p != NULL || needs_proof(g)) {
        rc = take_proved(g, max, out, err);
    } else {
        rc = take_window(g, max, out, err);
    }
    if (rc != 0) {
        drop_ahead(g); /* it does not begin at the next byte */
    } else if (proves_all(g)) {
        ask_next_proof(g);
    } else if (g->current.bytes.p == NULL) {
        ask_ahead(g, max);
    }
    return rc;
}

/* As next_bytes, but to the end of a block if they go beyond one and on: none
 * is checked twice. */
static uint32_t next_blocks(const struct object_get *g,
                            const struct chunk_shape *shape, size_t max)
{
    uint32_t n = next_bytes(g, &g->at, max);
    uint32_t over = (g->at.in_chunk + n) % shape->piece_bytes % SHARD_BLOCK;

    return n < g->at.left && over < n ? n - over : n;
}

/* [@at, @at + @max) of the chunk, to the end of the piece; gives how many. */
static uint32_t read_now(const struct object_get *g,
                         const struct chunk_ref *chunk, uint32_t at,
                         uint32_t max, bool unchecked, uint8_t *out)
{
    const struct chunk_shape *shape = &chunk->shape;
    unsigned slot = shard_slot(shape, at / shape->piece_bytes);
    uint32_t begin = at % shape->piece_bytes;
    uint32_t left = shape->piece_bytes - begin;
    struct shard_get get = {
        .key = chunk_key(chunk, slot),
        .offset = begin,
        .length = left < max ? left : max,
        .out = out,
        .unchecked = unchecked,
    };

    return peers_get_now(g->store->options.peers,
                         object_drive(g->store, chunk, slot), &get)
               ? get.length
               : 0;
}

/* Has the catalogue a checksum of the next @n bytes? */
static bool has_checksum(const struct object_get *g, uint32_t n,
                         uint64_t *crc64)
{
    const struct manifest *m = &g->manifest;

    *crc64 = g->whole_slice ? m->slice.crc64 : m->chunks[g->at.chunk].crc64;
    return n ==
           (g->whole_slice ? m->slice.bytes : m->chunks[g->at.chunk].bytes);
}

/* What has a checksum of its own is read alone, without the rest of its blocks
 * and theirs. */
size_t object_get_now(struct object_get *g, void *out, size_t max)
{
    struct pack_shape packed;
    struct chunk_ref chunk;
    uint32_t want, n = 1, done = 0;
    struct given given;
    uint64_t crc64;
    bool whole;

    CHECK_OBJ(g, GET_MAGIC);
    if (g->at.left == 0 || g->ahead_count > 0 || g->current.is_proved ||
        proves_all(g) || is_packed(g, &g->at, &packed)) {
        return 0;
    }
    chunk = object_chunk_ref(&g->manifest, g->at.chunk);
    want = next_blocks(g, &chunk.shape, max);
    whole = has_checksum(g, want, &crc64);
    if (!whole && (g->whole_slice || needs_proof(g))) {
        return 0;
    }
    while (done < want && n > 0) {
        n = read_now(g, &chunk, g->at.in_chunk + done, want - done, whole,
                     (uint8_t *)out + done);
        done += n;
    }
    if (whole && (done < want || crc64nvme(0, out, want) != crc64)) {
        return 0;
    }
    given = g->current.given;
    if (!whole && !add_given(g, span_of(g, &g->at, done), out, &given)) {
        return 0;
    }
    move_on(g, done, &given);
    return done;
}

int object_get_read(struct object_get *g, void *out, size_t max, size_t *got,
                    struct err *err)
{
    struct object_bytes b;
    int rc = object_get_take(g, max, &b, err);

    *got = b.len;
    if (b.len > 0) {
        memcpy(out, b.p, b.len);
    }
    object_bytes_free(g->store, &b);
    return rc;
}

bool object_get_dispute(struct object_get *g)
{
    uint32_t end;
    bool any_wrong = false;

    CHECK_OBJ(g, GET_MAGIC);
    end = g->at.chunk + (g->at.in_chunk > 0);
    for (uint32_t i = end; i > g->first_chunk && i + 2 > end; i--) {
        struct chunk_ref chunk = object_chunk_ref(&g->manifest, i - 1);
        struct shard_comparison found;
        object_compare_shards(g->store, &chunk, true, &found, NULL);
        any_wrong = any_wrong || found.wrong != 0;
    }
    return any_wrong;
}

void object_get_close(struct object_get *g)
{
    struct object_store *s;

    if (g == NULL) {
        return;
    }
    CHECK_OBJ(g, GET_MAGIC);
    s = g->store;
    drop_ahead(g);
    object_read_drop(g->next_proof);
    object_bytes_free(s, &g->current.bytes);
    pthread_mutex_lock(&s->mutex);
    list_remove(&g->node);
    pthread_mutex_unlock(&s->mutex);
    manifest_free(&g->manifest);
    g->magic = 0;
    free(g);
}
