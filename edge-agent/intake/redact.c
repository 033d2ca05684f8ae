#include "edge-agent/intake/redact.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_content.h"
#include "base/mem.h"
#include "base/settings/config.h"
#include "edge-agent/intake/redact_check.h"

/* Of JSON in a string of JSON. Docker's log in the journal needs 2. */
constexpr unsigned STRING_DEPTH_MAX = 4;
/* Beginnings of objects in one text that lead to nothing. Each may cost a pass
 * over the rest of it. What lies beyond either limit is only checked. */
constexpr unsigned FALSE_STARTS_MAX = 16;

static const char PIECE[] = "it has a piece of JSON that begins elsewhere";

/* The members that lead to a value, from the innermost one. */
struct path {
    const char *member;
    const struct path *up;
};

/* A text, and which of its bytes are to be deleted. */
struct edit {
    const struct redact_rules *rules;
    const char **doubt;
    const char *text;
    size_t len;
    unsigned depth; /* of the strings that hold it */
    bool *cuts;     /* one for each byte; NULL while there are none */
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* The text must go on to something else. */
static const char *skip_blanks(const char *p)
{
    while (is_blank(*p)) {
        p++;
    }
    return p;
}

static void cut(struct edit *e, const char *from, const char *to)
{
    CHECK(e->text <= from && from <= to && to <= e->text + e->len);
    if (e->cuts == nullptr) {
        e->cuts = mem_calloc(e->len, sizeof *e->cuts);
    }
    memset(e->cuts + (from - e->text), true, (size_t)(to - from));
}

static void append_rest(const struct edit *e, size_t at, size_t end,
                        struct buf *out)
{
    if (e->cuts == nullptr) {
        buf_append(out, e->text + at, end - at);
        return;
    }
    for (size_t from = at; at <= end; at++) {
        if (at == end || e->cuts[at]) {
            if (at > from) {
                buf_append(out, e->text + from, at - from);
            }
            from = at + 1;
        }
    }
}

static int parse(const void *p, size_t len, struct json_tree **out,
                 struct err *err)
{
    if (len > JSON_TREE_BYTES_MAX) {
        return err_set(err, ERR_LIMIT, "JSON: over %d bytes",
                       JSON_TREE_BYTES_MAX);
    }
    return json_content_read_repeats(p, len, out, err);
}

/* ---- names ---- */

static bool ends_path(const char *name, size_t len, const struct path *path);

/* As ends_path, for the first @n bytes of the innermost member. */
static bool ends_with_part(const char *name, size_t len,
                           const struct path *path, size_t n)
{
    if (n > len || memcmp(name + len - n, path->member, n) != 0) {
        return false;
    }
    return n == len ||
           (name[len - n - 1] == '.' && ends_path(name, len - n - 1, path->up));
}

/* Returns true if @len bytes of @name are the last members of @path. To many
 * programs a member's name ends at its first NUL, so that much counts too. */
static bool ends_path(const char *name, size_t len, const struct path *path)
{
    if (path == nullptr) {
        return false;
    }
    const char *nul = strstr(path->member, JSON_CONTENT_NUL);

    return ends_with_part(name, len, path, strlen(path->member)) ||
           (nul != nullptr &&
            ends_with_part(name, len, path, (size_t)(nul - path->member)));
}

static bool is_named(const struct edit *e, const struct json_node *item,
                     const struct path *up)
{
    const struct config_list *names = e->rules->names;
    const struct path path = {item->name, up};

    for (size_t i = 0; item->name != nullptr && i < names->count; i++) {
        if (ends_path(names->items[i], strlen(names->items[i]), &path)) {
            return true;
        }
    }
    return false;
}

/* ---- values, which are well-formed; each returns true if it cuts ---- */

static void edit_text(struct edit *e, const struct path *path);

/* Repeats the cuts of @inner, which is the text of the string @n, where that is
 * written. A character is cut or kept as a whole. */
static void cut_string(struct edit *e, const struct json_node *n,
                       const struct edit *inner)
{
    const char *raw = n->raw + 1;

    for (size_t at = 0; at < inner->len;) {
        unsigned char c = (unsigned char)inner->text[at];
        size_t len = 1, raw_len = raw[0] == '\\' ? 2 : 1;

        if (raw[0] == '\\' && raw[1] == 'u') {
            len += (size_t)(c >= 0xc0) + (c >= 0xe0) + (c >= 0xf0);
            raw_len = len == 4 ? 12 : 6;
        }
        if (inner->cuts[at]) {
            cut(e, raw, raw + raw_len);
        }
        at += len;
        raw += raw_len;
    }
    CHECK(raw == n->raw + n->raw_len - 1);
}

static bool edit_string(struct edit *e, const struct json_node *n,
                        const struct path *path)
{
    /* Without one of these it has neither a quote nor an escape for one. */
    if (strpbrk(n->text, "\"'\\%&}") == nullptr) {
        return false;
    }
    struct edit inner = {e->rules,        e->doubt,     n->text,
                         strlen(n->text), e->depth + 1, nullptr};

    edit_text(&inner, path);
    if (inner.cuts == nullptr) {
        return false;
    }
    cut_string(e, n, &inner);
    free(inner.cuts);
    return true;
}

/* journalctl writes a message with colours or invalid UTF-8 as its bytes. */
static void check_bytes(struct edit *e, const struct json_node *array)
{
    struct redact_check check;

    redact_check_init(&check, e->rules->names);
    for (const struct json_node *i = array->first; i != nullptr; i = i->next) {
        if (i->kind != JSON_NUMBER || i->raw_len > 3) {
            return;
        }
        const uint8_t byte = (uint8_t)strtol(i->text, nullptr, 10);

        if (redact_check_finds(&check, &byte, 1, false)) {
            *e->doubt = REDACT_CHECK_FOUND;
            return;
        }
    }
}

/* The items as the tree has them stand in the text in the same order. */
static void cut_items(struct edit *e, const struct json_node *n,
                      const struct path *path)
{
    const char *p = n->raw; /* at the bracket or comma before an item */
    bool is_first = true;

    for (const struct json_node *i = n->first; i != nullptr; i = i->next) {
        const char *next = skip_blanks(i->raw + i->raw_len);
        bool goes = is_named(e, i, path);
        bool keeps_comma = *p != ',' || !(goes || is_first);

        cut(e, p + keeps_comma, goes ? next : skip_blanks(p + 1));
        is_first &= goes;
        p = next;
    }
    CHECK(*p == '}' || *p == ']');
}

static bool edit_value(struct edit *e, const struct json_node *n,
                       const struct path *path)
{
    bool cuts = false;

    if (n->kind == JSON_STRING) {
        return edit_string(e, n, path);
    }
    if (n->kind == JSON_ARRAY) {
        check_bytes(e, n);
    }
    for (const struct json_node *i = n->first; i != nullptr; i = i->next) {
        const struct path below = {i->name, path};

        cuts |= is_named(e, i, path) ||
                edit_value(e, i, i->name != nullptr ? &below : path);
    }
    if (cuts) {
        cut_items(e, n, path);
    }
    return cuts;
}

/* ---- text ---- */

bool redact_begins_record(const void *p, size_t len)
{
    const char *text = p;
    size_t at = 1;

    if (len == 0 || text[0] != '{') {
        return false;
    }
    while (at < len && is_blank(text[at])) {
        at++;
    }
    return at < len && text[at] == '"';
}

/* Edits the JSON object at @at, and returns its size, or 0 if it is invalid. */
static size_t edit_object(struct edit *e, size_t at, const struct path *path)
{
    struct json_tree *tree = nullptr;
    bool in_string = false;
    size_t depth = 0, end = at;

    do {
        char c = e->text[end++];

        end += in_string && c == '\\';
        in_string ^= c == '"';
        depth += !in_string && c == '{';
        depth -= !in_string && c == '}';
    } while (end < e->len && depth > 0);
    if (depth > 0 || parse(e->text + at, end - at, &tree, nullptr) != 0) {
        return 0;
    }
    (void)edit_value(e, json_tree_root(tree), path);
    json_tree_free(tree);
    return end - at;
}

/* Returns true if the comma at @p has a member's name after it. */
static bool precedes_member(const char *p, const char *end)
{
    p += p + 1 < end && p[1] == ' ' ? 2 : 1;
    if (p == end || *p != '"') {
        return false;
    }
    p = memchr(p + 1, '"', (size_t)(end - p - 1));
    return p != nullptr && p + 1 < end && p[1] == ':';
}

/* Returns true if a value in @text ends within an object that has not begun
 * there. Nobody can tell whose value it is. */
static bool is_later_piece(const struct buf *text)
{
    const char *start = (const char *)text->data, *end = start + text->len;
    size_t depth = 0;

    while (end > start && is_blank(end[-1])) {
        end--;
    }
    for (const char *p = start; p < end; p++) {
        if (depth == 0 && *p == ',' && precedes_member(p, end)) {
            return true;
        }
        if (depth == 0 && *p == '}' && p + 1 == end && p > start) {
            return p[-1] != '\0' &&
                   strchr("\"]}0123456789el", p[-1]) != nullptr;
        }
        depth += *p == '{';
        depth -= *p == '}' && depth > 0;
    }
    return false;
}

/* @rest is all of a text that was not understood. */
static void check_rest(struct edit *e, const struct buf *rest)
{
    bool is_line = e->rules->is_line || e->text[e->len - 1] == '\n';
    struct redact_check check;

    redact_check_init(&check, e->rules->names);
    if (redact_check_finds(&check, rest->data, rest->len, false)) {
        *e->doubt = REDACT_CHECK_FOUND;
    } else if (is_line && *e->doubt == nullptr && is_later_piece(rest)) {
        *e->doubt = PIECE;
    }
}

static void edit_text(struct edit *e, const struct path *path)
{
    unsigned false_starts = e->depth > STRING_DEPTH_MAX ? FALSE_STARTS_MAX : 0;
    bool is_inside = false; /* of broken JSON, where the path is unknown */
    struct buf rest = {0};

    CHECK(e->len > 0);
    for (size_t at = 0; at < e->len;) {
        const char *p = e->text + at;
        bool begins = false_starts < FALSE_STARTS_MAX &&
                      redact_begins_record(p, e->len - at);
        size_t len = begins ? edit_object(e, at, path) : 0;

        if (len == 0) {
            false_starts += begins;
            is_inside |= begins || (*p == ':' && at > 0 && p[-1] == '"');
            buf_char(&rest, *p);
            len = 1;
        } else if (is_inside) {
            append_rest(e, at, at + len, &rest);
        } else {
            buf_str(&rest, "{}");
        }
        at += len;
    }
    check_rest(e, &rest);
    buf_wipe(&rest);
}

/* ---- whole contents ---- */

int redact_json(const void *json, size_t len, const struct redact_rules *rules,
                struct buf *out, const char **doubt, struct err *err)
{
    struct edit e = {.rules = rules, .doubt = doubt, .text = json, .len = len};
    struct json_tree *tree = nullptr;
    int code = parse(json, len, &tree, err);

