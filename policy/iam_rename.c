#include "policy/iam_rename.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/iam_statement.h"

struct editor {
    const char *document;
    size_t copied; /* bytes of it that have been dealt with */
    const struct iam_rename *rename;
    struct buf *out;
};

static bool is_named(const char *text, const char *from)
{
    return from[strlen(from) - 1] == '/'
               ? text_starts(text, from) && strstr(text, IAM_REMOVED) == NULL
               : strcmp(text, from) == 0;
}

/* Edits the strings in @n. Nodes must come in the order of the document. */
static void edit(struct editor *e, const struct json_node *n)
{
    if (n->kind == JSON_STRING && is_named(n->text, e->rename->from)) {
        char *text = e->rename->to != NULL
                         ? mem_strdup(e->rename->to)
                         : mem_printf("%s" IAM_REMOVED, n->text);
        size_t start = (size_t)(n->raw - e->document);
        buf_append(e->out, e->document + e->copied, start - e->copied);
        json_write_quoted(e->out, text);
        e->copied = start + n->raw_len;
        free(text);
    }
    for (n = n->first; n != NULL; n = n->next) {
        edit(e, n);
    }
}

/* A name in an Allow helps, and so does an exception from a Deny. */
static void edit_element(struct editor *e, const struct json_node *n, bool deny)
{
    if (e->rename->to != NULL || deny == (strstr(n->name, "Not") != NULL)) {
        edit(e, n);
    }
}

static void edit_statement(struct editor *e, const struct json_node *statement)
{
    bool deny = iam_statement_denies(statement);

    for (const struct json_node *n = statement->first;
         n != NULL && n->name != NULL; n = n->next) {
        if (strstr(n->name, "Principal") != NULL) {
            edit_element(e, n, deny);
        } else if (strcmp(n->name, "Condition") == 0) {
            for (const struct json_node *test = n->first;
                 test != NULL && test->name != NULL; test = test->next) {
                edit_element(e, test, deny);
            }
        }
    }
}

static void edit_policy(struct editor *e, const struct json_node *root)
{
    IAM_EACH_STATEMENT (n, root) {
        edit_statement(e, n);
    }
}

static void edit_openers(struct editor *e, const struct json_node *n)
{
    if (n->name != NULL && strcmp(n->name, "may_open") == 0) {
        edit(e, n);
        return;
    }
    for (n = n->first; n != NULL; n = n->next) {
        edit_openers(e, n);
    }
}

static bool run(void (*visit)(struct editor *, const struct json_node *),
                const void *p, size_t len, const struct iam_rename *rename,
                struct buf *out)
{
    struct editor e = {.document = p, .rename = rename, .out = out};
    struct json_tree *tree;

    if (json_tree_read(p, len, &tree, NULL) != 0) {
        return false; /* such a policy grants nothing */
    }
    visit(&e, json_tree_root(tree));
    json_tree_free(tree);
    if (e.copied > 0) {
        buf_append(out, e.document + e.copied, len - e.copied);
    }
    return e.copied > 0;
}

bool iam_rename_in_policy(const void *p, size_t len,
                          const struct iam_rename *rename, struct buf *out)
{
    return run(edit_policy, p, len, rename, out);
}

bool iam_rename_in_openers(const void *p, size_t len,
                           const struct iam_rename *rename, struct buf *out)
{
    return run(edit_openers, p, len, rename, out);
}
