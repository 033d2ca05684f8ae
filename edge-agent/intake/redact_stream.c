#include "edge-agent/intake/redact_stream.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/settings/config.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/intake/redact_records.h"
#include "edge-agent/intake/repack.h"

#define REFUSED "the object cannot be redacted"

/* Of both forms together, while it is open which one leaves. A block of zstd
 * gives nothing before its end, and has up to 128 KiB. */
constexpr size_t HELD_BYTES_MAX = 192 * 1024;

enum form { FORM_OPEN, FORM_ORIGINAL, FORM_REPACKED };

struct packed {
    struct repack *repack;
    struct redact_stream *inner;
    enum form form;                /* that leaves */
    struct buf original, repacked; /* secret; what has not left yet */
    struct buf text, redacted;     /* secret; of one step */
    uint64_t packed_bytes, unpacked_bytes;
    size_t memory; /* its share of *unpacking_bytes */
};

/* Once the head is known, it has one of records, packed and copied. */
struct redact_stream {
    struct config_list names;
    struct redact_rules rules;
    bool claims_json, has_begun;
    size_t *unpacking_bytes; /* NULL within compressed content */
    struct buf head;         /* secret */
    struct redact_records *records;
    struct packed *packed;
    const char *copied; /* why the content is only copied */
};

/* ---- compressed content ---- */

static int count_memory(struct redact_stream *r, struct err *err)
{
    struct packed *k = r->packed;

    *r->unpacking_bytes -= k->memory;
    k->memory = repack_memory(k->repack) + HELD_BYTES_MAX;
    *r->unpacking_bytes += k->memory;
    if (*r->unpacking_bytes > REDACT_UNPACKING_BYTES_MAX) {
        return err_set(err, ERR_BUSY,
                       "too many compressed objects are being redacted");
    }
    return 0;
}

static enum form choose_form(const struct packed *k, bool has_cut, bool is_last)
{
    if (k->form != FORM_OPEN) {
        return k->form;
    }
    if (has_cut) {
        return FORM_REPACKED;
    }
    if (is_last || redact_stream_unchecked(k->inner) != nullptr) {
        return FORM_ORIGINAL;
    }
    return k->original.len + k->repacked.len > HELD_BYTES_MAX ? FORM_REPACKED
                                                              : FORM_OPEN;
}

/* Passes on what the inner stream has given. */
static int pass_on(struct packed *k, bool is_last, struct buf *out,
                   struct err *err)
{
    bool has_cut = k->inner->records != nullptr &&
                   redact_records_has_cut(k->inner->records);

    k->form = choose_form(k, has_cut, is_last);
    if (k->form == FORM_ORIGINAL && has_cut) {
        return err_set(err, ERR_BAD_INPUT,
                       REFUSED
                       ": it is compressed, and has a member that the "
                       "policy redacts among text that is not JSON");
    }
    if (k->form != FORM_ORIGINAL) {
        repack_pack(k->repack, &k->redacted, is_last, &k->repacked);
    }
    buf_clear(&k->redacted);
    if (k->form != FORM_OPEN) {
        const struct buf *due =
            k->form == FORM_ORIGINAL ? &k->original : &k->repacked;

        buf_append(out, due->data, due->len);
        buf_clear(&k->original);
        buf_clear(&k->repacked);
    }
    return 0;
}

static int unpack_step(struct redact_stream *r, const uint8_t **p, size_t *len,
                       struct buf *out, struct err *err)
{
    struct packed *k = r->packed;
    const uint8_t *from = *p;

    buf_clear(&k->text);
    if (repack_unpack(k->repack, p, len, &k->text, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, REFUSED);
    }
    buf_append(&k->original, from, (size_t)(*p - from));
    k->packed_bytes += (size_t)(*p - from);
    k->unpacked_bytes += k->text.len;
    if (k->unpacked_bytes >
        REDACT_UNPACKED_BYTES + REDACT_UNPACKED_RATIO * k->packed_bytes) {
        return err_set(err, ERR_LIMIT,
                       REFUSED ": it unpacks to more than %u times its size",
                       (unsigned)REDACT_UNPACKED_RATIO);
    }
    int code = count_memory(r, err);

    if (code != 0) {
        return code;
    }
    code = redact_stream_update(k->inner, k->text.data, k->text.len,
                                &k->redacted, err);
    return code != 0 ? code : pass_on(k, false, out, err);
}

static int unpack(struct redact_stream *r, const uint8_t *p, size_t len,
                  struct buf *out, struct err *err)
{
    int code;

    do {
        code = unpack_step(r, &p, &len, out, err);
    } while (code == 0 &&
             (len > 0 || r->packed->text.len == REPACK_STEP_BYTES));
    return code;
}

