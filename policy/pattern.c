#include "policy/pattern.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/unicode.h"
#include "policy/iam.h"

#define STAR 256
#define ONE 257
#define VAR 258 /* and up */
#define EXPANDED_MAX 8192

const char pattern_anything[] = "*";

/* Returns the length of the character that begins the @len bytes at @s. */
static size_t char_len(const char *s, size_t len)
{
    size_t n = len > 0;

    while (n < len && ((uint8_t)s[n] & 0xc0) == 0x80) {
        n++;
    }
    return n;
}

/* "key" or "key, 'default'" between the braces. */
static int add_var(struct pattern *p, const char *s, size_t len,
                   struct err *err)
{
    const char *comma = memchr(s, ',', len);
    size_t key_len = comma != NULL ? (size_t)(comma - s) : len;
    size_t n = p->var_count;
    char *dflt = NULL;
    char *key;

    while (key_len > 0 && s[key_len - 1] == ' ') {
        key_len--;
    }
    if (comma != NULL) {
        const char *from = comma + 1;
        const char *end = s + len;
        from += strspn(from, " ");
        while (end > from && end[-1] == ' ') {
            end--;
        }
        if (end - from < 2 || *from != '\'' || end[-1] != '\'') {
            return err_set(
                err, ERR_BAD_INPUT,
                "a policy variable's default value must be in single quotes");
        }
        dflt = mem_strndup(from + 1, (size_t)(end - from) - 2);
    }
    if (key_len == 0 || memchr(s, ':', key_len) == NULL) {
        free(dflt);
        return err_set(err, ERR_BAD_INPUT, "${%.*s} is not a policy variable",
                       (int)(len < 64 ? len : 64), s);
    }
    key = mem_strndup(s, key_len);
    text_lower(key);
    p->vars = mem_realloc(p->vars, (n + 1) * sizeof *p->vars);
    p->defaults = mem_realloc(p->defaults, (n + 1) * sizeof *p->defaults);
    p->vars[n] = key;
    p->defaults[n] = dflt;
    p->var_count = n + 1;
    return 0;
}

/* The next code of @s and how many bytes it took; 0: an error. */
static size_t next_code(struct pattern *p, const char *s, uint16_t *code,
                        int *rc, struct err *err)
{
    const char *end;

    if ((p->flags & PATTERN_VARS) != 0 && s[0] == '$' && s[1] == '{') {
        if (s[2] != '\0' && strchr("*?$", s[2]) != NULL && s[3] == '}') {
            *code = (uint8_t)s[2];
            return 4;
        }
        end = strchr(s, '}');
        if (end == NULL) {
            *rc = err_set(err, ERR_BAD_INPUT,
                          "a variable begins with ${ but has no closing }");
            return 0;
        }
        *rc = add_var(p, s + 2, (size_t)(end - s) - 2, err);
        *code = (uint16_t)(VAR + p->var_count - 1);
        return *rc == 0 ? (size_t)(end - s) + 1 : 0;
    }
    *code = (uint8_t)*s;
    if ((p->flags & PATTERN_WILD) != 0 && (*s == '*' || *s == '?')) {
        *code = *s == '*' ? STAR : ONE;
    }
    return 1;
}

/* Returns @s with its letters folded, except in variables. The name of a key
 * ignores only the case of ASCII letters, and a value is folded when it is put
 * in. */
static char *fold_literals(const char *s, int flags)
{
    struct buf out = {0};
    size_t len;

    buf_str(&out, "");
    while (*s != '\0') {
        const char *variable =
            (flags & PATTERN_VARS) != 0 ? strstr(s, "${") : NULL;
        char *folded;

        len = variable != NULL ? (size_t)(variable - s) : strlen(s);
        folded = unicode_fold(s, len);
        buf_str(&out, folded);
        free(folded);
        s += len;
        len = strcspn(s, "}");
        buf_append(&out, s, len);
        s += len;
    }
    return (char *)buf_take(&out, &len);
}

