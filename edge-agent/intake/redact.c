#include "edge-agent/intake/redact.h"

#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_content.h"
#include "base/settings/config.h"

/* ---- over a document that was read: it is well-formed ---- */

static const char *skip_blanks(const char *p)
{
    while (*p == ' ' || *p == '\t' || *p == '\r' || *p == '\n') {
        p++;
    }
    return p;
}

/* Where a value is in its record, such as "fields." for the members of
 * "fields". Only places on the way to a name matter, so this is the start of
 * one. */
struct path {
    const struct config_list *names;
    const char *text;
    size_t len;
};

/* Returns a name that continues @path with @len bytes of @member and the byte
 * @next. */
static const char *find_part(const struct path *path, const char *member,
                             size_t len, char next)
{
    for (size_t i = 0; i < path->names->count; i++) {
        const char *name = path->names->items[i];

        if (strncmp(name, path->text, path->len) == 0 &&
            strncmp(name + path->len, member, len) == 0 &&
            name[path->len + len] == next) {
            return name;
        }
    }
    return NULL;
}

/* Follows @member and the byte @next. To many programs a name ends at its first
 * NUL, so that much of it counts too. */
static struct path follow(struct path path, const char *member, char next)
{
    const char *nul = strstr(member, JSON_CONTENT_NUL);
    size_t len = strlen(member);
    const char *name = find_part(&path, member, len, next);

    if (name == NULL && nul != NULL) {
        len = (size_t)(nul - member);
        name = find_part(&path, member, len, next);
    }
    return (struct path){path.names, name, path.len + len + 1};
}

static bool is_named(const struct path *path, const struct json_node *item)
{
    return item->name != NULL && follow(*path, item->name, '\0').text != NULL;
}

/* The result has no text if no name leads into @item. */
static struct path enter(struct path path, const struct json_node *item)
{
    return item->name != NULL ? follow(path, item->name, '.') : path;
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

static bool has_named(const struct json_node *n, struct path path)
{
    for (const struct json_node *i = n->first; i != NULL && path.text != NULL;
         i = i->next) {
        if (is_named(&path, i) || has_named(i, enter(path, i))) {
            return true;
        }
    }
    return false;
}

static bool is_repeated(const struct json_node *member)
{
    for (const struct json_node *i = member->next; i != NULL; i = i->next) {
        if (strcmp(i->name, member->name) == 0) {
            return true;
        }
    }
    return false;
}

static bool repeats_named(const struct json_node *n, struct path path)
{
    for (const struct json_node *i = n->first; i != NULL && path.text != NULL;
         i = i->next) {
        if ((is_named(&path, i) && is_repeated(i)) ||
            repeats_named(i, enter(path, i))) {
            return true;
        }
    }
    return false;
}

/* The items as the tree has them stand in the text in the same order. */
static void copy(const struct json_node *n, struct path path, struct buf *out)
{
    const char *p = n->raw; /* at the bracket or comma before an item */
    bool first = true;

    if (!has_named(n, path)) {
        buf_append(out, n->raw, n->raw_len);
        return;
    }
    buf_char(out, *p);
    for (const struct json_node *i = n->first; i != NULL; i = i->next) {
        const char *from = skip_blanks(p + 1), *end = i->raw + i->raw_len;

        p = skip_blanks(end);
        if (!is_named(&path, i)) {
            buf_str(out, first ? "" : ",");
            buf_append(out, from, (size_t)(i->raw - from));
            copy(i, enter(path, i), out);
            buf_append(out, end, (size_t)(p - end));
            first = false;
        }
    }
    CHECK(*p == '}' || *p == ']');
    buf_char(out, *p);
}

int redact_json(const void *json, size_t len, const struct config_list *names,
                struct buf *out, struct err *err)
{
    struct json_tree *tree = NULL;
    const struct path top = {names, "", 0};
    const struct json_node *root;
    int code = parse(json, len, &tree, err);

    if (code != 0) {
        return err_wrap(err, code, "the object cannot be redacted");
    }
    root = json_tree_root(tree);
    if (root->kind == JSON_OBJECT && repeats_named(root, top)) {
        code = err_set(err, ERR_BAD_INPUT,
                       "the object cannot be redacted: it repeats a member "
                       "that is to be removed");
    } else if (root->kind == JSON_OBJECT && has_named(root, top)) {
        copy(root, top, out);
    } else {
        buf_append(out, json, len);
    }
    json_tree_free(tree);
    return code;
}

size_t redact_mark_len(const void *p, size_t len)
{
    return len >= 3 && memcmp(p, BYTE_ORDER_MARK, 3) == 0 ? 3 : 0;
}

struct json_tree *redact_parse(const struct buf *text)
{
    size_t mark = redact_mark_len(text->data, text->len);
    struct json_tree *tree = NULL;

    if (text->len > mark && text->len - mark <= JSON_TREE_BYTES_MAX) {
        (void)json_content_read(text->data + mark, text->len - mark,
                                JSON_TREE_NODES_MAX, &tree, NULL);
    }
    return tree;
}

bool redact_can_read(const struct buf *text)
{
    size_t mark = redact_mark_len(text->data, text->len);
    struct json_tree *tree = NULL;
    bool can = text->len > mark &&
               parse(text->data + mark, text->len - mark, &tree, NULL) == 0;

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
