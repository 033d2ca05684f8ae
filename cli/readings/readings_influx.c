#include "cli/readings/readings_influx.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "cli/readings/readings_rows.h"
#include "cli/readings/readings_table.h"

static const char TEXT_SUFFIX[] = "_text";
constexpr uint64_t NS_PER_MS = 1'000'000;
/* InfluxDB counts nanoseconds in 63 bits, which end in the year 2262. */
constexpr uint64_t TIME_MAX_MS = INT64_MAX / NS_PER_MS - 1;

/* The protocol cannot escape a line break, and its parsers disagree on
 * backslashes and quotes in names. So those are percent-encoded. */
static void put_name(const char *name, struct buf *out)
{
    for (const char *p = name; *p != '\0'; p++) {
        if ((unsigned char)*p < ' ' || *p == '\\' || *p == '"') {
            buf_printf(out, "%%%02X", (unsigned char)*p);
            continue;
        }
        if (strchr(",= ", *p) != nullptr) {
            buf_char(out, '\\');
        }
        buf_char(out, *p);
    }
}

/* A tag cannot be empty. */
static void put_tag(const char *name, const char *value, struct buf *out)
{
    if (value != nullptr && *value != '\0') {
        buf_printf(out, ",%s=", name);
        put_name(value, out);
    }
}

static void put_string(const char *text, size_t len, struct buf *out)
{
    buf_char(out, '"');
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '\n' || text[i] == '\r') {
            buf_str(out, text[i] == '\n' ? "\\\\n" : "\\\\r");
            continue;
        }
        if (text[i] == '"' || text[i] == '\\') {
            buf_char(out, '\\');
        }
        buf_char(out, text[i]);
    }
    buf_char(out, '"');
}

static bool has_value(const struct json_node *value)
{
    return value->kind != JSON_NULL && (value->kind != JSON_NUMBER ||
                                        isfinite(strtod(value->text, nullptr)));
}

static void put_value(const struct json_node *value, struct buf *out)
{
    CHECK(has_value(value));
    if (value->kind == JSON_NUMBER) {
        buf_str(out, value->text);
    } else if (value->kind == JSON_TRUE || value->kind == JSON_FALSE) {
        buf_str(out, value->kind == JSON_TRUE ? "1" : "0");
    } else if (value->kind == JSON_STRING) {
        put_string(value->text, strlen(value->text), out);
    } else {
        put_string(value->raw, value->raw_len, out);
    }
}

static bool is_text(const struct json_node *value)
{
    return value->kind != JSON_NUMBER && value->kind != JSON_TRUE &&
           value->kind != JSON_FALSE;
}

/* InfluxDB refuses a field that has no name, is called "time", or changes its
 * type. VictoriaMetrics stores a text as the number 0. So only the names of
 * texts end in TEXT_SUFFIX. */
static void put_field_name(const struct reading *r,
                           const struct reading_member *m, struct buf *out)
{
    struct buf name = {};

    buf_str(&name, m->name);
    if (is_text(m->value)) {
        buf_str(&name, TEXT_SUFFIX);
    } else if (*m->name == '\0' || readings_table_reserves(m->name) ||
               text_ends(m->name, TEXT_SUFFIX)) {
        do {
            buf_char(&name, '_');
        } while (reading_has(r, (const char *)name.data));
    }
    put_name((const char *)name.data, out);
    buf_free(&name);
}

void readings_influx_line(const struct reading *r, struct buf *out)
{
    size_t start = out->len, fields = 0;

    buf_str(out, "readings");
    put_tag("device", r->device, out);
    put_tag("key", r->key, out);
    put_tag("record", r->record, out);
    for (size_t i = 0; i < r->count; i++) {
        if (has_value(r->members[i].value)) {
            buf_char(out, fields++ == 0 ? ' ' : ',');
            put_field_name(r, &r->members[i], out);
            buf_char(out, '=');
            put_value(r->members[i].value, out);
        }
    }
    if (fields == 0 || r->time_ms > TIME_MAX_MS) {
        out->len = start;
        out->data[start] = '\0';
        return;
    }
    /* Otherwise a reading would replace another of the same millisecond. */
    buf_printf(out, " %" PRIu64 "\n",
               r->time_ms * NS_PER_MS + r->line % NS_PER_MS);
}
