#include "cli/readings/readings_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "cli/readings/readings_rows.h"

void readings_for_terminal(const char *text, struct buf *out)
{
    while (*text != '\0') {
        size_t len = *text != '\n' ? text_control_len(text) : 0;
        buf_char(out, len > 0 ? '?' : *text);
        text += len > 0 ? len : 1;
    }
}

/* ---- CSV ---- */

/* A spreadsheet may drop spaces and quotes before it looks. */
static bool begins_formula(const char *p)
{
    /* The last four are the full-width forms of the first four. */
    static const char *const signs[] = {"=",      "+",      "-",      "@",
                                        "\uff1d", "\uff0b", "\uff0d", "\uff20"};

    p += strspn(p, " \"");
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        if (text_starts(p, signs[i])) {
            return true;
        }
    }
    return false;
}

/* Where the separator is a semicolon or a tab, a spreadsheet does not see these
 * quotes. It then begins a cell after each separator and line break. */
static void put_csv_text(const char *text, struct buf *out)
{
    buf_char(out, '"');
    if (*text != '\0' && (text_control_len(text) > 0 ||
                          (begins_formula(text) && !reading_is_number(text)))) {
        buf_char(out, '\'');
    }
    for (const char *p = text; *p != '\0'; p++) {
        buf_char(out, *p);
        if (*p == '"') {
            buf_char(out, '"');
        } else if (strchr(";\t\r\n", *p) != NULL && begins_formula(p + 1)) {
            buf_char(out, '\'');
        }
    }
    buf_char(out, '"');
}

/* Uses as few of 15 to 17 digits as give the same number back. */
static void put_double(double number, struct buf *out)
{
    char text[32];

    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, number);
        if (strtod(text, NULL) == number) {
            break;
        }
    }
    buf_str(out, text);
}

static void put_csv_cell(enum parquet_type type,
                         const struct parquet_cell *cell, struct buf *out)
{
    char time[TEXT_TIME_MAX];

    switch (type) {
        case PARQUET_DOUBLE:
            put_double(cell->number, out);
            break;
        case PARQUET_TEXT:
            put_csv_text(cell->text, out);
            break;
        case PARQUET_BOOLEAN:
            buf_str(out, cell->integer != 0 ? "true" : "false");
            break;
        case PARQUET_INTEGER:
            buf_printf(out, "%" PRId64, cell->integer);
            break;
        case PARQUET_TIME:
            buf_str(out, text_iso8601((uint64_t)cell->integer, time));
            break;
    }
}

void readings_csv_header(const struct readings_table *t, struct buf *out)
{
    for (size_t i = 0; i < t->count; i++) {
        put_csv_text(t->columns[i].name, out);
        buf_char(out, i + 1 < t->count ? ',' : '\n');
    }
}

void readings_csv_row(const struct readings_table *t,
                      const struct readings_row *row, struct buf *out)
{
    for (size_t i = 0; i < t->count; i++) {
        if (row->cells[i].is_set) {
            put_csv_cell(t->columns[i].type, &row->cells[i], out);
        }
        buf_char(out, i + 1 < t->count ? ',' : '\n');
    }
}

/* ---- JSON Lines ---- */

#define ID "reading_id"
#define AGE "age_seconds"

static bool is_reserved(const struct reading *r, const char *name)
{
    return readings_table_reserves(name) ||
           (r->id != nullptr && strcmp(name, ID) == 0) ||
           (r->now_ms != 0 && strcmp(name, AGE) == 0);
}

/* Returns how many members it left out. */
static size_t put_members(const struct reading *r, bool reserved,
                          struct json_writer *w)
{
    size_t left = r->count;

    for (size_t i = 0; i < r->count; i++) {
        const struct reading_member *m = &r->members[i];
        if (is_reserved(r, m->name) == reserved) {
            buf_append(json_write_value(w, m->name), m->value->raw,
                       m->value->raw_len);
            left--;
        }
    }
    return left;
}

/* In JSON, a byte below a space can only stand between tokens, and the other
 * control characters only in strings. */
static void put_escaped(const char *json, struct buf *out)
{
    for (const char *p = json; *p != '\0'; p++) {
        size_t len = text_control_len(p);
        if (len == 0) {
            buf_char(out, *p);
        } else if ((unsigned char)*p >= ' ') {
            p += len - 1;
            buf_printf(out, "\\u%04x",
                       len < 3 ? (unsigned char)*p
                               : 0x2000u | (p[-1] & 0x3fu) << 6 | (*p & 0x3fu));
        }
    }
}

void readings_json_line(const struct reading *r, struct buf *out)
{
    struct buf line = {0};
    struct json_writer w = json_write_start(&line);
    char time[TEXT_TIME_MAX];

    json_write_text(&w, "time", text_iso8601(r->time_ms, time));
    json_write_text(&w, "received", text_iso8601(r->received_ms, time));
    if (r->device != NULL) {
        json_write_text(&w, "device", r->device);
    } else {
        json_write_raw(&w, "device", "null");
    }
    json_write_text(&w, "key", r->key);
    if (r->id != nullptr) {
        json_write_text(&w, ID, r->id);
    }
    if (r->now_ms != 0) {
        json_write_raw(&w, AGE, "%.1f",
                       ((double)r->now_ms - (double)r->time_ms) / 1000);
    }
    if (put_members(r, false, &w) > 0) {
        json_write_object(&w, "rest");
        put_members(r, true, &w);
    }
    json_write_finish(&w);
    put_escaped((const char *)line.data, out);
    buf_char(out, '\n');
    buf_free(&line);
}
