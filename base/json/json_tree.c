#include "base/json/json_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_content.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/unicode.h"

struct json_tree {
    struct json_node *nodes;
    size_t count, cap;
    char *text; /* every string of the tree, NUL-terminated */
    size_t used;
};

/* Links are indexes while the array grows, and pointers at the end. */
struct reader {
    const char *p;
    size_t at, len;
    size_t nodes_max;
    bool lax, is_content, may_repeat;
    struct json_tree *tree;
    struct link {
        size_t first, next;
    } * links;
    struct err *err;
    int rc;
};

#define LAX_DEPTH_MAX \
    32 /* an answer may wrap a document of the greatest depth */
#define NO_NODE ((size_t)0) /* 0 is the root, which nothing links to */

/* Columns are counted in bytes, from 1. */
static bool fail(struct reader *r, const char *why)
{
    bool odd = r->at + 1 < r->len && memcmp(r->p + r->at, "\xc2\xa0", 2) == 0;
    size_t line = 1, start = 0;

    for (size_t i = 0; i < r->at && i < r->len; i++) {
        if (r->p[i] == '\n') {
            line++;
            start = i + 1;
        }
    }
    if (r->rc == 0) {
        r->rc = err_set(
            r->err, ERR_BAD_INPUT, "JSON: line %zu, column %zu: %s", line,
            r->at - start + 1,
            odd ? "found a no-break space instead of an ordinary space" : why);
    }
    return false;
}

static bool over(struct reader *r, const char *what, size_t limit)
{
    if (r->rc == 0) {
        r->rc = err_set(r->err, ERR_LIMIT, "JSON: %s: the limit is %zu", what,
                        limit);
    }
    return false;
}

static void blanks(struct reader *r)
{
    while (r->at < r->len && r->p[r->at] != '\0' &&
           strchr(" \t\r\n", r->p[r->at]) != NULL) {
        r->at++;
    }
}

static char peek(const struct reader *r)
{
    return r->at < r->len ? r->p[r->at] : '\0';
}

static bool hex4(struct reader *r, unsigned *out)
{
    uint8_t b[2];

    if (r->len - r->at < 4 || !text_unhex(r->p + r->at, 4, b, 2)) {
        return fail(r, "\\u needs four hex digits");
    }
    r->at += 4;
    *out = (unsigned)b[0] << 8 | b[1];
    return true;
}

static bool read_u(struct reader *r)
{
    unsigned c, low;
    size_t after;

    if (!hex4(r, &c)) {
        return false;
    }
    after = r->at;
    if (c >= 0xd800 && c < 0xdc00 && r->len - r->at >= 6 &&
        memcmp(r->p + r->at, "\\u", 2) == 0) {
        r->at += 2;
        if (!hex4(r, &low)) {
            return false;
        }
        if (low >= 0xdc00 && low < 0xe000) {
            c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
        }
    }
    if (c >= 0xd800 && c < 0xe000) {
        if (!r->lax) {
            return fail(r, "unpaired UTF-16 surrogate");
        }
        r->at = after;
        c = '?';
    }
    if (c == 0 && r->is_content) {
        c = 0x2400; /* JSON_CONTENT_NUL */
    }
    if (c == 0 && !r->lax) {
        return fail(r, "NUL in a string");
    }
    r->tree->used += unicode_put(c, r->tree->text + r->tree->used);
    return true;
}

/* A decoded string is never longer than its text with the quotes, so the
 * room of the document is enough for all, NULs included. */
static bool read_string(struct reader *r, const char **out)
{
    static const char from[] = "\"\\/bfnrt";
    static const char to[] = "\"\\/\b\f\n\r\t";
    char *start = r->tree->text + r->tree->used;

    if (peek(r) != '"') {
        return fail(r, "a string was expected");
    }
    for (r->at++; r->at < r->len;) {
        char c = r->p[r->at++];
        if (c == '"') {
            r->tree->text[r->tree->used++] = '\0';
            *out = start;
            return true;
        }
        if ((unsigned char)c < 0x20) {
            return fail(r, "a string contains a control character");
        }
        if (c == '\\') {
            char e = peek(r);
            const char *is = e != '\0' ? strchr(from, e) : NULL;
            r->at++;
            if (e == 'u') {
                if (!read_u(r)) {
                    return false;
                }
                continue;
            }
            if (is == NULL) {
                return fail(r, "unknown escape");
            }
            c = to[is - from];
        }
        r->tree->text[r->tree->used++] = c;
    }
    return fail(r, "unterminated string");
}

static size_t digits(struct reader *r)
{
    size_t start = r->at;

    while (peek(r) >= '0' && peek(r) <= '9') {
        r->at++;
    }
    return r->at - start;
}

