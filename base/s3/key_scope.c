#include "base/s3/key_scope.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"

static bool is_star(struct key_scope s, size_t at)
{
    return s.is_pattern && s.text[at] == '*' && s.text[at + 1] == '/' &&
           (at == 0 || s.text[at - 1] == '/');
}

/* Returns the number of bytes from @at to the next star, or to the end. */
static size_t literal_len(struct key_scope s, size_t at)
{
    size_t len = 0;

    if (!s.is_pattern) {
        return strlen(s.text + at);
    }
    while (s.text[at + len] != '\0' && !is_star(s, at + len)) {
        len++;
    }
    return len;
}

const char *key_scope_kind(struct key_scope s)
{
    return s.is_pattern ? "pattern" : "prefix";
}

bool key_scope_equals(struct key_scope a, struct key_scope b)
{
    return a.is_pattern == b.is_pattern && strcmp(a.text, b.text) == 0;
}

char *key_scope_head(struct key_scope s)
{
    return mem_strndup(s.text, literal_len(s, 0));
}

/* ---- matching ---- */

/* How far a key follows a scope, in whole stars and runs of literal bytes. */
struct progress {
    size_t in_scope, in_key;
};

static struct progress follow(struct key_scope s, const char *key, size_t len)
{
    struct progress p = {};

    while (s.text[p.in_scope] != '\0' && p.in_key < len) {
        const char *rest = key + p.in_key;
        size_t run = literal_len(s, p.in_scope);

        if (run > 0) {
            if (run > len - p.in_key ||
                memcmp(rest, s.text + p.in_scope, run) != 0) {
                break;
            }
            p.in_scope += run;
            p.in_key += run;
            continue;
        }
        const char *slash = memchr(rest, '/', len - p.in_key);

        if (slash == nullptr || slash == rest) {
            break;
        }
        p.in_scope += strlen("*/");
        p.in_key += (size_t)(slash - rest) + 1;
    }
    CHECK(p.in_key <= len);
    return p;
}

bool key_scope_match(struct key_scope s, const void *key, size_t len,
                     size_t *matched)
{
    const struct progress p = follow(s, key, len);

    if (s.text[p.in_scope] != '\0') {
        return false;
    }
    if (matched != nullptr) {
        *matched = p.in_key;
    }
    return true;
}

bool key_scope_has(struct key_scope s, const char *key)
{
    return key_scope_match(s, key, strlen(key), nullptr);
}

/* ---- two scopes ---- */

/* Appends what @s has from *@at to the end of that folder's name, opposite a
 * star. Returns false if the name is empty. */
static bool put_name(struct key_scope s, size_t *at, struct buf *out)
{
    size_t len = strcspn(s.text + *at, "/");
    bool is_open = s.text[*at + len] == '\0'; /* the name may go on */

    if (!is_star(s, *at)) {
        buf_append(out, s.text + *at, len);
    }
    if (is_open || is_star(s, *at)) {
        buf_char(out, KEY_SAMPLE_ANY);
    }
    *at += len;
    return len > 0 || is_open;
}

static bool put_sample(struct key_scope a, struct key_scope b, struct buf *out)
{
    size_t i = 0, k = 0;

    while (a.text[i] != '\0' || b.text[k] != '\0') {
        if (is_star(a, i)) {
            i++;
            if (!put_name(b, &k, out)) {
                return false;
            }
        } else if (is_star(b, k)) {
            k++;
            if (!put_name(a, &i, out)) {
                return false;
            }
        } else if (a.text[i] == '\0') {
            buf_char(out, b.text[k++]);
        } else if (b.text[k] == '\0' || b.text[k] == a.text[i]) {
            k += b.text[k] != '\0';
            buf_char(out, a.text[i++]);
        } else {
            return false;
        }
    }
    return true;
}

char *key_scope_sample(struct key_scope a, struct key_scope b)
{
    [[gnu::cleanup(buf_free)]] struct buf sample = {};

    buf_str(&sample, "");
    return put_sample(a, b, &sample) ? mem_strdup((char *)sample.data)
                                     : nullptr;
}

bool key_scope_overlaps(struct key_scope a, struct key_scope b)
{
    [[gnu::cleanup(buf_free)]] struct buf sample = {};

    return put_sample(a, b, &sample);
}

/* ---- the form of a pattern ---- */

bool key_pattern_has_star(const char *text)
{
    return text[literal_len(key_pattern(text), 0)] != '\0';
}

