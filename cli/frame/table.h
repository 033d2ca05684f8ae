/* table.h: prints the items of an admin answer as a table.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_TABLE_H
#define GODWIT_CLI_TABLE_H

#include <stddef.h>

struct json_node;

/* One space separates two columns. */
struct column {
    const char *head; /* NULL ends a table */
    int width;        /* as in printf: a negative one aligns to the left */
    const char
        *cell; /* a template of cli/frame/answer.h, or NULL if it is computed */
};

/* clang-format off */
#define COLUMN_GAP {"", 0, ""} /* one more space */
#define COLUMNS_END {NULL, 0, NULL}
/* clang-format on */

void table_head(const struct column *columns);
/* Prints the row of @item. @computed has the texts of the computed cells. */
void table_row(const struct column *columns, const struct json_node *item,
               const char *const *computed);
/* Like table_row, but leaves the line open. */
void table_cells(const struct column *columns, const struct json_node *item,
                 const char *const *computed);
/* Prints the head and a row for each item of the list @path. */
void table_print(const struct column *columns, const struct json_node *n,
                 const char *path);
/* Returns the width of a left-aligned column that fits the string @member of
 * each item of the list @path, and has at least @least characters. */
int table_fit(const struct json_node *n, const char *path, const char *member,
              size_t least);

#endif
