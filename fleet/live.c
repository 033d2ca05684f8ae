#include "fleet/live.h"

#include <string.h>

#include "base/check.h"
#include "base/text.h"
#include "base/wire.h"
#include "fleet/batch.h"

static const char magic[4] = {'G', 'W', 'L', 'V'};

static void put_name(struct buf *out, const char *text)
{
    put_blob(out, text, strlen(text) + 1);
}

static const char *get_name(struct wire_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = get_blob(in, BATCH_OBJECT_HEAD_MAX, &len);

    if (bytes == nullptr || len == 0 ||
        memchr(bytes, 0, len) != bytes + len - 1) {
        wire_fail(in);
        return "";
    }
    return (const char *)bytes;
}

void live_piece_write(struct buf *out, const struct live_piece *p)
{
    CHECK(p->kind <= LIVE_DELETION);
    put_u64(out, p->age_ms);
    put_u64(out, p->received_ms);
    put_u64(out, p->taken_ms);
    put_u64(out, p->site);
    put_u64(out, p->number);
    put_u64(out, p->erasure);
    put_u64(out, p->outlived);
    put_u32(out, p->first_line);
    put_u8(out, p->kind);
    put_name(out, p->bucket);
    put_name(out, p->key);
    put_name(out, p->device);
    put_blob(out, p->attrs, p->attrs_len);
    put_blob(out, p->bytes, p->len);
}

bool live_piece_read(struct wire_reader *in, struct live_piece *out)
{
    if (wire_done(in) || !wire_ok(in)) {
        return false;
    }
    out->age_ms = get_u64(in);
    out->received_ms = get_u64(in);
    out->taken_ms = get_u64(in);
    out->site = get_u64(in);
    out->number = get_u64(in);
    out->erasure = get_u64(in);
    out->outlived = get_u64(in);
    out->first_line = get_u32(in);
    out->kind = get_u8(in);
    out->bucket = get_name(in);
    out->key = get_name(in);
    out->device = get_name(in);
    out->attrs = get_blob(in, BATCH_BYTES_MAX, &out->attrs_len);
    out->bytes = get_blob(in, BATCH_BYTES_MAX, &out->len);
    if (out->kind > LIVE_DELETION) {
        wire_fail(in);
    }
    return wire_ok(in);
}

void live_answer_write(struct buf *out, const struct live_answer *a)
{
    put_bytes(out, magic, sizeof magic);
    put_u64(out, a->memory);
    put_u64(out, a->sequence);
    put_u32(out, a->denied);
    put_u8(out, a->has_begun);
}

bool live_answer_read(struct wire_reader *in, struct live_answer *out)
{
    const uint8_t *start = get_bytes(in, sizeof magic);

    out->memory = get_u64(in);
    out->sequence = get_u64(in);
    out->denied = get_u32(in);
    out->has_begun = get_u8(in) != 0;
    return wire_ok(in) && memcmp(start, magic, sizeof magic) == 0;
}

uint32_t live_first_line(const char *first_line, const char *index)
{
    uint64_t number = 0;

    /* Only an object that begins with its group's first line has an index. */
    if (first_line == nullptr) {
        return index != nullptr ? 0 : LIVE_LINE_UNKNOWN;
    }
    if (!text_u64(first_line, &number) || number > INT32_MAX) {
        return LIVE_LINE_UNKNOWN;
    }
    return (uint32_t)number;
}
