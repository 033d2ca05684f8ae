#include "object/object_put.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/threads/pool.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "object/chunk_code.h"
#include "object/chunk_write.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "object/object_internal.h"
#include "object/object_pins.h"
#include "object/pack.h"
#include "object/repair/object_mend.h"
#include "object/repair/object_recheck.h"

#define PUT_MAGIC 0x474f5055u
#define IN_FLIGHT_MAX 2
/* Groups looked at to find one whose drives are all up. */
#define GROUP_TRIES_MAX 16

enum put_state { PUT_OPEN, PUT_COMMITTED };

struct object_put {
    uint32_t magic;
    struct object_store *store;
    struct object_put_how how;
    _Atomic enum put_state state;
    atomic_bool doubted; /* object_doubt_puts */
    /* The chunks of these change under store->mutex, for object_doubt_puts. */
    struct manifest manifest;
    struct chunk_write *in_flight[IN_FLIGHT_MAX]; /* oldest first */
    unsigned in_flight_count;
    _Atomic uint32_t durable_count; /* the first chunks, no longer in flight */
    uint32_t block_capacity;        /* of manifest.blocks */
    int status;                     /* of an earlier chunk */
    struct err err;
    struct list_node node; /* in store->puts */
};

/* ---- groups ---- */

static unsigned count_well_slots(struct object_store *s, uint32_t group,
                                 unsigned slots)
{
    unsigned well = 0;

    for (unsigned slot = 0; slot < slots; slot++) {
        well += object_drive_is_well(s, object_group_drive(s, group, slot));
    }
    return well;
}

/* A group of the range at random whose drives are all up, else the one with
 * most of those looked at. */
static uint32_t choose_group(struct object_store *s,
                             const struct group_range *range)
{
    unsigned slots = (unsigned)range->policy.k + range->policy.m;
    uint32_t first = (uint32_t)(rng_u64() % range->count);
    uint32_t best = range->first + first;
    unsigned most = 0;

    for (uint32_t i = 0; i < range->count && i < GROUP_TRIES_MAX; i++) {
        uint32_t id = range->first + (first + i) % range->count;
        unsigned up = count_well_slots(s, id, slots);
        if (up == slots) {
            return id;
        }
        if (up > most) {
            most = up;
            best = id;
        }
    }
    return best;
}

/* Returns true if a chunk of @group would survive the loss of a drive, once the
 * shards that miss their homes were copied to all the other drives. */
static bool duplicates_suffice(struct object_store *s, uint32_t group,
                               const struct chunk_shape *shape)
{
    struct chunk_spread homes = {.shape = *shape};
    uint32_t homeless = 0;

    for (uint8_t slot = 0; slot < shape_shards(shape); slot++) {
        uint16_t drive = object_group_drive(s, group, slot);
        if (object_drive_is_well(s, drive)) {
            homes.copies[homes.count++] =
                (struct spread_copy){drive, slot, true};
        } else {
            homeless |= 1u << slot;
        }
    }
    for (unsigned i = 0; i < homes.count; i++) {
        uint32_t others = spread_slots(&homes, homes.copies[i].drive);
        if (!spread_decodes(shape, others | homeless)) {
            return false;
        }
    }
    return spread_decodes(shape, spread_slots_at_home(&homes));
}

static size_t count_well_drives(struct object_store *s)
{
    size_t count, well = 0;
    struct peer_info *all = object_all_drives(s, &count);

    for (size_t i = 0; i < count; i++) {
        well += object_drive_is_well(s, all[i].drive);
    }
    free(all);
    return well;
}

bool object_put_lacks_quorum(struct object_store *s)
{
    const struct group_table *t = s->table;
    const struct group_range *range = &t->ranges[0];
    struct chunk_shape shape =
        geometry_shape(range->policy, GEOMETRY_CHUNK_MAX);
    unsigned quorum = geometry_write_quorum(&shape);
    size_t well = count_well_drives(s);

    for (uint32_t id = range->first; id < range->first + range->count; id++) {
        if (count_well_slots(s, id, shape_shards(&shape)) >= quorum ||
            (well > 1 && duplicates_suffice(s, id, &shape))) {
            return false;
        }
    }
    return well * spread_substitute_max(&shape) < quorum;
}

struct object_put *object_put_open(struct object_store *s)
{
    return object_put_open_as(s, &(struct object_put_how){0});
}

