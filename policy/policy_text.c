#include "policy/policy_text.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/text.h"

/* A copy of a document, in which pieces are replaced from left to right. */
struct edit {
    const char *rest; /* what is not yet in @out */
    struct buf *out;
};

/* Copies the document up to @from, and goes on at @to. */
static void skip(struct edit *e, const char *from, const char *to)
{
    CHECK(e->rest <= from && from <= to);
    buf_append(e->out, e->rest, (size_t)(from - e->rest));
    e->rest = to;
}

static const char *end_of(const struct json_node *n)
{
    return n->raw + n->raw_len;
}

static void remove_member(struct edit *e, const struct json_node *object,
                          const struct json_node *member)
{
    const struct json_node *before = object->first;

    if (before == member) {
        const char *end = end_of(member);

        skip(e, object->raw + 1,
             member->next != nullptr ? strchr(end, ',') + 1 : end);
        return;
    }
    while (before->next != member) {
        before = before->next;
    }
    skip(e, end_of(before), end_of(member));
}

/* Says @strict in a residency that leaves it open where it matters. */
static void add_strict(struct edit *e, const struct json_node *residency,
                       const char *strict)
{
    if (json_at(residency, "strict") == nullptr &&
        (json_at(residency, "catalogue") != nullptr ||
         json_at(residency, "keys") != nullptr)) {
        skip(e, residency->raw + 1, residency->raw + 1);
        buf_printf(e->out, "\"strict\": %s,", strict);
    }
}

static void store_residency(struct edit *e, const struct json_node *residency)
{
    const struct json_node *strict = json_at(residency, "strict");

    if (strict != nullptr && strict->kind == JSON_FALSE) {
        remove_member(e, residency, strict);
    }
    add_strict(e, residency, "true");
}

static void store_duration(struct edit *e, const struct json_node *n)
{
    uint64_t minutes;

    if (text_ends(n->text, "min") &&
        text_u64_n(n->text, strlen(n->text) - strlen("min"), &minutes) &&
        minutes <= UINT32_MAX) {
        skip(e, n->raw, end_of(n));
        buf_printf(e->out, "\"%llus\"", (unsigned long long)minutes * 60);
    }
}

/* The depth of a tree is limited by its parser. */
static void store_members(struct edit *e, const struct json_node *parent)
{
    for (const struct json_node *n = parent->first; n != nullptr; n = n->next) {
        const char *name = n->name != nullptr ? n->name : "";

        if (n->kind == JSON_OBJECT && strcmp(name, "residency") == 0) {
            store_residency(e, n);
        } else if (n->kind == JSON_STRING &&
                   names_have(STRINGS("minimum", "maximum", "after"), name)) {
            store_duration(e, n);
        } else {
            store_members(e, n);
        }
    }
}

static void write_members(struct edit *e, const struct json_node *root)
{
    const struct json_node *residency = json_at(root, "residency");

    if (residency != nullptr && residency->kind == JSON_OBJECT) {
        add_strict(e, residency, "false");
    }
}

static void convert(const char *text, size_t len,
                    void (*change)(struct edit *e,
                                   const struct json_node *root),
                    struct buf *out)
{
    struct edit e = {text, out};
    struct json_tree *tree = nullptr;

    if (len == 0) {
        return;
    }
    if (json_tree_read(text, len, &tree, nullptr) == 0) {
        change(&e, json_tree_root(tree));
    }
    skip(&e, text + len, text + len);
    json_tree_free(tree);
}

void policy_text_to_stored(const void *written, size_t len, struct buf *out)
{
    convert(written, len, store_members, out);
}

void policy_text_to_written(const void *stored, size_t len, struct buf *out)
{
    convert(stored, len, write_members, out);
}

static char *residency_in(const struct json_tree *tree)
{
    const struct json_node *n = json_at(json_tree_root(tree), "residency");

    return n != nullptr ? json_merge_text(n) : nullptr;
}

void policy_text_replace(const void *written, size_t len, const char *present,
                         struct buf *out)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    buf_append(&text, written, len);
    struct json_tree *new = json_tree_of((const char *)text.data);
    struct json_tree *old = json_tree_of(present);
    char *is = residency_in(new), *was = residency_in(old);

    if (is != nullptr && was != nullptr && strcmp(is, was) == 0) {
        buf_clear(&text);
        policy_text_to_written(written, len, &text);
    }
    policy_text_to_stored(text.data, text.len, out);
    free(was);
    free(is);
    json_tree_free(old);
    json_tree_free(new);
}
