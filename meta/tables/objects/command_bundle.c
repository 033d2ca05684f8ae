#include "meta/tables/objects/command_bundle.h"

/* Of a manifest: docs/internals/DISK.md. */
#define VERSION 3
#define SLICE_AT 28
#define SHIFT_AT 44
#define STORED_AT 45
#define PLAIN_AT 57
#define SLICED_BYTES 57 /* at least */

/* ---- manifests ---- */

bool command_is_slice(const struct command_bytes *manifest)
{
    return manifest->len >= SLICED_BYTES && manifest->p[0] == VERSION;
}

struct command_slice command_slice_get(const uint8_t *manifest)
{
    return (struct command_slice){load_u32(manifest + SLICE_AT),
                                  load_u32(manifest + SLICE_AT + 4),
                                  load_u64(manifest + SLICE_AT + 8)};
}

void command_slice_set(uint8_t *manifest, const struct command_slice *slice)
{
    store_u32(manifest + SLICE_AT, slice->at);
    store_u32(manifest + SLICE_AT + 4, slice->bytes);
    store_u64(manifest + SLICE_AT + 8, slice->crc64);
}

uint32_t command_slice_of(const uint8_t *manifest)
{
    uint32_t plain =
        manifest[SHIFT_AT] != 0 ? load_u32(manifest + PLAIN_AT) : 0;

    return plain != 0 ? plain : load_u32(manifest + STORED_AT);
}

/* ---- commands ---- */

/* Every slice lies within the chunk, and no body has that chunk already. */
bool command_bundle_is_valid(const void *move)
{
    const struct command_bundle_move *c = move;
    const uint8_t *manifest = c->content.bytes.p;
    struct command_list rest = c->bodies;
    struct command_bundled b;

    if (c->content.kind != COMMAND_MANIFEST ||
        !command_is_slice(&c->content.bytes)) {
        return false;
    }
    while (COMMAND_NEXT(&rest, &b)) {
        if ((uint64_t)b.slice.at + b.slice.bytes > command_slice_of(manifest) ||
            (b.run_hi == load_u64(manifest + 8) &&
             b.run_lo == load_u64(manifest + 16))) {
            return false;
        }
    }
    return true;
}
