#include "meta/tables/classes/command_away.h"

#include <string.h>

#include "base/check.h"
#include "meta/tables/classes/away_slice.h"
#include "meta/tables/events/event.h"
#include "meta/tables/objects/command_object.h"

/* Of a manifest: command_away.h. */
#define VERSION 4
#define NO_GROUP UINT32_MAX
#define FLAG_SEALED 1
#define FLAG_MD5 2
#define RUN_LOW_BITS 0xffffffu

/* ---- manifests ---- */

bool command_is_away(const void *manifest, size_t len)
{
    const uint8_t *p = manifest;

    return p != NULL && len >= COMMAND_RUN_SIZE && p[0] == VERSION &&
           load_u32(p + 4) == NO_GROUP;
}

void command_away_encode(const struct meta_away *a, struct buf *out)
{
    put_u8(out, VERSION);
    put_u8(out, a->sealed ? FLAG_SEALED : a->has_md5 ? FLAG_MD5 : 0);
    put_u8(out, a->piece_shift);
    put_u8(out, away_slice_is(a));
    put_u32(out, NO_GROUP);
    put_bytes(out, a->id, sizeof a->id);
    put_u64(out, a->bytes);
    put_blob(out, a->copy.p, a->copy.len);
    put_text(out, a->place);
    put_text(out, a->remote);
    put_text(out, a->bucket);
    put_text(out, a->key);
    if (a->sealed) {
        put_blob(out, a->wrapped.p, a->wrapped.len);
        if (away_slice_is(a)) {
            put_u64(out, a->offset);
            put_u64(out, a->object_bytes);
        }
        return;
    }
    put_text(out, a->version);
    put_text(out, a->etag);
    put_u64(out, a->offset);
    put_u64(out, a->object_bytes);
    if (a->has_md5) {
        put_bytes(out, a->md5, sizeof a->md5);
    }
}

/* Copies a text of at least @min bytes into the zeroed array @out. */
static void take_text(struct wire_reader *r, size_t min, char *out, size_t size)
{
    size_t len = 0;
    const uint8_t *p = get_blob(r, size - 1, &len);

    if (p == NULL || len < min || memchr(p, 0, len) != NULL) {
        wire_fail(r);
        return;
    }
    memcpy(out, p, len);
}

static void take_bytes(struct wire_reader *r, uint8_t *out, size_t len)
{
    const uint8_t *p = get_bytes(r, len);

    if (p != NULL) {
        memcpy(out, p, len);
    }
}

static bool take_sealed(struct wire_reader *r, struct meta_away *a)
{
    a->wrapped.p = get_blob(r, META_AWAY_WRAPPED_MAX, &a->wrapped.len);
    return a->piece_shift >= META_AWAY_SHIFT_MIN &&
           a->piece_shift <= META_AWAY_SHIFT_MAX &&
           (a->copy.len == 0 || (a->copy.len >= COMMAND_RUN_SIZE &&
                                 !command_is_away(a->copy.p, a->copy.len)));
}

static bool take_extent(struct wire_reader *r, struct meta_away *a)
{
    a->offset = get_u64(r);
    a->object_bytes = get_u64(r);
    return a->offset <= a->object_bytes &&
           a->bytes <= a->object_bytes - a->offset;
}

static bool take_slice(struct wire_reader *r, struct meta_away *a)
{
    return a->sealed && take_extent(r, a) &&
           a->object_bytes <= (uint64_t)1 << a->piece_shift;
}

static bool take_plain(struct wire_reader *r, struct meta_away *a)
{
    take_text(r, 0, a->version, sizeof a->version);
    take_text(r, 0, a->etag, sizeof a->etag);
    if (!take_extent(r, a)) {
        return false;
    }
    if (a->has_md5) {
        take_bytes(r, a->md5, sizeof a->md5);
    }
    return a->piece_shift == 0 && a->copy.len == 0;
}

bool command_away_decode(const void *manifest, size_t len,
                         struct meta_away *out)
{
    const uint8_t *p = manifest;
    struct wire_reader r;
    bool good;

    if (!command_is_away(manifest, len) || p[1] > FLAG_MD5 || p[3] > 1) {
        return false;
    }
    memset(out, 0, sizeof *out);
    out->sealed = p[1] == FLAG_SEALED;
    out->has_md5 = p[1] == FLAG_MD5;
    out->piece_shift = p[2];
    wire_init(&r, p + 8, len - 8);
    take_bytes(&r, out->id, sizeof out->id);
    out->bytes = get_u64(&r);
    out->copy.p = get_blob(&r, META_COMMAND_MAX, &out->copy.len);
    take_text(&r, 1, out->place, sizeof out->place);
    take_text(&r, 1, out->remote, sizeof out->remote);
    take_text(&r, 1, out->bucket, sizeof out->bucket);
    take_text(&r, 1, out->key, sizeof out->key);
    good = wire_ok(&r) &&
           (out->sealed ? take_sealed(&r, out) : take_plain(&r, out)) &&
           (p[3] == 0 || take_slice(&r, out));
    return good && wire_done(&r) && out->bytes > 0 && out->bytes <= INT64_MAX &&
           (load_u64(out->id + 8) & RUN_LOW_BITS) == 0;
}

bool command_away_is_sound(const struct command_bytes *manifest)
{
    struct meta_away a;

    return !command_is_away(manifest->p, manifest->len) ||
           (command_away_decode(manifest->p, manifest->len, &a) &&
            (!a.sealed || a.wrapped.len > 0));
}

/* ---- commands ---- */

bool command_away_is_new(const void *manifest)
{
    const struct command_bytes *bytes = manifest;
    struct meta_away a;

    return command_away_decode(bytes->p, bytes->len, &a) && a.sealed &&
           !away_slice_is(&a) && a.wrapped.len == 0 && a.copy.len == 0;
}

void command_away_begin(struct buf *out, const struct meta_away *a,
                        uint64_t time_ms)
{
    struct buf manifest = {0};

    command_away_encode(a, &manifest);
    COMMAND(out, AWAY_BEGIN, .manifest = bytes_of_buf(&manifest),
            .time_ms = time_ms);
    buf_free(&manifest);
}

bool command_is_class_event(const void *type)
{
    return event_is_of_class(*(const unsigned *)type);
}

bool command_place_is_valid(const void *place)
{
    const struct command_version_place *c = place;

    return (c->flags & ~PLACE_HAS_EVENT) == 0 &&
           (c->manifest.len == 0 || (c->manifest.len >= COMMAND_RUN_SIZE &&
                                     command_away_is_sound(&c->manifest)));
}

void command_place_swap(struct command_version_place *c,
                        struct command_bytes old, struct command_bytes new)
{
    if (new.len == 0) {
        return;
    }
    CHECK(old.len >= COMMAND_RUN_SIZE);
    c->run_hi = load_u64(old.p + 8);
    c->run_lo = load_u64(old.p + 16) & ~(uint64_t)RUN_LOW_BITS;
    c->manifest = new;
}