int pattern_make(struct pattern *p, const char *s, int flags, struct err *err)
{
    size_t len = strlen(s);
    char *folded = NULL;
    int rc = 0;

    if (len > IAM_PATTERN_MAX) {
        return err_set(err, ERR_LIMIT, "is longer than %d bytes",
                       IAM_PATTERN_MAX);
    }
    if ((flags & PATTERN_FOLD) != 0) {
        s = folded = fold_literals(s, flags);
        len = strlen(s);
    }
    *p = (struct pattern){.flags = flags};
    p->literal = mem_alloc(len + 1);
    p->rest = mem_calloc(len + 1, sizeof *p->rest);
    while (*s != '\0') {
        uint16_t code = 0;
        size_t n = next_code(p, s, &code, &rc, err);
        if (n == 0) {
            pattern_free(p);
            free(folded);
            return rc;
        }
        s += n;
        if (code < STAR && p->rest_len == 0) {
            p->literal[p->literal_len++] = (char)code;
        } else if (code != STAR || p->rest_len == 0 ||
                   p->rest[p->rest_len - 1] != STAR) {
            p->rest[p->rest_len++] = code;
        }
    }
    free(folded);
    if (p->rest_len == 0) {
        free(p->rest);
        p->rest = NULL;
    }
    while (p->tail_len < p->rest_len &&
           p->rest[p->rest_len - 1 - p->tail_len] < STAR) {
        p->tail_len++;
    }
    return 0;
}

struct pattern_part pattern_head(const struct pattern *p)
{
    struct pattern_part part = {.len = (uint16_t)p->literal_len};

    for (size_t i = 0; i < p->literal_len; i++) {
        part.hash = pattern_hash_step(part.hash, (uint8_t)p->literal[i]);
    }
    return part;
}

/* Of the literal codes from @i on. */
static struct pattern_part part_from(const struct pattern *p, size_t i)
{
    struct pattern_part part = {0};

    for (; i < p->rest_len && p->rest[i] < STAR; i++, part.len++) {
        part.hash = pattern_hash_step(part.hash, (uint8_t)p->rest[i]);
    }
    return part;
}

struct pattern_part pattern_tail(const struct pattern *p)
{
    return part_from(p, p->rest_len - p->tail_len);
}

struct pattern_part pattern_behind(const struct pattern *p, const char **key)
{
    bool follows = p->rest_len > 0 && p->rest[0] >= VAR;

    *key = follows ? p->vars[p->rest[0] - VAR] : NULL;
    return follows ? part_from(p, 1) : (struct pattern_part){0};
}

void pattern_free(struct pattern *p)
{
    names_free(p->vars, p->var_count);
    names_free(p->defaults, p->var_count);
    free(p->literal);
    free(p->rest);
    *p = (struct pattern){0};
}

static const char *value_of(const struct pattern *p, size_t code,
                            pattern_value_fn *value, void *arg)
{
    const char *v = value != NULL ? value(arg, p->vars[code - VAR]) : NULL;

    return v != NULL ? v : p->defaults[code - VAR];
}

/* A pattern's codes, with the values in the place of its variables. */
struct expanded {
    size_t len;
    bool unknown; /* a variable has become a star */
    uint16_t codes[EXPANDED_MAX];
};

/* Returns false if @e is full. */
static bool put_code(struct expanded *e, uint16_t code)
{
    if (e->len == EXPANDED_MAX) {
        return false;
    }
    e->codes[e->len++] = code;
    return true;
}

static bool put_value(struct expanded *e, const char *v, int flags)
{
    char *folded = NULL;
    bool fits = v != NULL;

    if (v == pattern_anything) {
        e->unknown = true;
        return put_code(e, STAR);
    }
    if (fits && (flags & PATTERN_FOLD) != 0) {
        v = folded = unicode_fold(v, strlen(v));
    }
    for (; fits && *v != '\0'; v++) {
        fits = put_code(e, (uint8_t)*v);
    }
    free(folded);
    return fits;
}

/* Going back to the last star alone is enough: what an earlier one could take
 * instead, the last can take as well. */