struct object_put *object_put_open_as(struct object_store *s,
                                      const struct object_put_how *how)
{
    struct object_put *p = mem_alloc(sizeof *p);
    const struct group_range *range = object_groups(
        s, how->policy.k > 0 ? how->policy : s->options.policy, how->realm);

    p->magic = PUT_MAGIC;
    p->store = s;
    p->how = *how;
    if (range->realm != how->realm) {
        p->status =
            err_set(&p->err, ERR_UNAVAILABLE,
                    "this server does not yet know of a placement group in the "
                    "zones where the bucket may store data");
    }
    p->manifest.policy = range->policy;
    p->manifest.group = choose_group(s, range);
    if (p->status == 0 && how->background_bytes > 0) {
        p->status = object_space_choose(s, range, how->background_bytes,
                                        &p->manifest.group, &p->err);
    }
    p->manifest.id_hi = clock_real_ms() << 16 | (rng_u64() & 0xffff);
    p->manifest.id_lo = rng_u64() & ~MANIFEST_CHUNK_LO_MASK;
    pthread_mutex_lock(&s->mutex);
    list_push(&s->puts, &p->node);
    pthread_mutex_unlock(&s->mutex);
    return p;
}

struct object_put *object_put_open_failed(struct object_store *s, int status,
                                          const struct err *cause)
{
    struct object_put *p = object_put_open(s);

    CHECK(status != 0);
    p->status = status;
    p->err = *cause;
    return p;
}

bool object_put_in_flight(struct object_store *s, uint64_t hi, uint64_t lo)
{
    bool found = false;

    pthread_mutex_lock(&s->mutex);
    LIST_EACH (node, &s->puts) {
        const struct object_put *p = LIST_OF(node, struct object_put, node);
        found = found || (p->manifest.id_hi == hi && p->manifest.id_lo == lo);
    }
    pthread_mutex_unlock(&s->mutex);
    return found;
}

void object_put_list_groups(struct object_store *s, struct buf *out)
{
    pthread_mutex_lock(&s->mutex);
    LIST_EACH (node, &s->puts) {
        put_u32(out, LIST_OF(node, struct object_put, node)->manifest.group);
    }
    pthread_mutex_unlock(&s->mutex);
}

/* Appends the struct chunk_ref of each chunk that is durable. The store's mutex
 * is held. */
static void list_durable_chunks(const struct object_put *p, struct buf *out)
{
    for (uint32_t i = 0; i < p->durable_count; i++) {
        struct chunk_ref chunk = object_chunk_ref(&p->manifest, i);
        buf_append(out, &chunk, sizeof chunk);
    }
    for (unsigned i = 0; i < p->in_flight_count; i++) {
        const struct chunk_ref *chunk = chunk_write_at_rest(p->in_flight[i]);
        if (chunk != NULL) {
            buf_append(out, chunk, sizeof *chunk);
        }
    }
}

/* A slow upload may outlast several replacements of drives. So its chunks are
 * checked now, while they can still be rebuilt, and not only at its end. */
void object_doubt_puts(struct object_store *s)
{
    struct buf chunks = {0};

    atomic_store(&s->doubted_ms, clock_real_ms());
    pthread_mutex_lock(&s->mutex);
    LIST_EACH (node, &s->puts) {
        struct object_put *p = LIST_OF(node, struct object_put, node);
        p->doubted = true;
        list_durable_chunks(p, &chunks);
    }
    pthread_mutex_unlock(&s->mutex);
    for (size_t at = 0; at < chunks.len; at += sizeof(struct chunk_ref)) {
        struct chunk_ref chunk;
        memcpy(&chunk, chunks.data + at, sizeof chunk);
        object_repair_suspect(s, &chunk);
    }
    buf_free(&chunks);
}

bool object_has_doubted_put(struct object_store *s)
{
    bool found = false;

    pthread_mutex_lock(&s->mutex);
    LIST_EACH (node, &s->puts) {
        const struct object_put *p = LIST_OF(node, struct object_put, node);
        found = found || (p->doubted && p->state == PUT_COMMITTED);
    }
    pthread_mutex_unlock(&s->mutex);
    return found;
}

void object_puts_each(struct object_store *s,
                      void (*fn)(void *arg, uint64_t hi, uint64_t lo),
                      void *arg)
{
    pthread_mutex_lock(&s->mutex);
    LIST_EACH (node, &s->puts) {
        const struct object_put *p = LIST_OF(node, struct object_put, node);
        fn(arg, p->manifest.id_hi, p->manifest.id_lo);
    }
    pthread_mutex_unlock(&s->mutex);
}

