#include "meta/command/command_bundle.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/command/command_internal.h"
#include "meta/command/partition.h"

/* Of a manifest: docs/DISK.md. */
#define VERSION 3
#define SLICE_AT 28
#define SHIFT_AT 44
#define STORED_AT 45
#define PLAIN_AT 57
#define SLICED_BYTES 57 /* at least */

#define BUNDLED_BYTES 40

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

static void put_move(struct buf *out, const struct meta_content *content,
                     const struct command_bundled *bodies, size_t count,
                     uint64_t time_ms)
{
    CHECK(count > 0 && count <= META_BUNDLE_BODIES_MAX);
    command_put_content(out, content);
    put_u64(out, time_ms);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_u64(out, bodies[i].body);
        put_u64(out, bodies[i].run_hi);
        put_u64(out, bodies[i].run_lo);
        put_u32(out, bodies[i].slice.at);
        put_u32(out, bodies[i].slice.bytes);
        put_u64(out, bodies[i].slice.crc64);
    }
}

void command_bundle_move(struct buf *out, const struct meta_content *content,
                         const struct command_bundled *bodies, size_t count,
                         uint64_t time_ms)
{
    command_put_head(out, COMMAND_BUNDLE_MOVE);
    put_move(out, content, bodies, count, time_ms);
}

void command_bundle_rewrite(struct buf *out, const struct meta_content *content,
                            const struct command_bundled *bodies, size_t count,
                            uint64_t time_ms)
{
    command_put_head(out, COMMAND_BUNDLE_REWRITE);
    put_move(out, content, bodies, count, time_ms);
}

void command_bundle_hole(struct buf *out, unsigned partition,
                         const struct meta_content *content, uint64_t time_ms)
{
    command_put_head(out, COMMAND_BUNDLE_HOLE);
    command_put_content(out, content);
    put_u64(out, time_ms);
    put_u64(out, partition_mark(0, partition));
}

void command_bundled_at(const struct command *c, uint32_t i,
                        struct command_bundled *out)
{
    const uint8_t *p = c->items.p + (size_t)i * BUNDLED_BYTES;

    CHECK(i < c->count);
    out->body = load_u64(p);
    out->run_hi = load_u64(p + 8);
    out->run_lo = load_u64(p + 16);
    out->slice = (struct command_slice){load_u32(p + 24), load_u32(p + 28),
                                        load_u64(p + 32)};
}

/* Every slice lies within the chunk, and no body has that already. */
static bool bodies_fit(const struct command *c)
{
    uint32_t all = command_slice_of(c->content.p);
    uint64_t hi = load_u64(c->content.p + 8), lo = load_u64(c->content.p + 16);

    for (uint32_t i = 0; i < c->count; i++) {
        struct command_bundled b;
        command_bundled_at(c, i, &b);
        if (b.slice.bytes == 0 || b.slice.at > all ||
            b.slice.bytes > all - b.slice.at ||
            (b.run_hi == hi && b.run_lo == lo)) {
            return false;
        }
    }
    return true;
}

void decode_bundle(struct decoder *d, struct command *c)
{
    decode_content(d, c);
    if (!wire_ok(&d->r) || c->kind != COMMAND_MANIFEST ||
        !command_is_slice(&c->content)) {
        wire_fail(&d->r);
        return;
    }
    decode_time(d, c);
    if (c->type == COMMAND_BUNDLE_HOLE) {
        decode_note(d, "partition");
        c->body = get_u64(&d->r);
        return;
    }
    decode_note(d, "bodies");
    c->count = get_u32(&d->r);
    if (c->count < 1 || c->count > META_BUNDLE_BODIES_MAX) {
        wire_fail(&d->r);
        return;
    }
    c->items.len = (size_t)c->count * BUNDLED_BYTES;
    c->items.p = get_bytes(&d->r, c->items.len);
    if (c->items.p == NULL || !bodies_fit(c)) {
        wire_fail(&d->r);
        return;
    }
    c->body = load_u64(c->items.p); /* says the partition of all */
}
