#include "edge-agent/intake/content_kind.h"

#include <stdint.h>
#include <string.h>
#define ZLIB_CONST
#include <zlib.h>

#include "base/check.h"
#include "base/mem.h"

constexpr size_t TS_PACKET = 188;

#define MAGIC(kind, at, bytes) {CONTENT_##kind, at, sizeof bytes - 1, bytes}

static const struct magic {
    enum content_kind kind;
    uint16_t at, len;
    char bytes[9];
} magics[] = {
    MAGIC(ARCHIVE, 257, "ustar"), /* first, since a tar begins with any name */
    MAGIC(GZIP, 0, "\x1f\x8b\x08"),
    MAGIC(ZSTD, 0, "\x28\xb5\x2f\xfd"),
    MAGIC(ZSTD, 0, "\x50\x2a\x4d\x18"), /* the skippable frame of pzstd */
    MAGIC(ARCHIVE, 0, "PK\3\4"),
    MAGIC(ARCHIVE, 0, "\3757zXZ\0"),
    MAGIC(ARCHIVE, 0, "7z\xbc\xaf\x27\x1c"),
    MAGIC(ARCHIVE, 0, "\x04\x22\x4d\x18"), /* LZ4 */
    MAGIC(ARCHIVE, 4, "1AY&SY"),           /* bzip2 */
    MAGIC(ARCHIVE, 4, "sNaPpY"),
    MAGIC(MEDIA, 0, "\xff\xd8\xff"), /* JPEG */
    MAGIC(MEDIA, 0, "\x89PNG"),
    MAGIC(MEDIA, 0, "GIF8"),
    MAGIC(MEDIA, 0, "II*\0"), /* TIFF */
    MAGIC(MEDIA, 0, "MM\0*"),
    MAGIC(MEDIA, 0, "RIFF"), /* AVI, WAV and WebP */
    MAGIC(MEDIA, 4, "ftyp"), /* MP4, its segments, and HEIF */
    MAGIC(MEDIA, 4, "styp"),
    MAGIC(MEDIA, 4, "moof"),
    MAGIC(MEDIA, 0, "\x1a\x45\xdf\xa3"), /* Matroska and WebM */
    MAGIC(MEDIA, 0, "FLV\1"),
    MAGIC(MEDIA, 0, "OggS"),
    MAGIC(MEDIA, 0, "fLaC"),
    MAGIC(MEDIA, 0, "\0\0\1\xba"),       /* an MPEG program stream */
    MAGIC(MEDIA, 0, "\0\0\0\1\x67"),     /* H.264 */
    MAGIC(MEDIA, 0, "\0\0\0\1\x27"),     /* the same from a Raspberry Pi */
    MAGIC(MEDIA, 0, "\0\0\0\1\x40\x01"), /* H.265 */
};

/* Text may have the letters of a signature by chance. */
static bool is_binary(const uint8_t *head, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (head[i] < '\t' || head[i] >= 0xf8) {
            return true;
        }
    }
    return false;
}

/* Its header has only two bytes, which other data has by chance. So the head
 * must also inflate. */
static bool is_zlib(const uint8_t *head, size_t len)
{
    z_stream z = {.next_in = head, .avail_in = (uInt)len};
    uint8_t scratch[1024];
    int rc;

    if (len < 2 || (head[0] & 0x8f) != Z_DEFLATED ||
        (head[0] << 8 | head[1]) % 31 != 0) {
        return false;
    }
    CHECK(inflateInit(&z) == Z_OK); /* only memory can be lacking */
    do {
        z.next_out = scratch;
        z.avail_out = sizeof scratch;
        rc = inflate(&z, Z_NO_FLUSH);
    } while (rc == Z_OK);
    inflateEnd(&z);
    mem_wipe(scratch, sizeof scratch);
    return rc == Z_STREAM_END ||
           (rc == Z_BUF_ERROR && len == CONTENT_HEAD_BYTES);
}

enum content_kind content_kind_of(const void *head, size_t len)
{
    const uint8_t *p = head;

    CHECK(len <= CONTENT_HEAD_BYTES);
    for (size_t i = 0; i < sizeof magics / sizeof magics[0]; i++) {
        const struct magic *m = &magics[i];

        if (len >= (size_t)m->at + m->len && p[m->at] == (uint8_t)m->bytes[0] &&
            memcmp(p + m->at, m->bytes, m->len) == 0 &&
            (m->kind == CONTENT_ZSTD || is_binary(p, len))) {
            return m->kind;
        }
    }
    if (len > 2 * TS_PACKET && p[0] == 'G' && p[TS_PACKET] == 'G' &&
        p[2 * TS_PACKET] == 'G' && is_binary(p, len)) {
        return CONTENT_MEDIA;
    }
    return is_zlib(p, len) ? CONTENT_ZLIB : CONTENT_PLAIN;
}