/* ---- the chunks in flight ---- */

static void settle_oldest(struct object_put *p, bool unwanted)
{
    struct chunk_write *w = p->in_flight[0];
    struct err err = {{0}};
    int rc;

    CHECK(p->in_flight_count > 0);
    pthread_mutex_lock(&p->store->mutex);
    memmove(&p->in_flight[0], &p->in_flight[1],
            sizeof p->in_flight[0] * --p->in_flight_count);
    pthread_mutex_unlock(&p->store->mutex);
    rc = chunk_write_end(w, unwanted, &err);
    if (rc != 0 && p->status == 0) {
        p->status = rc;
        p->err = err;
    }
    p->durable_count += p->status == 0 && !unwanted;
}

/* Waits for the turn of a chunk of @bytes, and returns what it counts for. The
 * put first ends its earlier chunks, so that a hung drive cannot keep their
 * turns. If no turn comes in time, the drives' answers decide. */
static size_t await_turn(struct object_put *p, uint32_t bytes)
{
    struct object_store *s = p->store;
    struct chunk_shape shape = geometry_shape(p->manifest.policy, bytes);
    size_t all = geometry_buffer_bytes(&shape);

    if (bytes <= OBJECT_PUT_SMALL_BYTES) {
        return 0;
    }
    if (turns_take(s, all, 0)) {
        return all;
    }
    while (p->in_flight_count > 0) {
        settle_oldest(p, false);
    }
    return turns_take(s, all, s->options.put_timeout_ms) ? all : 0;
}

/* ---- the run ---- */

/* Pack the chunk in @buffer, if it pays; gives its bytes from now on. */
static uint32_t compress(struct object_put *p, uint8_t *buffer, uint32_t bytes,
                         uint32_t *plain)
{
    struct manifest *m = &p->manifest;
    uint32_t room = m->block_count + PACK_BLOCKS_MAX;
    uint32_t packed;

    if (p->block_capacity < room) {
        p->block_capacity = room + m->block_count;
        m->blocks =
            mem_realloc(m->blocks, p->block_capacity * sizeof m->blocks[0]);
    }
    packed = pack_chunk(p->store->packers, buffer, bytes, PACK_SHIFT,
                        m->blocks + m->block_count);
    *plain = packed > 0 ? bytes : 0;
    return packed > 0 ? packed : bytes;
}

static void add_to_manifest(struct object_put *p, uint64_t crc64,
                            uint32_t bytes, uint32_t plain)
{
    struct manifest *m = &p->manifest;

    pthread_mutex_lock(&p->store->mutex);
    m->chunks = array_grow(m->chunks, m->count, sizeof m->chunks[0]);
    m->chunks[m->count++] =
        (struct manifest_chunk){bytes, crc64, plain, m->block_count};
    pthread_mutex_unlock(&p->store->mutex);
    m->shift = plain > 0 ? PACK_SHIFT : m->shift;
    m->block_count += plain > 0 ? pack_blocks(plain, m->shift) : 0;
}

static int failed(const struct object_put *p, struct err *err)
{
    if (err != NULL) {
        *err = p->err;
    }
    return p->status;
}

/* A buffer is as the policy of the store needs it; another policy may need a
 * larger one. */
static int widen(struct object_put *p, void *buffer, size_t buffer_bytes,
                 uint32_t bytes, struct object_bytes *out, struct err *err)
{
    struct chunk_shape shape = geometry_shape(p->manifest.policy, bytes);
    size_t need = chunk_code_bytes(&shape);

    *out = (struct object_bytes){0};
    if (need <= buffer_bytes) {
        return 0;
    }
    if (!object_bytes_new(p->store, need, false, out)) {
        return err_set(err, ERR_NOMEM, "no memory for a chunk");
    }
    memcpy(out->p, buffer, bytes);
    return 0;
}

