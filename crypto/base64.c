#include "crypto/base64.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "crypto/prim.h"

char *base64_write(const void *p, size_t len, char *out)
{
    prim_base64_encode(p, len, out);
    return out;
}

/* The libraries pass over blanks and unused bits, so the bytes are encoded
 * again and compared. */
bool base64_read(const char *text, size_t len, void *out, size_t *out_len)
{
    size_t room = len / 4 * 3, made = room;
    char *bytes, *again;
    bool good;

    if (len % 4 != 0) {
        return false;
    }
    if (len > 0) {
        made -= (size_t)((text[len - 1] == '=') + (text[len - 2] == '='));
    }
    bytes = mem_alloc(room + len + 1);
    again = bytes + room;
    good = prim_base64_decode(text, len, bytes) &&
           mem_diff(base64_write(bytes, made, again), text, len) == 0;
    if (good) {
        memcpy(out, bytes, made);
        *out_len = made;
    }
    mem_wipe(bytes, room + len);
    free(bytes);
    return good;
}

/* Turns either alphabet into the other, and a digit that is foreign to the one
 * into a digit that is foreign to the other. */
static void swap_alphabets(const char *from, size_t len, char *to)
{
    static const char other[256] = {
        ['+'] = '-', ['-'] = '+', ['/'] = '_', ['_'] = '/'};

    for (size_t i = 0; i < len; i++) {
        char swapped = other[(unsigned char)from[i]];

        to[i] = swapped != 0 ? swapped : from[i];
    }
}

char *base64url_write(char *out, const void *p, size_t len)
{
    size_t text_len = (len * 4 + 2) / 3;
    char *padded = mem_alloc(BASE64_MAX(len));

    swap_alphabets(base64_write(p, len, padded), text_len, out);
    out[text_len] = '\0';
    mem_wipe(padded, text_len);
    free(padded);
    return out + text_len;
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
    size_t padded_len = (len + 3) / 4 * 4;
    char *padded;
    bool good;

    if (len > 0 && text[len - 1] == '=') {
        return false;
    }
    padded = mem_alloc(padded_len + 1);
    swap_alphabets(text, len, padded);
    memset(padded + len, '=', padded_len - len);
    good = base64_read(padded, padded_len, out, out_len);
    mem_wipe(padded, len);
    free(padded);
    return good;
}