static bool read_number(struct reader *r, const char **out)
{
    size_t start = r->at;
    char *text = r->tree->text + r->tree->used;
    bool zero;
    size_t n;

    r->at += peek(r) == '-';
    zero = peek(r) == '0';
    n = digits(r);
    if (n == 0 || (zero && n > 1)) {
        return fail(r, "a value was expected");
    }
    if (peek(r) == '.') {
        r->at++;
        if (digits(r) == 0) {
            return fail(r, "invalid number");
        }
    }
    if (peek(r) == 'e' || peek(r) == 'E') {
        r->at++;
        r->at += peek(r) == '+' || peek(r) == '-';
        if (digits(r) == 0) {
            return fail(r, "invalid number");
        }
    }
    memcpy(text, r->p + start, r->at - start);
    text[r->at - start] = '\0';
    r->tree->used += r->at - start + 1;
    *out = text;
    return true;
}

static bool word(struct reader *r, const char *w)
{
    size_t n = strlen(w);

    if (r->len - r->at < n || memcmp(r->p + r->at, w, n) != 0) {
        return fail(r, "a value was expected");
    }
    r->at += n;
    return true;
}

static bool new_node(struct reader *r, size_t *out)
{
    struct json_tree *t = r->tree;

    if (t->count == r->nodes_max) {
        return over(r, "too many values", r->nodes_max);
    }
    if (t->count == t->cap) {
        t->cap = t->cap == 0 ? 64 : t->cap * 2;
        t->nodes = mem_realloc(t->nodes, t->cap * sizeof *t->nodes);
        r->links = mem_realloc(r->links, t->cap * sizeof *r->links);
    }
    t->nodes[t->count] = (struct json_node){.text = ""};
    r->links[t->count] = (struct link){NO_NODE, NO_NODE};
    *out = t->count++;
    return true;
}

/* Sorted, as a document of many names must not cost their square. */
static bool names_differ(struct reader *r, size_t parent)
{
    struct json_tree *t = r->tree;
    size_t n = t->nodes[parent].count, k = 0;
    const char **names = mem_calloc(n + 1, sizeof *names);
    bool same = false;

    for (size_t i = r->links[parent].first; i != NO_NODE;
         i = r->links[i].next) {
        names[k++] = t->nodes[i].name;
    }
    qsort(names, k, sizeof *names, text_order);
    for (size_t i = 1; i < k && !same; i++) {
        same = strcmp(names[i - 1], names[i]) == 0;
    }
    free(names);
    return !same || fail(r, "a name appears twice in an object");
}

static bool read_value(struct reader *r, size_t node, unsigned depth);

static bool read_items(struct reader *r, size_t node, char end, unsigned depth)
{
    size_t last = NO_NODE;

    r->at++;
    blanks(r);
    if (peek(r) == end) {
        r->at++;
        return true;
    }
    for (;;) {
        const char *name = NULL;
        size_t child;
        blanks(r);
        if (end == '}') {
            if (!read_string(r, &name)) {
                return false;
            }
            blanks(r);
            if (peek(r) != ':') {
                return fail(r, "a ':' was expected");
            }
            r->at++;
        }
        if (!new_node(r, &child)) {
            return false;
        }
        r->tree->nodes[child].name = name;
        if (last == NO_NODE) {
            r->links[node].first = child;
        } else {
            r->links[last].next = child;
        }
        last = child;
        r->tree->nodes[node].count++;
        if (!read_value(r, child, depth + 1)) {
            return false;
        }
        blanks(r);
        if (peek(r) == end) {
            r->at++;
            return end != '}' || r->lax || r->may_repeat ||
                   names_differ(r, node);
        }
        if (peek(r) != ',') {
            return fail(r, "a ',' or the end of a list was expected");
        }
        r->at++;
    }
}

static bool read_by_kind(struct reader *r, size_t node, unsigned depth)
{
    struct json_node *n = &r->tree->nodes[node];

    switch (peek(r)) {
        case '{':
            n->kind = JSON_OBJECT;
            return read_items(r, node, '}', depth);
        case '[':
            n->kind = JSON_ARRAY;
            return read_items(r, node, ']', depth);
        case '"':
            n->kind = JSON_STRING;
            return read_string(r, &n->text);
        case 't':
            n->kind = JSON_TRUE;
            return word(r, "true");
        case 'f':
            n->kind = JSON_FALSE;
            return word(r, "false");
        case 'n':
            n->kind = JSON_NULL;
            return word(r, "null");
        default:
            n->kind = JSON_NUMBER;
            return read_number(r, &n->text);
    }
}

static bool read_value(struct reader *r, size_t node, unsigned depth)
{
    size_t start, depth_max = r->lax ? LAX_DEPTH_MAX : JSON_TREE_DEPTH_MAX;

    if ((size_t)depth > depth_max) {
        return over(r, "nested too deeply", depth_max);
    }
    blanks(r);
    start = r->at;
    if (!read_by_kind(r, node, depth)) {
        return false;
    }
    r->tree->nodes[node].raw = r->p + start;
    r->tree->nodes[node].raw_len = r->at - start;
    return true;
}