int object_put_write(struct object_put *p, void *buffer, uint32_t buffer_for,
                     uint32_t bytes, const uint64_t *crc64, struct err *err)
{
    struct chunk_write_input in = {
        .buffer = buffer,
        .buffer_bytes = object_buffer_bytes(p->store, buffer_for),
        .frees = p->how.frees,
        .background = p->how.background_bytes > 0};
    struct chunk_write *w;
    uint32_t plain = 0;

    CHECK_OBJ(p, PUT_MAGIC);
    CHECK(p->state == PUT_OPEN);
    CHECK(bytes >= 1 && bytes <= buffer_for);
    if (p->in_flight_count == IN_FLIGHT_MAX) {
        settle_oldest(p, false);
    }
    if (p->status == 0 && in.background) {
        p->status = object_space_claim(p->store, p->manifest.policy,
                                       p->manifest.group, bytes, &p->err);
    }
    if (p->status != 0) {
        return failed(p, err);
    }
    if (p->manifest.count == MANIFEST_CHUNKS_MAX) {
        return err_set(err, ERR_LIMIT, "an upload may have at most %u chunks",
                       MANIFEST_CHUNKS_MAX);
    }
    if (!p->how.frees) {
        pins_await_space(p->store);
    }
    if (p->how.compress) {
        bytes = compress(p, buffer, bytes, &plain);
    }
    if (widen(p, buffer, in.buffer_bytes, bytes, &in.wide, err) != 0) {
        return ERR_NOMEM;
    }
    if (in.wide.p != NULL) {
        pool_put(p->store->options.pool, buffer, in.buffer_bytes);
        in.buffer = in.wide.p;
    }
    in.turn_bytes = await_turn(p, bytes);
    add_to_manifest(
        p,
        crc64 != NULL && plain == 0 ? *crc64 : crc64nvme(0, in.buffer, bytes),
        bytes, plain);
    in.ref = object_chunk_ref(&p->manifest, p->manifest.count - 1);
    w = chunk_write_start(p->store, &in);
    pthread_mutex_lock(&p->store->mutex);
    p->in_flight[p->in_flight_count++] = w;
    pthread_mutex_unlock(&p->store->mutex);
    return 0;
}

int object_put_commit(struct object_put *p, uint64_t bytes,
                      struct buf *manifest, struct err *err)
{
    CHECK_OBJ(p, PUT_MAGIC);
    CHECK(p->state == PUT_OPEN);
    CHECK(p->manifest.count > 0);
    while (p->in_flight_count > 0) {
        settle_oldest(p, false);
    }
    if (p->status == 0 &&
        (p->doubted || object_is_unwatched(p->store, &p->manifest))) {
        p->status =
            object_recheck(p->store, &p->manifest,
                           clock_mono_ms() + RECHECK_REPAIR_MS, &p->err);
    }
    if (p->status != 0) {
        return failed(p, err);
    }
    CHECK(manifest_bytes(&p->manifest) == bytes);
    manifest_encode(&p->manifest, manifest);
    p->state = PUT_COMMITTED;
    return 0;
}

static void put_free(struct object_put *p)
{
    struct object_store *s = p->store;

    pthread_mutex_lock(&s->mutex);
    list_remove(&p->node);
    pthread_mutex_unlock(&s->mutex);
    manifest_free(&p->manifest);
    p->magic = 0;
    free(p);
}

/* Delete what was written; what a drive does not delete is an orphan. */
static void undo(struct object_put *p)
{
    struct buf manifest = {0};

    p->durable_count = 0; /* nothing is to be rebuilt */
    while (p->in_flight_count > 0) {
        settle_oldest(p, true);
    }
    if (p->manifest.count > 0) {
        manifest_encode(&p->manifest, &manifest);
        object_delete(p->store, manifest.data, manifest.len, NULL);
        buf_free(&manifest);
    }
}

void object_put_run(const struct object_put *p, uint64_t *hi, uint64_t *lo)
{
    CHECK_OBJ(p, PUT_MAGIC);
    *hi = p->manifest.id_hi;
    *lo = p->manifest.id_lo;
}

void object_put_close(struct object_put *p, int stored)
{
    CHECK_OBJ(p, PUT_MAGIC);
    CHECK(p->state == PUT_COMMITTED);
    if (!stored) {
        undo(p);
    }
    for (uint32_t i = 0; stored && p->doubted && i < p->manifest.count; i++) {
        struct chunk_ref chunk = object_chunk_ref(&p->manifest, i);
        object_repair_suspect(p->store, &chunk);
    }
    put_free(p);
}

void object_put_abort(struct object_put *p)
{
    CHECK_OBJ(p, PUT_MAGIC);
    CHECK(p->state == PUT_OPEN);
    undo(p);
    put_free(p);
}