static const char *objection_to(const char *text)
{
    const struct key_scope s = key_pattern(text);
    unsigned folders = 0;

    static_assert(KEY_SCOPE_MAX == 1024 && KEY_PATTERN_FOLDERS_MAX == 15);
    if (strlen(text) > KEY_SCOPE_MAX || !text_utf8(text, strlen(text))) {
        return "must be UTF-8 of at most 1024 bytes";
    }
    if (!text_ends(text, "/")) {
        return "must end in /, because it selects whole folders, as "
               "fleet/*/cam/ does";
    }
    if (text[0] == '/' || strstr(text, "//") != nullptr) {
        return "has a folder without a name; write only the beginning of the "
               "keys, as in fleet/*/cam/";
    }
    for (size_t at = 0; text[at] != '\0'; at++) {
        if (text[at] == '*' && !is_star(s, at)) {
            return "a * stands for one whole folder, so it must be alone "
                   "between its slashes";
        }
        folders += text[at] == '/';
    }
    if (folders > KEY_PATTERN_FOLDERS_MAX) {
        return "may have at most 15 folders";
    }
    return key_pattern_has_star(text) ? nullptr
                                      : "has no *, so give it as a prefix";
}

int key_pattern_validate(const char *text, struct err *err)
{
    const char *objection = objection_to(text);

    return objection != nullptr ? err_set(err, ERR_BAD_INPUT, "%s", objection)
                                : 0;
}

/* ---- skipping ---- */

/* Puts the least name above all keys in the folder that is the first @len bytes
 * of @key. */
static void put_behind_folder(const char *key, size_t len, struct buf *next)
{
    CHECK(len > 0 && key[len - 1] == '/');
    buf_append(next, key, len - 1);
    buf_char(next, '/' + 1);
}

bool key_pattern_seek(const char *pattern, const void *key, size_t len,
                      struct buf *next)
{
    const struct key_scope s = key_pattern(pattern);
    const struct progress p = follow(s, key, len);
    const char *rest = (const char *)key + p.in_key;
    const size_t left = len - p.in_key, run = literal_len(s, p.in_scope);

    CHECK(pattern[p.in_scope] != '\0');
    buf_clear(next);
    if (run == 0 && left > 0 && rest[0] == '/') {
        put_behind_folder(key, p.in_key + 1, next);
        return true;
    }
    if (run == 0) { /* A folder's name may begin with this key's. */
        buf_append(next, key, len);
        buf_char(next, '\1');
        return true;
    }
    if (p.in_key + run <= KEY_SCOPE_MAX &&
        memcmp(rest, pattern + p.in_scope, left < run ? left : run) <= 0) {
        buf_append(next, key, p.in_key);
        buf_append(next, pattern + p.in_scope, run);
        return true;
    }
    if (p.in_key > 0) {
        put_behind_folder(key, p.in_key, next);
    }
    return p.in_key > 0;
}

char *key_scope_skip(struct key_scope s, const char *key)
{
    [[gnu::cleanup(buf_free)]] struct buf next = {};

    if (!s.is_pattern || key_scope_has(s, key) ||
        !key_pattern_seek(s.text, key, strlen(key), &next) ||
        text_starts((char *)next.data, key)) {
        return nullptr;
    }
    /* An object may have the very name of the folder, so stay just before it.
     */
    if (key_scope_has(s, (char *)next.data)) {
        next.data[next.len - 1] = '/' - 1;
        buf_char(&next, '~');
    }
    if (next.len > KEY_SCOPE_MAX || strcmp((char *)next.data, key) <= 0) {
        return nullptr;
    }
    return mem_strdup((char *)next.data);
}

/* ---- shapes ---- */

uint16_t key_pattern_shape(const char *pattern)
{
    unsigned shape = 0, folders = 0;

    for (size_t at = 0;
         pattern[at] != '\0' && folders < KEY_PATTERN_FOLDERS_MAX; at++) {
        shape |= (unsigned)is_star(key_pattern(pattern), at) << folders;
        folders += pattern[at] == '/';
    }
    return (uint16_t)(shape | 1U << folders);
}

bool key_pattern_of(const void *key, size_t len, uint16_t shape,
                    struct buf *out)
{
    const char *rest = key, *end = rest + len;

    for (; shape > 1; shape >>= 1) {
        const char *slash = memchr(rest, '/', (size_t)(end - rest));

        if (slash == nullptr || slash == rest) {
            return false;
        }
        if ((shape & 1) != 0) {
            buf_str(out, "*/");
        } else {
            buf_append(out, rest, (size_t)(slash - rest) + 1);
        }
        rest = slash + 1;
    }
    return true;
}
