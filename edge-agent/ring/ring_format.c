#include "edge-agent/ring/ring_format.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/spool/spool_format.h"

#define FRAME_BYTES 13U
#define GAP_MIN_MS 1000 /* a shorter pause between two objects is no gap */
#define STORED_MAX ((uint64_t)1 << 40)

constexpr uint32_t DECLARED_BYTES = 25;     /* of a body; any record has more */
constexpr uint32_t CASTAGNOLI = 0x82f63b78; /* the polynomial of CRC32C */

size_t ring_frame_begin(struct buf *out, const char magic[4])
{
    put_bytes(out, magic, 4);
    put_u64(out, 0);
    put_u8(out, RING_VERSION);
    return out->len - FRAME_BYTES;
}

void ring_frame_end(struct buf *out, size_t at)
{
    uint8_t *p = out->data + at;

    store_u32(p + 8, (uint32_t)(out->len - at - FRAME_BYTES));
    store_u32(p + 4, crc32c(0, p + 8, out->len - at - 8));
}

int ring_frame_open(const uint8_t *p, size_t len, const char magic[4],
                    struct wire_reader *body)
{
    if (len < FRAME_BYTES || memcmp(p, magic, 4) != 0 ||
        load_u32(p + 8) > len - FRAME_BYTES ||
        load_u32(p + 4) !=
            crc32c(0, p + 8, load_u32(p + 8) + FRAME_BYTES - 8)) {
        return ERR_CORRUPT;
    }
    if (p[12] != RING_VERSION) {
        return ERR_VERSION;
    }
    wire_init(body, p + FRAME_BYTES, load_u32(p + 8));
    return 0;
}

/* Returns the bytes of the frame at @p, or 0 if it is no valid one. */
static size_t frame_bytes(const uint8_t *p, size_t len)
{
    /* The two names differ in one bit, so the length must tell them apart. */
    const char *magic = load_u32(p + 8) == DECLARED_BYTES ? "GWRP" : "GWRR";
    struct wire_reader body;

    return ring_frame_open(p, len, magic, &body) == 0 ? FRAME_BYTES + body.left
                                                      : 0;
}

/* Returns the number of the one bit of the body whose change would explain the
 * frame's checksum, or SIZE_MAX. A CRC is linear, so the difference depends
 * only on that bit's distance from the end. */
static size_t find_wrong_bit(const uint8_t *p, size_t body_len)
{
    uint32_t found =
        load_u32(p + 4) ^ crc32c(0, p + 8, body_len + FRAME_BYTES - 8);
    uint32_t difference = 1;

    for (size_t bit = 8 * body_len; bit-- > 0;) {
        difference = difference >> 1 ^ ((difference & 1) != 0 ? CASTAGNOLI : 0);
        if (difference == found) {
            return bit;
        }
    }
    return SIZE_MAX;
}

/* Makes a frame valid if one bit is wrong. Returns its bytes, or 0. */
static size_t correct_frame(uint8_t *p, size_t len)
{
    size_t bytes = frame_bytes(p, len), bit;

    for (bit = 0; bytes == 0 && bit < 8 * FRAME_BYTES; bit++) {
        p[bit / 8] ^= (uint8_t)(1u << bit % 8);
        bytes = frame_bytes(p, len);
        p[bit / 8] ^= (uint8_t)((bytes == 0) << bit % 8);
    }
    if (bytes > 0 || load_u32(p + 8) > len - FRAME_BYTES) {
        return bytes;
    }
    bit = find_wrong_bit(p, load_u32(p + 8));
    if (bit == SIZE_MAX) {
        return 0;
    }
    CHECK(FRAME_BYTES + bit / 8 < len); /* the body's length was checked */
    p[FRAME_BYTES + bit / 8] ^= (uint8_t)(1u << bit % 8);
    return frame_bytes(p, len);
}

void ring_index_correct(struct buf *index)
{
    for (size_t at = RING_HEADS_BYTES; at + FRAME_BYTES <= index->len;) {
        uint8_t *p = index->data + at;
        /* Every frame of an index begins with "GWR". */
        uint32_t wrong = (load_u32(p) ^ 0x525747) & 0xffffff;
        size_t bytes =
            (wrong & (wrong - 1)) == 0 ? correct_frame(p, index->len - at) : 0;

        at += bytes > 0 ? bytes : 1;
    }
}

void ring_pad(struct buf *out)
{
    size_t len = mem_round_up(out->len, RING_BLOCK) - out->len;

    if (len > 0) {
        buf_reserve(out, len);
        memset(out->data + out->len, 0, len);
        out->len += len;
    }
}

/* ---- heads ---- */

static void put_summary(struct buf *out, const struct ring_summary *s)
{
    put_u64(out, s->bytes);
    put_u64(out, s->asked_bytes);
    put_u64(out, s->triggered_bytes);
    put_u64(out, (uint64_t)s->oldest_ms);
    put_u16(out, s->objects);
    put_u16(out, s->asked);
    put_u16(out, s->urgent);
    put_u16(out, s->pieces);
    put_u16(out, s->leaving);
    put_u8(out, s->span_count);
    for (size_t i = 0; i < s->span_count; i++) {
        put_u64(out, (uint64_t)s->spans[i].begin_ms);
        put_u64(out, (uint64_t)s->spans[i].end_ms);
        put_u64(out, s->spans[i].bytes);
        put_u16(out, s->spans[i].objects);
    }
}