static int read_document(struct reader *r, struct json_tree **out)
{
    struct json_tree *t;
    size_t root;

    if (!r->lax && !text_utf8(r->p, r->len)) {
        return err_set(r->err, ERR_BAD_INPUT, "JSON: not UTF-8");
    }
    t = r->tree = mem_alloc(sizeof *t);
    t->text = mem_alloc(r->len + 2); /* a bare number has no quotes */
    if (new_node(r, &root) && read_value(r, root, 0)) {
        blanks(r);
        if (r->at != r->len && !r->lax) {
            fail(r, "extra text after the value");
        }
    }
    for (size_t i = 0; i < t->count; i++) {
        struct link l = r->links[i];
        t->nodes[i].first = l.first != NO_NODE ? &t->nodes[l.first] : NULL;
        t->nodes[i].next = l.next != NO_NODE ? &t->nodes[l.next] : NULL;
    }
    free(r->links);
    if (r->rc != 0) {
        json_tree_free(t);
        return r->rc;
    }
    *out = t;
    return 0;
}

int json_tree_read(const void *p, size_t len, struct json_tree **out,
                   struct err *err)
{
    if (len > JSON_TREE_BYTES_MAX) {
        return err_set(err, ERR_LIMIT, "JSON: over %d bytes",
                       JSON_TREE_BYTES_MAX);
    }
    return json_tree_read_large(p, len, JSON_TREE_NODES_MAX, out, err);
}

int json_tree_read_large(const void *p, size_t len, size_t nodes_max,
                         struct json_tree **out, struct err *err)
{
    struct reader r = {.p = p, .len = len, .nodes_max = nodes_max, .err = err};

    return read_document(&r, out);
}

int json_content_read(const void *p, size_t len, size_t nodes_max,
                      struct json_tree **out, struct err *err)
{
    struct reader r = {.p = p,
                       .len = len,
                       .nodes_max = nodes_max,
                       .is_content = true,
                       .err = err};

    return read_document(&r, out);
}

int json_content_read_repeats(const void *p, size_t len, struct json_tree **out,
                              struct err *err)
{
    struct reader r = {.p = p,
                       .len = len,
                       .nodes_max = JSON_TREE_NODES_MAX,
                       .is_content = true,
                       .may_repeat = true,
                       .err = err};

    return read_document(&r, out);
}

int json_tree_read_lax(const void *p, size_t len, size_t nodes_max,
                       struct json_tree **out, struct err *err)
{
    struct reader r = {
        .p = p, .len = len, .nodes_max = nodes_max, .lax = true, .err = err};

    return read_document(&r, out);
}

struct json_tree *json_tree_of(const char *text)
{
    struct json_tree *t = NULL;

    if (text != NULL) {
        json_tree_read_lax(text, strlen(text), JSON_TREE_LAX_NODES_MAX, &t,
                           NULL);
    }
    return t;
}

void json_tree_free(struct json_tree *t)
{
    if (t == NULL) {
        return;
    }
    free(t->nodes);
    mem_wipe(t->text, t->used); /* a document may hold secrets */
    free(t->text);
    free(t);
}

const struct json_node *json_tree_root(const struct json_tree *t)
{
    return t != NULL ? t->nodes : NULL;
}

static const struct json_node *find_member(const struct json_node *n,
                                           const char *name, size_t len)
{
    if (n == NULL || n->kind != JSON_OBJECT) {
        return NULL;
    }
    for (const struct json_node *m = n->first; m != NULL; m = m->next) {
        if (strncmp(m->name, name, len) == 0 && m->name[len] == '\0') {
            return m;
        }
    }
    return NULL;
}

const struct json_node *json_tree_member(const struct json_node *n,
                                         const char *name)
{
    return find_member(n, name, strlen(name));
}

const struct json_node *json_tree_first(const struct json_node *list)
{
    return list != NULL && list->kind == JSON_ARRAY ? list->first : list;
}

const struct json_node *json_tree_next(const struct json_node *list,
                                       const struct json_node *item)
{
    return list != NULL && list->kind == JSON_ARRAY ? item->next : NULL;
}

/* ---- optional members ---- */

const struct json_node *json_at(const struct json_node *n, const char *path)
{
    while (*path != '\0') {
        size_t len = strcspn(path, ".");
        n = find_member(n, path, len);
        path += len + (path[len] == '.');
    }
    return n;
}

const char *json_text_or(const struct json_node *n, const char *path,
                         const char *otherwise)
{
    n = json_at(n, path);
    return n != NULL && n->kind == JSON_STRING ? n->text : otherwise;
}

uint64_t json_u64_or(const struct json_node *n, const char *path,
                     uint64_t otherwise)
{
    uint64_t v;

    n = json_at(n, path);
    return n != NULL && n->kind == JSON_NUMBER && text_u64(n->text, &v)
               ? v
               : otherwise;
}

bool json_is_true(const struct json_node *n, const char *path)
{
    n = json_at(n, path);
    return n != NULL && n->kind == JSON_TRUE;
}

bool json_is_text(const struct json_node *n, const char *path, const char *text)
{
    return strcmp(json_text_or(n, path, ""), text) == 0;
}

void json_copy_text(const struct json_node *n, const char *path, char *out,
                    size_t size)
{
    snprintf(out, size, "%s", json_text_or(n, path, ""));
}

const struct json_node *json_first(const struct json_node *n, const char *path)
{
    n = json_at(n, path);
    return n != NULL && n->kind == JSON_ARRAY ? n->first : NULL;
}
