#include "policy/subject_encoding.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"

/* Appends @text, in which @escape and two hex digits stand for a byte. */
static void put_unescaped(struct buf *out, const char *text, size_t len,
                          char escape)
{
    for (size_t i = 0; i < len; i++) {
        char byte = escape == '=' && text[i] == '_' ? ' ' : text[i];
        if (text[i] == escape && i + 2 < len &&
            text_unhex(text + i + 1, 2, &byte, 1)) {
            i += 2;
        }
        buf_char(out, byte);
    }
}

/* Appends the bytes of the word =?CHARSET?B?TEXT?= or =?CHARSET?Q?TEXT?= at
 * @word, and returns its end. Returns NULL if no such word is there. */
static const char *put_word(struct buf *out, const char *word)
{
    const char *kind = text_starts(word, "=?") ? strchr(word + 2, '?') : NULL;
    const char *text, *end;
    size_t len, decoded = 0;
    uint8_t *bytes;
    bool good;

    if (kind == NULL || strspn(kind + 1, "BbQq") != 1 || kind[2] != '?') {
        return NULL;
    }
    text = kind + 3;
    len = strcspn(text, "?");
    if (!text_starts(text + len, "?=")) {
        return NULL;
    }
    end = text + len + 2;
    if (kind[1] == 'Q' || kind[1] == 'q') {
        put_unescaped(out, text, len, '=');
        return end;
    }
    bytes = mem_alloc(len + 1);
    good = base64_read(text, len, bytes, &decoded);
    if (good) {
        buf_append(out, bytes, decoded);
    }
    free(bytes);
    return good ? end : NULL;
}

/* Spaces between two encoded words are no part of the text. */
static void put_words(struct buf *out, const char *text)
{
    bool after_word = false;

    while (*text != '\0') {
        const char *end =
            put_word(out, after_word ? text + strspn(text, " \t") : text);
        after_word = end != NULL;
        if (after_word) {
            text = end;
        } else {
            buf_char(out, *text++);
        }
    }
}

/* Returns @text in UTF-8. Bytes that are no UTF-8 count as Latin-1, whatever
 * charset a word names. The caller frees the result. */
static char *decode(const char *text)
{
    struct buf words = {0}, bytes = {0}, out = {0};
    bool is_utf8;
    size_t len;

    put_words(&words, text);
    put_unescaped(&bytes, (const char *)words.data, words.len, '%');
    is_utf8 = bytes.len == 0 || text_utf8(bytes.data, bytes.len);
    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t byte = bytes.data[i];
        if (!is_utf8 && byte >= 0x80) {
            buf_char(&out, (char)(0xc0 | byte >> 6));
            byte = 0x80 | (byte & 0x3f);
        }
        buf_char(&out, (char)byte);
    }
    buf_char(&out, '\0');
    buf_free(&words);
    buf_free(&bytes);
    return (char *)buf_take(&out, &len);
}

static bool is_plain(const char *text)
{
    return strpbrk(text, "%?") == NULL && text_utf8(text, strlen(text));
}

enum erase_match subject_encoding_match(const char *stored, const char *value)
{
    enum erase_match match = subject_match(stored, value);
    char *plain_stored, *plain_value;

    if (match != ERASE_MATCH_NONE || stored == NULL ||
        (is_plain(stored) && is_plain(value))) {
        return match;
    }
    plain_stored = decode(stored);
    plain_value = decode(value);
    match = subject_match(plain_stored, plain_value);
    free(plain_stored);
    free(plain_value);
    return match == ERASE_MATCH_NONE ? match : ERASE_MATCH_ENCODED;
}