static void get_summary(struct wire_reader *in, struct ring_summary *s)
{
    s->bytes = get_u64(in);
    s->asked_bytes = get_u64(in);
    s->triggered_bytes = get_u64(in);
    s->oldest_ms = timebase_get_ms(in);
    s->objects = get_u16(in);
    s->asked = get_u16(in);
    s->urgent = get_u16(in);
    s->pieces = get_u16(in);
    s->leaving = get_u16(in);
    s->span_count = get_u8(in);
    if (s->span_count > RING_SPANS) {
        wire_fail(in);
        return;
    }
    for (size_t i = 0; i < s->span_count; i++) {
        s->spans[i].begin_ms = timebase_get_ms(in);
        s->spans[i].end_ms = timebase_get_ms(in);
        s->spans[i].bytes = get_u64(in);
        s->spans[i].objects = get_u16(in);
    }
}

void ring_head_write(const struct ring_head *h, const uint8_t *states,
                     struct buf *out)
{
    size_t at = ring_frame_begin(out, "GWRH");

    put_u64(out, h->number);
    put_u64(out, h->generation);
    put_u32(out, h->epoch);
    put_u8(out, h->rule);
    put_u8(out, h->closed);
    put_u16(out, h->count);
    put_summary(out, &h->summary);
    put_bytes(out, states, h->count);
    ring_frame_end(out, at);
    ring_pad(out);
    CHECK(out->len == at + RING_BLOCK);
}

int ring_head_read(const uint8_t *block, struct ring_head *out,
                   uint8_t states[RING_SLOTS])
{
    struct ring_head h = {0};
    struct wire_reader in = {0};
    int code = ring_frame_open(block, RING_BLOCK, "GWRH", &in);

    if (code != 0) {
        return code;
    }
    h.number = get_u64(&in);
    h.generation = get_u64(&in);
    h.epoch = get_u32(&in);
    h.rule = get_u8(&in);
    h.closed = get_u8(&in) != 0;
    h.count = get_u16(&in);
    get_summary(&in, &h.summary);
    if (!wire_ok(&in) || h.rule >= RING_RULES_MAX || h.count > RING_SLOTS ||
        in.left != h.count) {
        return ERR_CORRUPT;
    }
    memset(states, SLOT_VOID, RING_SLOTS);
    memcpy(states, in.p, h.count);
    *out = h;
    return 0;
}

/* ---- records ---- */

static void put_declared(const struct ring_entry *e, struct buf *out)
{
    size_t at = ring_frame_begin(out, "GWRP");

    put_u64(out, e->id);
    put_u64(out, (uint64_t)e->declared_begin_ms);
    put_u64(out, (uint64_t)e->declared_end_ms);
    put_u8(out, e->is_exact);
    ring_frame_end(out, at);
}

/* Returns the bytes of the declared times of @e at @p, or 0 if none are there.
 */
static size_t get_declared(const uint8_t *p, size_t len, struct ring_entry *e)
{
    struct ring_entry read = *e;
    struct wire_reader in = {0};

    if (ring_frame_open(p, len, "GWRP", &in) != 0 || get_u64(&in) != e->id) {
        return 0;
    }
    read.is_declared = true;
    read.declared_begin_ms = timebase_get_ms(&in);
    read.declared_end_ms = timebase_get_ms(&in);
    read.is_exact = get_u8(&in) != 0;
    if (!wire_ok(&in) || read.declared_begin_ms > read.declared_end_ms ||
        read.declared_end_ms > e->stamp.end_ms) {
        return 0;
    }
    *e = read;
    return (size_t)(in.p - p) + in.left;
}

void ring_record_write(const struct ring_record *r, struct buf *out)
{
    const struct ring_object *o = &r->object;
    size_t at = ring_frame_begin(out, "GWRR");

    put_u64(out, o->entry.id);
    put_u32(out, o->entry.stamp.epoch);
    put_u64(out, (uint64_t)o->entry.stamp.begin_ms);
    put_u64(out, (uint64_t)o->entry.stamp.end_ms);
    put_u64(out, o->entry.stored_size);
    put_u64(out, o->entry.plain_size);
    put_u64(out, r->group);
    put_u8(out, o->entry.rule);
    put_u8(out, o->entry.class_id);
    put_u8(out, (uint8_t)(r->flags | (o->entry.is_init ? RING_FLAG_INIT : 0) |
                          (o->entry.needs_init ? RING_FLAG_NEEDS_INIT : 0) |
                          (o->begin_inferred ? RING_FLAG_INFERRED : 0) |
                          (o->entry.is_exact && !o->entry.is_declared
                               ? RING_FLAG_EXACT
                               : 0)));
    put_u16(out, r->durable_count);
    put_u16(out, o->name_at);
    put_u16(out, o->key_len);
    put_u16(out, o->meta_len);
    put_bytes(out, o->key, o->key_len);
    put_bytes(out, o->meta, o->meta_len);
    if ((r->flags & RING_FLAG_FILE) == 0) {
        put_bytes(out, r->payload, (size_t)o->entry.stored_size);
    }
    ring_frame_end(out, at);
    if (o->entry.is_declared) {
        put_declared(&o->entry, out);
    }
    CHECK(out->len - at <= RING_RECORD_MAX);
}

