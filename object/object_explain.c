#include "object/object_explain.h"

#include "base/err.h"
#include "base/mem.h"
#include "erasure/codec.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_internal.h"

static enum object_shard_state look(struct object_store *s, uint16_t drive,
                                    const struct shard_key *key)
{
    struct shard_info info;

    switch (peers_stat(s->options.peers, drive, key, &info, NULL)) {
        case 0:
            return info.damaged ? OBJECT_SHARD_LOST : OBJECT_SHARD_HERE;
        case ERR_NOT_FOUND:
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
        struct shard_key key = chunk_key(&chunk, slot);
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
        shard.state = look(s, shard.drive, &key);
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
                      bool *silent)
{
    uint32_t have = 0;

    for (unsigned i = 0; i < shape_shards(&chunk->shape); i++) {
        unsigned slot = shard_slot(&chunk->shape, i);
        struct shard_key key = chunk_key(chunk, slot);
        enum object_shard_state state =
            look(s, object_drive(s, chunk, slot), &key);
        have |= (uint32_t)(state == OBJECT_SHARD_HERE) << i;
        *silent = *silent || state == OBJECT_SHARD_SILENT;
    }
    return have;
}

/* Returns true if a shard of the chunk is on its drive, but cannot be read now.
 * Unlike a wrong checksum, such an error may pass. */
static bool has_unreadable_shard(struct object_store *s,
                                 const struct chunk_ref *chunk)
{
    for (unsigned i = 0; i < shape_shards(&chunk->shape); i++) {
        unsigned slot = shard_slot(&chunk->shape, i);
        uint16_t drive = object_drive(s, chunk, slot);
        struct shard_key key = chunk_key(chunk, slot);
        struct shard_info info;
        int rc = drive_is_hung(s->pulse, drive, PULSE_READ)
                     ? ERR_TIMEOUT
                     : peers_verify(s->options.peers, drive, &key, &info, NULL);
        if (rc != 0 && rc != ERR_NOT_FOUND && rc != ERR_CORRUPT) {
            return true;
        }
    }
    return false;
}

static int check_chunk(struct object_store *s, const struct chunk_ref *chunk,
                       bool *silent, struct err *err)
{
    uint32_t all = (1u << shape_shards(&chunk->shape)) - 1, read;
    bool away = false;
    struct object_bytes bytes = {0};
    int rc;

    if (codec_plan(codec_of(&chunk->shape), found(s, chunk, &away), all, &read,
                   NULL) == 0) {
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
    *silent = *silent || away || has_unreadable_shard(s, chunk);
    return ERR_UNAVAILABLE;
}

int object_check(struct object_store *s, const void *manifest, size_t len,
                 bool *silent, struct err *err)
{
    struct manifest m;
    int rc = manifest_decode(manifest, len, &m, err);

    *silent = false;
    if (rc != 0) {
        return rc;
    }
    for (uint32_t i = 0; i < m.count && rc == 0; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m, i);
        rc = check_chunk(s, &chunk, silent, err);
        if (rc != 0) {
            err_wrap(err, rc, "chunk %u of %u", i, m.count);
        }
    }
    manifest_free(&m);
    return rc;
}
