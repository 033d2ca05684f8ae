#include "object/object_explain.h"

#include "base/err.h"
#include "base/mem.h"
#include "erasure/codec.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_internal.h"

/* With @reads, the drive reads the shard and checks its checksums. Unlike a
 * wrong checksum, a read error may pass, so it counts as silence. */
static enum object_shard_state look(struct object_store *s,
                                    const struct chunk_ref *chunk,
                                    unsigned slot, bool reads)
{
    uint16_t drive = object_drive(s, chunk, slot);
    struct shard_key key = chunk_key(chunk, slot);
    struct shard_info info;

    if (reads && drive_is_hung(s->pulse, drive, PULSE_READ)) {
        return OBJECT_SHARD_SILENT;
    }
    switch (reads ? peers_verify(s->options.peers, drive, &key, &info, NULL)
                  : peers_stat(s->options.peers, drive, &key, &info, NULL)) {
        case 0:
            return info.damaged ? OBJECT_SHARD_LOST : OBJECT_SHARD_HERE;
        case ERR_NOT_FOUND:
        case ERR_CORRUPT:
            return OBJECT_SHARD_LOST;
        default:
            return OBJECT_SHARD_SILENT;
    }
}

static void explain_chunk(
    struct object_store *s, const struct manifest *m, uint32_t index,
    void (*fn)(void *arg, const struct object_shard *shard), void *arg)
{
    struct chunk_ref chunk = object_chunk_ref(m, index);

    for (unsigned i = 0; i < shape_shards(&chunk.shape); i++) {
        unsigned slot = shard_slot(&chunk.shape, i);
        struct object_shard shard = {
            .chunk = index,
            .chunks = m->count,
            .chunk_bytes = chunk.bytes,
            .plain_bytes = m->chunks[index].plain,
            .slice_at = m->slice.at,
            .slice_bytes = m->slice.bytes,
            .group = chunk.group,
            .policy = m->policy,
            .id_hi = chunk.id_hi,
            .id_lo = chunk.id_lo,
            .slot = (uint8_t)slot,
            .parity = slot >= m->policy.k,
            .drive = object_drive(s, &chunk, slot),
            .bytes = geometry_shard_bytes(&chunk.shape, slot)};
        shard.state = look(s, &chunk, slot, false);
        fn(arg, &shard);
    }
}

int object_explain(struct object_store *s, const void *manifest, size_t len,
                   uint32_t first, uint32_t max,
                   void (*fn)(void *arg, const struct object_shard *shard),
                   void *arg, struct err *err)
{
    struct manifest m;
    int rc = manifest_decode(manifest, len, &m, err);

    if (rc != 0) {
        return rc;
    }
    for (uint32_t i = first; i < m.count && i - first < max; i++) {
        explain_chunk(s, &m, i, fn, arg);
    }
    manifest_free(&m);
    return 0;
}

/* Shards of the chunk that are where they belong. */
static uint32_t found(struct object_store *s, const struct chunk_ref *chunk,
                      bool reads, bool *silent)
{
    uint32_t have = 0;

    for (unsigned i = 0; i < shape_shards(&chunk->shape); i++) {
        enum object_shard_state state =
            look(s, chunk, shard_slot(&chunk->shape, i), reads);
        have |= (uint32_t)(state == OBJECT_SHARD_HERE) << i;
        *silent = *silent || state == OBJECT_SHARD_SILENT;
    }
    return have;
}

static int check_chunk(struct object_store *s, const struct chunk_ref *chunk,
                       bool reads, bool *silent, struct err *err)
{
    uint32_t all = (1u << shape_shards(&chunk->shape)) - 1, read;
    bool away = false;
    struct object_bytes bytes = {0};
    int rc;

    if (!reads &&
        codec_plan(codec_of(&chunk->shape), found(s, chunk, false, &away), all,
                   &read, NULL) == 0) {
        return 0;
    }
    rc = object_read_chunk(s, chunk, &bytes, err);
    if (rc == ERR_NOMEM) {
        return err_set(err, ERR_BUSY, "no memory to read a chunk");
    }
    object_bytes_free(s, &bytes);
    if (rc == 0) {
        return 0;
    }
    *silent = away;
    found(s, chunk, true, silent);
    return ERR_UNAVAILABLE;
}

int object_check(struct object_store *s, const void *manifest, size_t len,
                 bool reads, bool *silent, struct err *err)
{
    struct manifest m;
    int rc = manifest_decode(manifest, len, &m, err);

    *silent = false;
    if (rc != 0) {
        return rc;
    }
    for (uint32_t i = 0; i < m.count && rc == 0; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m, i);
        rc = check_chunk(s, &chunk, reads, silent, err);
        if (rc != 0) {
            err_wrap(err, rc, "chunk %u of %u", i, m.count);
        }
    }
    manifest_free(&m);
    return rc;
}
