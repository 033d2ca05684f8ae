#include "base/base64url.h"

#include <string.h>

#include "base/buf.h"

static const char digits[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

char *base64url_write(char *out, const void *p, size_t len)
{
    uint32_t held = 0;
    unsigned bits = 0;

    for (size_t i = 0; i < len; i++) {
        held = (held & 0xff) << 8 | ((const uint8_t *)p)[i];
        for (bits += 8; bits >= 6; bits -= 6) {
            *out++ = digits[held >> (bits - 6) & 63];
        }
    }
    if (bits > 0) {
        *out++ = digits[held << (6 - bits) & 63];
    }
    *out = '\0';
    return out;
}

void base64url_put(struct buf *out, const void *p, size_t len)
{
    size_t text_len = (len * 4 + 2) / 3;

    buf_reserve(out, text_len + 1);
    base64url_write((char *)out->data + out->len, p, len);
    out->len += text_len;
}

bool base64url_read(const char *text, size_t len, uint8_t *out, size_t *out_len)
{
    uint32_t held = 0;
    unsigned bits = 0;
    size_t made = 0;

    for (size_t i = 0; i < len; i++) {
        const char *at = text[i] == '\0' ? NULL : strchr(digits, text[i]);
        if (at == NULL) {
            return false;
        }
        held = (held & 0x3f) << 6 | (uint32_t)(at - digits);
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            out[made++] = (uint8_t)(held >> bits);
        }
    }
    *out_len = made;
    return bits < 6 && (held & ((1u << bits) - 1)) == 0;
}
