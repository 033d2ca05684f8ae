#include "cli/readings/readings_table.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/readings/readings_rows.h"

static const struct parquet_column fixed[READINGS_LEADING + 1] = {
    {"time", PARQUET_TIME},   {"received", PARQUET_TIME},
    {"device", PARQUET_TEXT}, {"key", PARQUET_TEXT},
    {"rest", PARQUET_TEXT},
};

static const char *const type_names[] = {[PARQUET_DOUBLE] = "double",
                                         [PARQUET_TEXT] = "text",
                                         [PARQUET_BOOLEAN] = "boolean",
                                         [PARQUET_INTEGER] = "integer"};

/* ---- columns ---- */

void readings_table_init(struct readings_table *t)
{
    *t = (struct readings_table){.count = READINGS_LEADING + 1};
    memcpy(t->columns, fixed, sizeof fixed);
}

void readings_table_free(struct readings_table *t)
{
    for (size_t i = READINGS_LEADING; i + 1 < t->count; i++) {
        free(t->columns[i].name);
    }
    readings_table_init(t);
}

bool readings_table_reserves(const char *name)
{
    for (size_t i = 0; i <= READINGS_LEADING; i++) {
        if (strcmp(fixed[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the index of a member's column, or 0. Members usually come in the
 * order of their columns, so the search begins after the column @previous. */
static size_t find(const struct readings_table *t, const char *name,
                   size_t previous)
{
    size_t i = previous < READINGS_LEADING ? READINGS_LEADING - 1 : previous;

    for (size_t left = t->count - READINGS_LEADING - 1; left > 0; left--) {
        i = i + 2 < t->count ? i + 1 : READINGS_LEADING;
        if (strcmp(t->columns[i].name, name) == 0) {
            return i;
        }
    }
    return 0;
}

/* Returns the new column's index, or 0 with the reason in @err. */
static size_t add(struct readings_table *t, const char *name,
                  enum parquet_type type, struct err *err)
{
    size_t len = strlen(name), at = t->count - 1;

    if (t->count == PARQUET_COLUMNS_MAX) {
        err_set(err, ERR_BAD_INPUT, "a table has at most %d columns",
                PARQUET_COLUMNS_MAX);
        return 0;
    }
    if (len == 0 || len > READINGS_NAME_MAX || !text_utf8(name, len) ||
        text_has_control(name, len)) {
        err_set(err, ERR_BAD_INPUT,
                "a name must have 1 to %d bytes of UTF-8, and no control "
                "characters",
                READINGS_NAME_MAX);
        return 0;
    }
    for (size_t i = 0; i < t->count; i++) {
        if (text_ieq(t->columns[i].name, name)) { /* SQL ignores case */
            err_set(err, ERR_BAD_INPUT, "the name clashes with the column %s",
                    t->columns[i].name);
            return 0;
        }
    }
    t->columns[t->count++] = t->columns[at];
    t->columns[at] = (struct parquet_column){mem_strdup(name), type};
    return at;
}

int readings_table_set(struct readings_table *t, const char *spec,
                       struct err *err)
{
    const char *colon = strrchr(spec, ':');

    for (enum parquet_type type = 0; colon != NULL && type <= PARQUET_INTEGER;
         type++) {
        if (strcmp(colon + 1, type_names[type]) == 0) {
            char *name = mem_strndup(spec, (size_t)(colon - spec));
            size_t at = find(t, name, 0);
            at = at != 0 ? at : add(t, name, type, err);
            free(name);
            if (at == 0) {
                return ERR_BAD_INPUT;
            }
            t->columns[at].type = type;
            t->guessed[at] = false;
            return 0;
        }
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected NAME:TYPE, where TYPE is double, integer, text or "
                   "boolean");
}

void readings_table_write(const struct readings_table *t, struct json_writer *w)
{
    json_write_array(w, "columns");
    for (size_t i = READINGS_LEADING; i + 1 < t->count; i++) {
        json_write_textf(w, NULL, "%s:%s", t->columns[i].name,
                         type_names[t->columns[i].type]);
    }
    json_write_end(w);
}

/* ---- cells ---- */

/* Returns false if a column of @type cannot hold @value. */
static bool fit(const struct json_node *value, enum parquet_type type,
                struct parquet_cell *cell)
{
    cell->text = value->text;
    cell->integer = value->kind == JSON_TRUE;
    if (type == PARQUET_TEXT) {
        return value->kind == JSON_STRING;
    }
    if (type == PARQUET_BOOLEAN) {
        return value->kind == JSON_TRUE || value->kind == JSON_FALSE;
    }
    return value->kind == JSON_NUMBER &&
           (type == PARQUET_DOUBLE
                ? reading_double(value->text, &cell->number)
                : reading_integer(value->text, &cell->integer));
}

static void count_misfit(struct readings_row *row, const char *name)
{
    row->misfits++;
    for (size_t i = 0; i < READINGS_MISFITS_MAX; i++) {
        if (row->misfit_names[i] == NULL) {
            row->misfit_names[i] = mem_strdup(name);
        }
        if (strcmp(row->misfit_names[i], name) == 0) {
            return;
        }
    }
}

void readings_row_fill(struct readings_row *row, const struct readings_table *t,
                       const struct reading *r)
{
    struct parquet_cell *cells = row->cells;
    struct json_writer rest;
    size_t at = 0;

    memset(cells, 0, t->count * sizeof *cells);
    cells[0] = (struct parquet_cell){true, .integer = (int64_t)r->time_ms};
    cells[1] = (struct parquet_cell){true, .integer = (int64_t)r->received_ms};
    cells[2] = (struct parquet_cell){r->device != NULL, .text = r->device};
    cells[3] = (struct parquet_cell){true, .text = r->key};
    buf_clear(&row->rest);
    rest = json_write_start(&row->rest);
    for (size_t i = 0; i < r->count; i++) {
        const struct reading_member *m = &r->members[i];
        at = find(t, m->name, at);
        if (at != 0 && fit(m->value, t->columns[at].type, &cells[at])) {
            cells[at].is_set = true;
        } else if (at == 0 || m->value->kind != JSON_NULL) {
            buf_append(json_write_value(&rest, m->name), m->value->raw,
                       m->value->raw_len);
            cells[t->count - 1].is_set = true;
            count_misfit(row, m->name);
        }
    }
    json_write_finish(&rest);
    cells[t->count - 1].text = (const char *)row->rest.data;
}

void readings_row_free(struct readings_row *row)
{
    buf_free(&row->rest);
    names_free_each(row->misfit_names, READINGS_MISFITS_MAX);
}

/* ---- choosing columns ---- */

static void vote(struct readings_survey *s, size_t at, enum parquet_type type)
{
    enum parquet_type *leading = &s->table.columns[at].type;

    if (++s->votes[at][type] > s->votes[at][*leading]) {
        *leading = type;
    }
}

void readings_survey_add(struct readings_survey *s, const struct reading *r)
{
    size_t at = 0;

    s->readings++;
    for (size_t i = 0; i < r->count; i++) {
        const struct reading_member *m = &r->members[i];
        enum parquet_type type = PARQUET_DOUBLE;
        struct parquet_cell cell;
        while (type <= PARQUET_BOOLEAN && !fit(m->value, type, &cell)) {
            type++;
        }
        if (type > PARQUET_BOOLEAN) {
            continue;
        }
        at = find(&s->table, m->name, at);
        at = at != 0 ? at : add(&s->table, m->name, type, NULL);
        if (at != 0) {
            vote(s, at, type);
        }
    }
}

void readings_survey_apply(const struct readings_survey *s,
                           struct readings_table *t)
{
    for (size_t i = READINGS_LEADING; i + 1 < s->table.count; i++) {
        const struct parquet_column *c = &s->table.columns[i];
        size_t at = find(t, c->name, 0);
        if (at == 0) {
            t->guessed[add(t, c->name, c->type, NULL)] = true;
        } else if (t->guessed[at]) {
            t->columns[at].type = c->type;
        }
    }
}