static bool is_in_bounds(const struct ring_record *r, size_t payload_len)
{
    const struct ring_object *o = &r->object;
    bool has_file = (r->flags & RING_FLAG_FILE) != 0;

    return o->entry.rule < RING_RULES_MAX &&
           o->entry.class_id < SPOOL_CLASSES &&
           o->entry.stamp.begin_ms <= o->entry.stamp.end_ms &&
           o->entry.stored_size <= STORED_MAX && o->name_at <= o->key_len &&
           o->key_len <= SPOOL_KEY_MAX && o->meta_len <= SPOOL_META_MAX &&
           r->durable_count <= o->entry.id % RING_SLOTS &&
           payload_len <= RING_INLINE_MAX &&
           payload_len == (has_file ? 0 : o->entry.stored_size);
}

size_t ring_record_read(const uint8_t *p, size_t len, struct ring_record *out)
{
    struct ring_record r = {0};
    struct ring_object *o = &r.object;
    struct wire_reader in = {0};
    size_t used;

    if (ring_frame_open(p, len, "GWRR", &in) != 0) {
        return 0;
    }
    o->entry.id = get_u64(&in);
    o->entry.stamp.epoch = get_u32(&in);
    o->entry.stamp.begin_ms = timebase_get_ms(&in);
    o->entry.stamp.end_ms = timebase_get_ms(&in);
    o->entry.stored_size = get_u64(&in);
    o->entry.plain_size = get_u64(&in);
    r.group = get_u64(&in);
    o->entry.rule = get_u8(&in);
    o->entry.class_id = get_u8(&in);
    r.flags = get_u8(&in);
    o->begin_inferred = (r.flags & RING_FLAG_INFERRED) != 0;
    o->entry.is_exact = (r.flags & RING_FLAG_EXACT) != 0;
    o->entry.is_init = (r.flags & RING_FLAG_INIT) != 0;
    o->entry.needs_init = (r.flags & RING_FLAG_NEEDS_INIT) != 0;
    r.flags &= RING_FLAG_FILE | RING_FLAG_PIECE;
    r.durable_count = get_u16(&in);
    o->name_at = get_u16(&in);
    o->key_len = get_u16(&in);
    o->meta_len = get_u16(&in);
    o->key = (const char *)get_bytes(&in, o->key_len);
    o->meta = get_bytes(&in, o->meta_len);
    if (!wire_ok(&in) || !is_in_bounds(&r, in.left)) {
        return 0;
    }
    r.payload = in.p;
    used = (size_t)(in.p - p) + in.left;
    used += get_declared(p + used, len - used, &o->entry);
    *out = r;
    return used;
}

size_t ring_record_at(const struct buf *index, size_t *at, uint64_t chunk,
                      struct ring_record *out)
{
    const uint8_t *end = index->data + index->len;

    for (const uint8_t *p = index->data + *at;
         (p = memchr(p, 'G', (size_t)(end - p))) != NULL; p++) {
        size_t len = ring_record_read(p, (size_t)(end - p), out);
        if (len > 0 && out->object.entry.id / RING_SLOTS == chunk) {
            *at = (size_t)(p - index->data);
            return len;
        }
    }
    *at = index->len;
    return 0;
}

uint64_t ring_runs_bytes(uint64_t stored_size)
{
    return stored_size +
           (stored_size + RING_RUN - 1) / RING_RUN * RING_CRC_BYTES;
}

/* ---- spans ---- */

static int64_t gap_after(const struct ring_span *span)
{
    return span[1].begin_ms - span[0].end_ms;
}

void ring_summary_cover(struct ring_summary *s, struct ring_span span)
{
    struct ring_span all[RING_SPANS + 1];
    size_t count = s->span_count, at = count++;

    memcpy(all, s->spans, sizeof s->spans);
    for (; at > 0 && all[at - 1].begin_ms > span.begin_ms; at--) {
        all[at] = all[at - 1];
    }
    all[at] = span;
    while (count > 1) {
        struct ring_span *first = all; /* of the two that are closest */
        for (size_t i = 1; i + 1 < count; i++) {
            first = gap_after(&all[i]) < gap_after(first) ? &all[i] : first;
        }
        if (count <= RING_SPANS && gap_after(first) >= GAP_MIN_MS) {
            break;
        }
        if (first[1].end_ms > first->end_ms) {
            first->end_ms = first[1].end_ms;
        }
        first->bytes += first[1].bytes;
        first->objects += first[1].objects;
        count--;
        memmove(first + 1, first + 2,
                (count - (size_t)(first + 1 - all)) * sizeof span);
    }
    memcpy(s->spans, all, count * sizeof span);
    s->span_count = (uint8_t)count;
}
