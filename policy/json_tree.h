/* json_tree.h: a strict parser that turns a JSON document into a tree.
 *
 * It is meant for untrusted input. It follows RFC 8259 exactly, accepts only
 * UTF-8, and refuses duplicate names, NULs in strings and trailing data. Limits
 * on depth, count and size keep a tree within a few hundred times the size of
 * its document.
 *
 * Threads: any thread may read a tree, which is immutable.
 */
#ifndef GODWIT_POLICY_JSON_TREE_H
#define GODWIT_POLICY_JSON_TREE_H

#include <stdbool.h>
#include <stddef.h>

struct err;

#define JSON_TREE_DEPTH_MAX 24        /* a policy needs 6 */
#define JSON_TREE_NODES_MAX 65536     /* values of a document */
#define JSON_TREE_BYTES_MAX (1 << 20) /* of a document */

enum json_kind {
    JSON_NULL,
    JSON_FALSE,
    JSON_TRUE,
    JSON_NUMBER, /* text: as written */
    JSON_STRING, /* text: unescaped */
    JSON_ARRAY,
    JSON_OBJECT,
};

struct json_node {
    enum json_kind kind;
    /* The member's name if the parent is an object, else NULL. */
    const char *name;
    const char *text;  /* the text of a number or string, else "" */
    size_t start, end; /* offsets of a string in the document, with quotes */
    size_t count;      /* items of an array or an object */
    const struct json_node *first;
    const struct json_node *next; /* the next sibling */
};

struct json_tree;

/* Parses a JSON document. Returns ERR_BAD_INPUT for invalid JSON, with a
 * message that gives the offset of the error, and ERR_LIMIT if a limit is
 * exceeded. */
int json_tree_read(const void *p, size_t len, struct json_tree **out,
                   struct err *err);
void json_tree_free(struct json_tree *t);
/* Returns the root node, which belongs to @t. */
const struct json_node *json_tree_root(const struct json_tree *t);

/* Returns the member @name, or NULL if it is missing or @n is not an object. */
const struct json_node *json_tree_member(const struct json_node *n,
                                         const char *name);

/* These walk over the items of an array. Any other value stands for an array of
 * one item, and NULL for an empty one. */
const struct json_node *json_tree_first(const struct json_node *list);
const struct json_node *json_tree_next(const struct json_node *list,
                                       const struct json_node *item);

#endif