    if (code != 0) {
        return err_wrap(err, code, "the object cannot be redacted");
    }
    (void)edit_value(&e, json_tree_root(tree), nullptr);
    append_rest(&e, 0, len, out);
    free(e.cuts);
    json_tree_free(tree);
    return 0;
}

void redact_text(const void *text, size_t len, const struct redact_rules *rules,
                 struct buf *out, const char **doubt)
{
    struct edit e = {.rules = rules, .doubt = doubt, .text = text, .len = len};

    if (len > 0) {
        edit_text(&e, nullptr);
        append_rest(&e, 0, len, out);
        free(e.cuts);
    }
}

size_t redact_mark_len(const void *p, size_t len)
{
    return len >= 3 && memcmp(p, BYTE_ORDER_MARK, 3) == 0 ? 3 : 0;
}

/* A NUL after a number stays, because such bytes may be a binary integer. */
static size_t len_without_nuls(const struct buf *text)
{
    size_t len = text->len;

    while (len > 0 &&
           (text->data[len - 1] == 0 || is_blank((char)text->data[len - 1]))) {
        len--;
    }
    return len > 0 && strchr("}]", text->data[len - 1]) != nullptr ? len
                                                                   : text->len;
}

struct json_tree *redact_parse(const struct buf *text)
{
    size_t len = len_without_nuls(text);
    size_t mark = redact_mark_len(text->data, len);
    struct json_tree *tree = nullptr;

