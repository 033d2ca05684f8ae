#include "meta/command/command_away.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/command/command_internal.h"
#include "meta/command/command_move.h"
#include "meta/command/event.h"

/* Of a manifest: docs/DISK.md. */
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
    put_u8(out, 0);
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

static bool take_plain(struct wire_reader *r, struct meta_away *a)
{
    take_text(r, 0, a->version, sizeof a->version);
    take_text(r, 0, a->etag, sizeof a->etag);
    a->offset = get_u64(r);
    a->object_bytes = get_u64(r);
    if (a->has_md5) {
        take_bytes(r, a->md5, sizeof a->md5);
    }
    return a->piece_shift == 0 && a->copy.len == 0 &&
           a->offset <= a->object_bytes &&
           a->bytes <= a->object_bytes - a->offset;
}

bool command_away_decode(const void *manifest, size_t len,
                         struct meta_away *out)
{
    const uint8_t *p = manifest;
    struct wire_reader r;
    bool good;

    if (!command_is_away(manifest, len) || p[1] > FLAG_MD5 || p[3] != 0) {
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
           (out->sealed ? take_sealed(&r, out) : take_plain(&r, out));
    return good && wire_done(&r) && out->bytes > 0 && out->bytes <= INT64_MAX &&
           (load_u64(out->id + 8) & RUN_LOW_BITS) == 0;
}

/* ---- commands ---- */

void command_away_begin(struct buf *out, const struct meta_away *a,
                        uint64_t time_ms)
{
    struct buf manifest = {0};

    CHECK(a->sealed && a->wrapped.len == 0);
    command_away_encode(a, &manifest);
    command_put_head(out, COMMAND_AWAY_BEGIN);
    put_blob(out, manifest.data, manifest.len);
    put_u64(out, time_ms);
    buf_free(&manifest);
}

void command_away_change(struct buf *out, const char *place,
                         enum meta_away_change change, const uint8_t *ids,
                         size_t count)
{
    CHECK(count > 0 && count <= META_AWAY_BATCH_MAX);
    command_put_head(out, COMMAND_AWAY_CHANGE);
    put_text(out, place);
    put_u8(out, (uint8_t)change);
    put_blob(out, ids, count * META_AWAY_ID);
}

/* This bit of the part's number says that an event follows the time. */
#define PLACE_HAS_EVENT 0x80000000u

static void put_place(struct buf *out, enum command_type type,
                      const struct command_place *p, uint64_t time_ms)
{
    static const uint8_t no_run[COMMAND_RUN_SIZE];
    const uint8_t *run = p->manifest.len > 0 ? p->read_manifest.p : no_run;

    CHECK(p->manifest.len == 0 || p->read_manifest.len >= COMMAND_RUN_SIZE);
    command_put_head(out, type);
    put_text(out, p->bucket);
    put_text(out, p->key);
    put_u64(out, p->version);
    put_u64(out, p->body);
    put_blob(out, p->read_attrs.p, p->read_attrs.len);
    put_blob(out, p->attrs.p, p->attrs.len);
    put_u32(out, p->part | (p->event != NULL ? PLACE_HAS_EVENT : 0));
    put_u64(out, load_u64(run + 8));
    put_u64(out, load_u64(run + 16) & ~(uint64_t)RUN_LOW_BITS);
    put_blob(out, p->manifest.p, p->manifest.len);
    put_u64(out, time_ms);
    if (p->event != NULL) {
        put_u8(out, (uint8_t)p->event->type);
        put_text(out, p->event->class);
        put_u64(out, p->event->expires_ms);
    }
}

void command_version_place(struct buf *out, const struct command_place *p,
                           uint64_t time_ms)
{
    put_place(out, COMMAND_VERSION_PLACE, p, time_ms);
}

void command_move_repair(struct buf *out, const struct command_place *p,
                         const char *check, bool proven, uint64_t time_ms)
{
    put_place(out, COMMAND_MOVE_REPAIR, p, time_ms);
    put_text(out, check);
    put_u8(out, proven);
}

void command_class_put(struct buf *out, const char *name, const char *remote,
                       const char *read, const char *document, uint64_t time_ms)
{
    command_put_head(out, COMMAND_CLASS_PUT);
    put_text(out, name);
    put_text(out, remote);
    put_text(out, read);
    put_text(out, document);
    put_u64(out, time_ms);
}

bool command_away_is_sound(const struct command_bytes *manifest)
{
    struct meta_away a;

    return !command_is_away(manifest->p, manifest->len) ||
           (command_away_decode(manifest->p, manifest->len, &a) &&
            (!a.sealed || a.wrapped.len > 0));
}

static void decode_begin(struct decoder *d, struct command *c)
{
    struct meta_away a;

    c->content = decode_blob(d, "manifest", META_COMMAND_MAX);
    if (!command_away_decode(c->content.p, c->content.len, &a) || !a.sealed ||
        a.wrapped.len > 0 || a.copy.len > 0) {
        wire_fail(&d->r);
    }
    decode_time(d, c);
}

static void decode_change(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "place", 1, META_AWAY_PLACE_MAX, false);
    decode_note(d, "change");
    c->state = get_u8(&d->r);
    if (c->state < META_AWAY_DOOM || c->state > META_AWAY_DAMAGE) {
        wire_fail(&d->r);
    }
    c->value = decode_blob(d, "ids", META_AWAY_BATCH_MAX * META_AWAY_ID);
    if (c->value.len == 0 || c->value.len % META_AWAY_ID != 0) {
        wire_fail(&d->r);
    }
}