static bool match_codes(const uint16_t *c, size_t c_len, const char *s,
                        size_t len)
{
    size_t i = 0, k = 0, star = SIZE_MAX, from = 0;

    while (k < len) {
        if (i < c_len && c[i] == STAR) {
            star = i++;
            from = k;
        } else if (i < c_len && (c[i] == ONE || c[i] == (uint8_t)s[k])) {
            k += c[i++] == ONE ? char_len(s + k, len - k) : 1;
        } else if (star != SIZE_MAX) {
            i = star + 1;
            k = ++from;
        } else {
            return false;
        }
    }
    while (i < c_len && c[i] == STAR) {
        i++;
    }
    return i == c_len;
}

/* Apart, so that the common way has a small frame. */
static __attribute__((noinline)) bool match_expanded(const struct pattern *p,
                                                     const char *s, size_t len,
                                                     pattern_value_fn *value,
                                                     void *arg, bool *unknown)
{
    MEM_UNZEROED struct expanded e;
    bool hit = true;

    e.codes[0] = 0; /* gcc cannot see that only e.len codes are read */
    e.len = 0;
    e.unknown = false;
    for (size_t i = 0; i < p->rest_len && hit; i++) {
        uint16_t c = p->rest[i];
        hit = c < VAR ? put_code(&e, c)
                      : put_value(&e, value_of(p, c, value, arg), p->flags);
    }
    hit = hit && match_codes(e.codes, e.len, s, len);
    if (hit && e.unknown) {
        *unknown = true;
    }
    return hit;
}

static bool match(const struct pattern *p, const char *s, size_t len,
                  pattern_value_fn *value, void *arg, bool *unknown)
{
    if (len < p->literal_len || (p->rest_len == 0 && len != p->literal_len) ||
        memcmp(p->literal, s, p->literal_len) != 0) {
        return false;
    }
    s += p->literal_len;
    len -= p->literal_len;
    if (p->var_count > 0) {
        return match_expanded(p, s, len, value, arg, unknown);
    }
    return p->rest_len == 0 || (p->rest_len == 1 && p->rest[0] == STAR) ||
           match_codes(p->rest, p->rest_len, s, len);
}

bool pattern_match(const struct pattern *p, const char *s, size_t len,
                   pattern_value_fn *value, void *arg, bool *unknown)
{
    char *folded;
    bool hit;

    if ((p->flags & PATTERN_FOLD) == 0) {
        return match(p, s, len, value, arg, unknown);
    }
    folded = unicode_fold(s, len);
    hit = match(p, folded, strlen(folded), value, arg, unknown);
    free(folded);
    return hit;
}

bool pattern_is_literal(const struct pattern *p)
{
    return p->rest_len == 0;
}

/* Skips the @len bytes of @text in *@s, or all of *@s if that ends first. */
static bool skip(const char **s, const char *text, size_t len)
{
    for (size_t i = 0; i < len && **s != '\0'; i++, (*s)++) {
        if (text[i] != **s) {
            return false;
        }
    }
    return true;
}

enum pattern_reach pattern_reach(const struct pattern *p, const char *prefix,
                                 pattern_value_fn *value, void *arg,
                                 bool *unknown)
{
    const char *s = prefix;
    bool fits = skip(&s, p->literal, p->literal_len), wild = false;

    if (p->rest_len > 0 && p->rest[p->rest_len - 1] == STAR &&
        pattern_match(p, prefix, strlen(prefix), value, arg, unknown)) {
        return PATTERN_ALL;
    }
    for (size_t i = 0; i < p->rest_len && fits; i++) {
        uint16_t c = p->rest[i];
        const char byte = (char)c;
        const char *text = c >= VAR ? value_of(p, c, value, arg) : &byte;
        if (text == NULL) {
            fits = false;
        } else if (text == pattern_anything) {
            wild = *unknown = true;
        } else if (wild || c == STAR) { /* it takes the rest of the prefix */
            wild = true;
        } else if (c == ONE) {
            s += char_len(s, strlen(s));
        } else {
            fits = skip(&s, text, c >= VAR ? strlen(text) : 1);
        }
    }
    return fits && (wild || *s == '\0') ? PATTERN_SOME : PATTERN_NONE;
}
