#include "object/object_index.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_internal.h"

_Static_assert(MANIFEST_CHUNKS_MAX <= MANIFEST_CHUNK_LO_MASK,
               "no upload can write what passes as an index");

/* Requests for one index. They live until the last drive has answered. */
struct requests {
    struct object_store *store;
    struct latch latch;
    atomic_uint refs, good;
    unsigned count;
    struct request_to_drive {
        struct shard_put put;
        struct shard_get get;
        struct requests *all;
    } to[GEOMETRY_M_MAX + 1];
    uint8_t bytes[];
};

static struct requests *requests_new(struct object_store *s, size_t bytes)
{
    struct requests *r = mem_alloc(sizeof *r + bytes);

    r->store = s;
    latch_init(&r->latch);
    atomic_store(&r->refs, 1);
    return r;
}

static void requests_unref(struct requests *r)
{
    if (atomic_fetch_sub(&r->refs, 1) == 1) {
        latch_close(&r->latch);
        free(r);
    }
}

static struct request_to_drive *requests_add(struct requests *r)
{
    r->to[r->count].all = r;
    atomic_fetch_add(&r->refs, 1);
    atomic_fetch_add(&r->store->pending, 1);
    return &r->to[r->count++];
}

static void answered(struct requests *r, int status)
{
    struct object_store *s = r->store;

    atomic_fetch_add(&r->good, status == 0);
    latch_signal(&r->latch);
    requests_unref(r);
    atomic_fetch_sub(&s->pending, 1);
}

static void on_put(struct shard_put *put, int status, const struct err *err)
{
    (void)err;
    answered(LIST_OF(put, struct request_to_drive, put)->all, status);
}

static void on_get(struct shard_get *get, int status, const struct err *err)
{
    (void)err;
    answered(LIST_OF(get, struct request_to_drive, get)->all, status);
}

static struct shard_key key_of(const struct manifest *m, unsigned slot)
{
    return manifest_shard(m, MANIFEST_CHUNK_LO_MASK, slot);
}

static unsigned slots_of(const struct manifest *m)
{
    return (unsigned)m->policy.k + m->policy.m;
}

bool object_is_index(const struct shard_key *key)
{
    return (key->lo & MANIFEST_CHUNK_LO_MASK) == MANIFEST_CHUNK_LO_MASK;
}

bool object_index_put(struct object_store *s, const struct manifest *m,
                      const struct buf *index, bool frees)
{
    const struct chunk_shape copies = geometry_shape(m->policy, 1);
    struct requests *r = requests_new(s, index->len);
    const struct shard_checksum checksum = {true,
                                            crc32c(0, index->data, index->len)};
    bool stored;

    memcpy(r->bytes, index->data, index->len);
    for (unsigned slot = 0; slot < slots_of(m) && r->count <= copies.m;
         slot++) {
        uint16_t drive = object_group_drive(s, m->group, slot);
        if (object_drive_answers(s, drive, PULSE_WRITE)) {
            struct shard_put *put = &requests_add(r)->put;
            *put = (struct shard_put){.key = key_of(m, slot),
                                      .group = m->group,
                                      .data = r->bytes,
                                      .length = (uint32_t)index->len,
                                      .checksum = checksum,
                                      .frees = frees,
                                      .done = on_put};
            peers_put(s->options.peers, drive, put);
        }
    }
    object_latch_wait(s, &r->latch, r->count, s->options.put_timeout_ms);
    stored = atomic_load(&r->good) >= geometry_write_quorum(&copies);
    requests_unref(r);
    return stored;
}

int object_index_get(struct object_store *s, uint16_t drive,
                     const struct shard_info *shard, struct buf *out,
                     struct err *err)
{
    struct requests *r = requests_new(s, shard->length);
    struct shard_get *get = &requests_add(r)->get;
    int rc = 0;

    *get = (struct shard_get){.key = shard->key,
                              .length = shard->length,
                              .out = r->bytes,
                              .done = on_get};
    peers_get(s->options.peers, drive, get);
    object_latch_wait(s, &r->latch, 1, s->options.get_timeout_ms);
    if (atomic_load(&r->good) > 0) {
        buf_append(out, r->bytes, shard->length);
    } else {
        rc = err_set(err, ERR_IO,
                     "drive %u: the index of a shared chunk cannot be read",
                     (unsigned)drive);
    }
    requests_unref(r);
    return rc;
}

void object_index_delete(struct object_store *s, const struct manifest *m)
{
    for (unsigned slot = 0; slot < slots_of(m); slot++) {
        uint16_t drive = object_group_drive(s, m->group, slot);
        struct shard_key key = key_of(m, slot);
        /* Otherwise a copy stays, as an orphan. */
        if (object_drive_answers(s, drive, PULSE_WRITE)) {
            object_forget_shard(s, drive, &key);
        }
    }
}