    if (len > mark && len - mark <= JSON_TREE_BYTES_MAX) {
        (void)json_content_read(text->data + mark, len - mark,
                                JSON_TREE_NODES_MAX, &tree, nullptr);
    }
    return tree;
}

bool redact_can_read(const struct buf *text)
{
    size_t len = len_without_nuls(text);
    size_t mark = redact_mark_len(text->data, len);
    struct json_tree *tree = nullptr;
    bool can =
        len > mark && parse(text->data + mark, len - mark, &tree, nullptr) == 0;

    json_tree_free(tree);
    return can;
}

bool redact_is_json(const char *content_type)
{
    /* JSON Lines has no registered type, and so goes by many. */
    static const char *const formats[] = {"json",      "ndjson",     "jsonl",
                                          "jsonlines", "json-lines", "json-seq",
                                          "ldjson",    "geojson"};
    const char *end, *sub;

    if (content_type == NULL) {
        return false;
    }
    content_type = skip_blanks(content_type);
    end = content_type + strcspn(content_type, "; \t");
    for (sub = end; sub > content_type && sub[-1] != '/' && sub[-1] != '+';) {
        sub--;
    }
    sub += strncasecmp(sub, "x-", 2) == 0 ? 2 : 0;
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
        size_t len = strlen(formats[i]);
        if (sub + len == end && strncasecmp(sub, formats[i], len) == 0) {
            return true;
        }
    }
    return false;
}
