#include "base/files/stored_text.h"

#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/text.h"
#include "base/unicode.h"

/* Returns false if a character is not whole. */
static bool read_utf16(const uint8_t *p, size_t len, struct buf *out)
{
    bool is_big = p[0] == 0 || p[1] == 0xff;
    uint32_t high = 0; /* the first half of a surrogate pair */

    buf_reserve(out, len / 2 * 3 + UNICODE_BYTES_MAX); /* one place to wipe */
    for (size_t i = 0; i + 1 < len; i += 2) {
        uint32_t c = (uint32_t)p[i + !is_big] << 8 | p[i + is_big];
        char bytes[UNICODE_BYTES_MAX];

        if ((high != 0) != ((c & 0xfc00) == 0xdc00)) {
            return false;
        }
        if ((c & 0xfc00) == 0xd800) {
            high = c;
            continue;
        }
        if (high != 0) {
            c = 0x10000 + ((high - 0xd800) << 10) + (c - 0xdc00);
            high = 0;
        }
        buf_append(out, bytes, unicode_put(c, bytes));
    }
    return high == 0 && len % 2 == 0;
}

void stored_text_decode(struct buf *text)
{
    struct buf plain = {};

    if (text_file_is_utf16(text->data, text->len) &&
        read_utf16(text->data, text->len, &plain)) {
        buf_wipe(text);
        *text = plain;
    } else {
        buf_wipe(&plain);
    }
    text_file_unmark(text);
}

int stored_text_read(const char *path, size_t size_max, struct buf *out,
                     struct err *err)
{
    /* UTF-16 takes up to two bytes for one, and two for its mark. */
    int rc = fs_read(path, 2 * size_max + 2, out, err);
    char *text;

    if (rc == 0) {
        stored_text_decode(out);
    }
    text = (char *)out->data;
    if (rc == ERR_LIMIT || (rc == 0 && out->len > size_max)) {
        rc = err_set(err, ERR_LIMIT, "%s: larger than %zu bytes", path,
                     size_max);
    } else if (rc == 0 && strlen(text) != out->len) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: " TEXT_FILE_NOT_UTF8, path);
    }
    if (rc != 0) {
        buf_wipe(out);
        return rc;
    }
    if (!text_utf8(text, out->len)) {
        log_line(LOG_WARN, TEXT_FILE_NOT_UTF8, "file", path, nullptr);
    }
    if (strchr(text, '\n') == nullptr) {
        while ((text = strchr(text, '\r')) != nullptr) {
            *text = '\n';
        }
    }
    return 0;
}
