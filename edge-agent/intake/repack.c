#include "edge-agent/intake/repack.h"

#include <stdlib.h>
#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/intake/shrink.h"

constexpr int ZSTD_WINDOW_LOG_MAX = 23; /* enough for levels up to 19 */
constexpr int GZIP_WRAPPING = 16; /* as zlib adds it to the window's bits */
constexpr int DEFLATE_LEVEL = 4;  /* the fastest that looks ahead */
constexpr int DEFLATE_MEMORY_LEVEL = 6;
constexpr size_t FIXED_BYTES = 320 * 1024; /* either packer, and inflate */

struct repack {
    int window_bits;
    z_stream inflater, deflater;
    bool has_deflater, is_whole;
    ZSTD_DCtx *zstd; /* NULL for the other kinds */
    struct shrink *shrink;
};

struct repack *repack_new(enum content_kind kind)
{
    struct repack *r = mem_alloc(sizeof *r);

    if (kind == CONTENT_ZSTD) {
        r->zstd = ZSTD_createDCtx();
        CHECK(r->zstd != nullptr);
        CHECK(!ZSTD_isError(ZSTD_DCtx_setParameter(r->zstd, ZSTD_d_windowLogMax,
                                                   ZSTD_WINDOW_LOG_MAX)));
        return r;
    }
    CHECK(kind == CONTENT_GZIP || kind == CONTENT_ZLIB);
    r->window_bits = MAX_WBITS + (kind == CONTENT_GZIP ? GZIP_WRAPPING : 0);
    CHECK(inflateInit2(&r->inflater, r->window_bits) == Z_OK);
    return r;
}

void repack_free(struct repack *r)
{
    if (r == nullptr) {
        return;
    }
    if (r->zstd == nullptr) {
        inflateEnd(&r->inflater);
    }
    if (r->has_deflater) {
        deflateEnd(&r->deflater);
    }
    ZSTD_freeDCtx(r->zstd);
    shrink_free(r->shrink);
    free(r);
}

/* Both return the library's complaint, or NULL. */
static const char *step_zstd(struct repack *r, ZSTD_inBuffer *in,
                             ZSTD_outBuffer *to)
{
    size_t left = ZSTD_decompressStream(r->zstd, to, in);

    r->is_whole = left == 0;
    return ZSTD_isError(left) ? ZSTD_getErrorName(left) : nullptr;
}

static const char *step_zlib(struct repack *r, ZSTD_inBuffer *in,
                             ZSTD_outBuffer *to)
{
    z_stream *z = &r->inflater;

    if (r->is_whole) { /* Another member follows. */
        CHECK(inflateReset(z) == Z_OK);
    }
    z->next_in = in->src;
    z->avail_in = (uInt)in->size;
    z->next_out = to->dst;
    z->avail_out = (uInt)to->size;
    int rc = inflate(z, Z_NO_FLUSH);

    in->pos = in->size - z->avail_in;
    to->pos = to->size - z->avail_out;
    r->is_whole = rc == Z_STREAM_END;
    if (rc == Z_OK || rc == Z_STREAM_END || rc == Z_BUF_ERROR) {
        return nullptr;
    }
    return z->msg != nullptr ? z->msg : zError(rc);
}

int repack_unpack(struct repack *r, const uint8_t **p, size_t *len,
                  struct buf *out, struct err *err)
{
    if (*len == 0 && r->is_whole) {
        return 0;
    }
    buf_reserve(out, REPACK_STEP_BYTES + 1);
    ZSTD_inBuffer in = {*p, (size_t)smaller_u64(*len, REPACK_STEP_BYTES), 0};
    ZSTD_outBuffer to = {out->data + out->len, REPACK_STEP_BYTES, 0};
    const char *complaint =
        r->zstd != nullptr ? step_zstd(r, &in, &to) : step_zlib(r, &in, &to);

    if (complaint != nullptr) {
        return err_set(err, ERR_BAD_INPUT, "it cannot be decompressed: %s",
                       complaint);
    }
    *p += in.pos;
    *len -= in.pos;
    out->len += to.pos;
    out->data[out->len] = '\0';
    return 0;
}

bool repack_is_whole(const struct repack *r)
{
    return r->is_whole;
}

static void pack_zlib(struct repack *r, const struct buf *text, bool is_last,
                      struct buf *out)
{
    z_stream *z = &r->deflater;

    if (!r->has_deflater) {
        CHECK(deflateInit2(z, DEFLATE_LEVEL, Z_DEFLATED, r->window_bits,
                           DEFLATE_MEMORY_LEVEL, Z_DEFAULT_STRATEGY) == Z_OK);
        r->has_deflater = true;
    }
    z->next_in = text->data;
    z->avail_in = (uInt)text->len;
    do {
        buf_reserve(out, REPACK_STEP_BYTES + 1);
        z->next_out = out->data + out->len;
        z->avail_out = REPACK_STEP_BYTES;
        CHECK(deflate(z, is_last ? Z_FINISH : Z_NO_FLUSH) != Z_STREAM_ERROR);
        out->len += REPACK_STEP_BYTES - z->avail_out;
    } while (z->avail_out == 0);
    out->data[out->len] = '\0';
}

void repack_pack(struct repack *r, const struct buf *text, bool is_last,
                 struct buf *out)
{
    if (r->zstd == nullptr) {
        pack_zlib(r, text, is_last, out);
        return;
    }
    if (r->shrink == nullptr) {
        r->shrink = shrink_new();
    }
    shrink_update(r->shrink, text->data, text->len, out);
    if (is_last) {
        shrink_final(r->shrink, out);
    }
}

size_t repack_memory(const struct repack *r)
{
    return FIXED_BYTES + ZSTD_sizeof_DCtx(r->zstd);
}
