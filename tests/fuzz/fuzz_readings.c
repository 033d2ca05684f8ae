/* fuzz_readings.c: objects of any bytes, as rows.
 *
 * Every member reaches a cell or the column rest, every JSON text that is
 * written can be read again, and the Parquet writer takes every row.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/settings/config.h"
#include "base/text.h"
#include "cli/readings/readings_shape.h"
#include "cli/readings/readings_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct state {
    struct readings_survey survey;
    struct readings_row row;
    struct parquet *file;
};

static int survey(void *arg, const struct reading *r, struct err *err)
{
    struct state *s = arg;

    (void)err;
    readings_survey_add(&s->survey, r);
    return 0;
}

static size_t count_members(const struct buf *json)
{
    struct json_tree *tree = json_tree_of((const char *)json->data);
    size_t count;

    CHECK(tree != NULL && text_utf8(json->data, json->len));
    count = json_tree_root(tree)->count;
    json_tree_free(tree);
    return count;
}

static int check(void *arg, const struct reading *r, struct err *err)
{
    struct state *s = arg;
    const struct readings_table *t = &s->survey.table;
    char *condition = (char[]){"a=1"};
    struct buf text = {0};
    size_t kept, nulls = 0;

    reading_matches(r, &(struct config_list){&condition, 1});
    readings_row_fill(&s->row, t, r);
    kept = count_members(&s->row.rest);
    for (size_t i = READINGS_LEADING; i + 1 < t->count; i++) {
        kept += s->row.cells[i].is_set;
    }
    for (size_t i = 0; i < r->count; i++) {
        nulls += r->members[i].value->kind == JSON_NULL;
    }
    CHECK(kept <= r->count && kept + nulls >= r->count);
    readings_json_line(r, &text);
    CHECK(count_members(&text) >= READINGS_LEADING);
    CHECK(!text_has_control((const char *)text.data, text.len - 1));
    readings_csv_row(t, &s->row, &text);
    CHECK(text_utf8(text.data, text.len));
    buf_free(&text);
    return parquet_add(s->file, s->row.cells, err);
}

static int check_shaped(void *arg, const struct reading *r, struct err *err)
{
    const struct readings_shape shape = {true, true, (char[]){"a.b"}};
    uint64_t untimed = 0;

    CHECK(check(arg, r, err) == 0);
    return readings_shape_apply(&shape, r, &untimed, check, arg, err);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct reading_origin origin = {.name = "a/\xff/b", .device = "d"};
    struct state *s = mem_alloc(sizeof *s);
    struct readings_table *t = &s->survey.table;
    char mark[PARQUET_MARK_SIZE];
    int fd = open("/dev/null", O_WRONLY);

    readings_table_init(t);
    CHECK(readings_parse(&origin, data, size / 2, survey, s, NULL) == 0);
    s->file = parquet_new(t->columns, t->count, fd);
    CHECK(readings_parse(&origin, data, size, check_shaped, s, NULL) == 0);
    CHECK(parquet_finish(s->file, "mark", NULL) == 0);
    parquet_find_mark(data, size, mark);
    parquet_free(s->file);
    readings_row_free(&s->row);
    readings_table_free(t);
    free(s);
    close(fd);
    return 0;
}
