#include "base/files/text_file.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"

#define MARK "\xef\xbb\xbf" /* U+FEFF in UTF-8 */
#define MARK_LEN 3

/* ---- blanks ---- */

/* What people do not see at the end of a value: the length of such a character
 * at @s, or 0. */
static size_t blank_at(const char *s, size_t len)
{
    static const char *const blanks[] = {
        " ",
        "\t",
        "\r",
        "\n",
        "\xc2\xa0",     /* U+00A0 no-break space */
        "\xe2\x80\x87", /* U+2007 figure space */
        "\xe2\x80\x8b", /* U+200B zero width space */
        "\xe2\x80\xaf", /* U+202F narrow no-break space */
        "\xe2\x81\xa0", /* U+2060 word joiner */
        MARK,
    };

    for (size_t i = 0; i < sizeof blanks / sizeof blanks[0]; i++) {
        size_t n = strlen(blanks[i]);
        if (n <= len && memcmp(s, blanks[i], n) == 0) {
            return n;
        }
    }
    return 0;
}

/* The same at the end of @s[0..len). */
static size_t blank_before(const char *s, size_t len)
{
    for (size_t n = 1; n <= 3 && n <= len; n++) {
        if (blank_at(s + len - n, n) == n) {
            return n;
        }
    }
    return 0;
}

const char *text_file_trim(const char *s, size_t *len)
{
    size_t n;

    while ((n = blank_at(s, *len)) > 0) {
        s += n;
        *len -= n;
    }
    while ((n = blank_before(s, *len)) > 0) {
        *len -= n;
    }
    return s;
}

char *text_file_trim_line(char *s)
{
    size_t len = strlen(s);
    size_t skip = (size_t)(text_file_trim(s, &len) - s);

    s[skip + len] = '\0';
    return s + skip;
}

/* ---- encodings ---- */

bool text_file_is_utf16(const void *text, size_t len)
{
    const uint8_t *p = text;

    return len >= 2 &&
           ((p[0] == 0) != (p[1] == 0) || memcmp(p, "\xff\xfe", 2) == 0 ||
            memcmp(p, "\xfe\xff", 2) == 0);
}

void text_file_unmark(struct buf *text)
{
    if (text->len >= MARK_LEN && memcmp(text->data, MARK, MARK_LEN) == 0) {
        text->len -= MARK_LEN;
        memmove(text->data, text->data + MARK_LEN, text->len + 1);
    }
}

/* ---- files ---- */

int text_file_read_bytes(const char *path, size_t size_max, struct buf *out,
                         struct err *err)
{
    int rc = fs_read(path, size_max, out, err);

    if (rc == 0 && text_file_is_utf16(out->data, out->len)) {
        rc = err_set(err, ERR_BAD_INPUT, "%s: " TEXT_FILE_NOT_UTF8, path);
    }
    if (rc != 0) {
        buf_wipe(out);
        return rc;
    }
    text_file_unmark(out);
    return 0;
}

/* Returns why @text is refused, or NULL. */
static const char *fault_of(const char *text, size_t len)
{
    const char *cr = strchr(text, '\r');

    if (strlen(text) != len || !text_utf8(text, len)) {
        return TEXT_FILE_NOT_UTF8;
    }
    /* Taken as one line, all of it might be one value, or one comment. */
    if (cr != nullptr && cr[1] != '\0' && strchr(text, '\n') == nullptr) {
        return "its lines end in CR alone; they must end in LF or CR LF";
    }
    return nullptr;
}

int text_file_read(const char *path, size_t size_max, struct buf *out,
                   struct err *err)
{
    int rc = text_file_read_bytes(path, size_max, out, err);
    const char *fault;

    if (rc != 0) {
        return rc;
    }
    fault = fault_of((const char *)out->data, out->len);
    if (fault != nullptr) {
        buf_wipe(out);
        return err_set(err, ERR_BAD_INPUT, "%s: %s", path, fault);
    }
    return 0;
}

int text_file_value(const char *path, size_t size_max, struct buf *out,
                    struct err *err)
{
    int rc = text_file_read(path, size_max, out, err);
    size_t len = out->len;
    const char *value;

    if (rc != 0) {
        return rc;
    }
    value = text_file_trim((const char *)out->data, &len);
    memmove(out->data, value, len);
    mem_wipe(out->data + len, out->len - len);
    out->len = len;
    return len > 0 ? 0 : err_set(err, ERR_BAD_INPUT, "%s: is empty", path);
}