static int end_packed(struct packed *k, struct buf *out, struct err *err)
{
    if (!repack_is_whole(k->repack)) {
        return err_set(err, ERR_BAD_INPUT,
                       REFUSED ": it is compressed, and cut short");
    }
    int code = redact_stream_final(k->inner, &k->redacted, err);

    return code != 0 ? code : pass_on(k, true, out, err);
}

static void free_packed(struct redact_stream *r)
{
    struct packed *k = r->packed;

    CHECK(*r->unpacking_bytes >= k->memory); /* count_memory has added it */
    *r->unpacking_bytes -= k->memory;
    repack_free(k->repack);
    redact_stream_free(k->inner);
    buf_wipe(&k->original);
    buf_wipe(&k->repacked);
    buf_wipe(&k->text);
    buf_wipe(&k->redacted);
    free(k);
}

/* ---- any content ---- */

static int choose_way(struct redact_stream *r, struct err *err)
{
    enum content_kind kind = content_kind_of(r->head.data, r->head.len);
    enum redact_unreadable unreadable = r->rules.unreadable;
    bool wants_json = unreadable == REDACT_REFUSE ||
                      (unreadable == REDACT_REFUSE_JSON && r->claims_json);

    if (kind == CONTENT_PLAIN || (kind == CONTENT_MEDIA && wants_json)) {
        r->records = redact_records_new(&r->rules, r->claims_json);
    } else if (kind == CONTENT_MEDIA) {
        r->copied = "the content is a picture, a video or a sound";
    } else if (unreadable == REDACT_COPY) {
        r->copied = "the content is compressed, or is an archive";
    } else if (kind == CONTENT_ARCHIVE || r->unpacking_bytes == nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       REFUSED
                       ": the agent opens no archive, and only one "
                       "layer of gzip, zlib or zstd");
    } else {
        r->packed = mem_alloc(sizeof *r->packed);
        r->packed->repack = repack_new(kind);
        r->packed->inner =
            redact_stream_new(&r->rules, r->claims_json, nullptr);
    }
    return 0;
}

static int take(struct redact_stream *r, const uint8_t *p, size_t len,
                struct buf *out, struct err *err)
{
    if (len == 0) {
        return 0;
    }
    if (r->records != nullptr) {
        return redact_records_update(r->records, p, len, out, err);
    }
    if (r->packed != nullptr) {
        return unpack(r, p, len, out, err);
    }
    CHECK(r->copied != nullptr); /* nothing passes without a decision */
    buf_append(out, p, len);
    return 0;
}

static int begin(struct redact_stream *r, struct buf *out, struct err *err)
{
    int code = choose_way(r, err);

    r->has_begun = true;
    return code != 0 ? code : take(r, r->head.data, r->head.len, out, err);
}

int redact_stream_update(struct redact_stream *r, const void *p, size_t len,
                         struct buf *out, struct err *err)
{
    if (r->has_begun) {
        return take(r, p, len, out, err);
    }
    size_t n = (size_t)smaller_u64(len, CONTENT_HEAD_BYTES - r->head.len);

    buf_append(&r->head, p, n);
    if (r->head.len < CONTENT_HEAD_BYTES) {
        return 0;
    }
    int code = begin(r, out, err);

    return code != 0 ? code
                     : take(r, (const uint8_t *)p + n, len - n, out, err);
}

int redact_stream_final(struct redact_stream *r, struct buf *out,
                        struct err *err)
{
    int code = r->has_begun ? 0 : begin(r, out, err);

    if (code != 0 || r->copied != nullptr) {
        return code;
    }
    return r->packed != nullptr ? end_packed(r->packed, out, err)
                                : redact_records_final(r->records, out, err);
}

const char *redact_stream_unchecked(const struct redact_stream *r)
{
    if (r->packed != nullptr) {
        return redact_stream_unchecked(r->packed->inner);
    }
    return r->records != nullptr ? redact_records_unchecked(r->records)
                                 : r->copied;
}

struct redact_stream *redact_stream_new(const struct redact_rules *rules,
                                        bool claims_json,
                                        size_t *unpacking_bytes)
{
    const struct config_list *names = rules->names;
    struct redact_stream *r = mem_alloc(sizeof *r);

    r->names.items = mem_calloc(names->count + 1, sizeof names->items[0]);
    r->names.count = names->count;
    for (size_t i = 0; i < names->count; i++) {
        r->names.items[i] = mem_strdup(names->items[i]);
    }
    r->rules = *rules;
    r->rules.names = &r->names;
    r->claims_json = claims_json;
    r->unpacking_bytes = unpacking_bytes;
    return r;
}

void redact_stream_free(struct redact_stream *r)
{
    if (r == nullptr) {
        return;
    }
    if (r->packed != nullptr) {
        free_packed(r);
    }
    redact_records_free(r->records);
    names_free(r->names.items, r->names.count);
    buf_wipe(&r->head);
    free(r);
}