/* The event's type goes to @c->state, and its class to @c->name. */
static void decode_place_event(struct decoder *d, struct command *c)
{
    decode_note(d, "event");
    c->state = get_u8(&d->r);
    if (!event_is_of_class(c->state)) {
        wire_fail(&d->r);
    }
    c->name = decode_text(d, "class", 0, META_CLASS_NAME_MAX, false);
    c->expires_ms = get_u64(&d->r);
}

static void decode_place(struct decoder *d, struct command *c)
{
    bool has_event;

    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    c->key = decode_text(d, "key", 1, META_KEY_MAX, false);
    decode_note(d, "version");
    c->version = get_u64(&d->r);
    c->body = get_u64(&d->r);
    c->value = decode_blob(d, "expected previous attrs", META_ATTRS_MAX);
    c->attrs = decode_blob(d, "attrs", META_ATTRS_MAX);
    decode_note(d, "part");
    c->number = get_u32(&d->r);
    has_event = (c->number & PLACE_HAS_EVENT) != 0;
    c->number &= ~PLACE_HAS_EVENT;
    c->run_hi = get_u64(&d->r);
    c->run_lo = get_u64(&d->r);
    if (c->number > META_PARTS_MAX) {
        wire_fail(&d->r);
    }
    c->content = decode_blob(d, "manifest", META_COMMAND_MAX);
    c->kind = c->content.len > 0 ? COMMAND_MANIFEST : COMMAND_EMPTY;
    if (c->content.len > 0 && (c->content.len < COMMAND_RUN_SIZE ||
                               !command_away_is_sound(&c->content))) {
        wire_fail(&d->r);
    }
    decode_time(d, c);
    if (has_event) {
        decode_place_event(d, c);
    }
}

static void decode_class(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "name", 1, META_CLASS_NAME_MAX, false);
    c->field = decode_text(d, "remote", 0, META_REMOTE_NAME_MAX, false);
    c->value = decode_text(d, "expected previous document", 0,
                           META_CLASS_DOCUMENT_MAX, false);
    c->content = decode_text(d, "document", 0, META_CLASS_DOCUMENT_MAX, false);
    decode_time(d, c);
}

void decode_away(struct decoder *d, struct command *c)
{
    switch (c->type) {
        case COMMAND_AWAY_BEGIN:
            decode_begin(d, c);
            break;
        case COMMAND_AWAY_CHANGE:
            decode_change(d, c);
            break;
        case COMMAND_VERSION_PLACE:
            decode_place(d, c);
            break;
        case COMMAND_MOVE_REPAIR:
            decode_place(d, c);
            c->check = decode_text(d, "check", 0, META_CHECK_MAX, true);
            c->begin = get_u8(&d->r) != 0; /* proven */
            break;
        default:
            decode_class(d, c);
    }
}
