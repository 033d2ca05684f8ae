#include "cli/frame/table.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"

void table_head(const struct column *columns)
{
    for (const struct column *c = columns; c->head != NULL; c++) {
        printf("%s%*s", c > columns ? " " : "", c->width, c->head);
    }
    putchar('\n');
}

void table_cells(const struct column *columns, const struct json_node *item,
                 const char *const *computed)
{
    struct buf line = {0}, cell = {0};

    for (const struct column *c = columns; c->head != NULL; c++) {
        buf_clear(&cell);
        if (c->cell != NULL) {
            answer_format(item, c->cell, &cell);
        } else {
            CHECK(computed != NULL && *computed != NULL);
            buf_str(&cell, *computed++);
        }
        buf_printf(&line, "%s%*s", c > columns ? " " : "", c->width,
                   (const char *)cell.data);
    }
    cli_print_name((const char *)line.data);
    buf_free(&line);
    buf_free(&cell);
}

void table_row(const struct column *columns, const struct json_node *item,
               const char *const *computed)
{
    table_cells(columns, item, computed);
    putchar('\n');
}

void table_print(const struct column *columns, const struct json_node *n,
                 const char *path)
{
    table_head(columns);
    ANSWER_EACH (item, n, path) {
        table_row(columns, item, NULL);
    }
}

int table_fit(const struct json_node *n, const char *path, const char *member,
              size_t least)
{
    ANSWER_EACH (item, n, path) {
        size_t len = strlen(answer_text(item, member));
        least = len > least ? len : least;
    }
    return -(int)least;
}
