/* name_index.h: finds the values of a large JSON document by a name.
 *
 * Add all entries, sort once, and then look up. The index borrows the names and
 * nodes until it is freed. Several entries may have the same name.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_CLI_NAME_INDEX_H
#define GODWIT_CLI_NAME_INDEX_H

#include <stddef.h>

struct json_node;

struct name_entry {
    const char *name;
    const struct json_node *node;
    size_t position; /* of @node among its siblings */
};

struct name_index {
    struct name_entry *entries;
    size_t count;
};

void name_index_add(struct name_index *x, struct name_entry entry);
/* Orders the entries by name, and then by position. */
void name_index_sort(struct name_index *x);
/* Indexes the children of @parent by the text of their @member, or by their
 * own names if @member is NULL. */
struct name_index name_index_of(const struct json_node *parent,
                                const char *member);
void name_index_free(struct name_index *x);

/* Returns the first entry with @name, or NULL. */
const struct name_entry *name_index_find(const struct name_index *x,
                                         const char *name);
/* Returns the next entry with the name of @e, or NULL. */
const struct name_entry *name_index_next(const struct name_index *x,
                                         const struct name_entry *e);
/* Returns the node of the first entry with @name, or NULL. */
const struct json_node *name_index_node(const struct name_index *x,
                                        const char *name);

#endif
