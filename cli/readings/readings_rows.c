#include "cli/readings/readings_rows.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_content.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/settings/config.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "fleet/edge_policy.h"

#define EXACT_MAX ((int64_t)1 << 53)
#define TIME_LEN 24 /* 2026-12-26T09:00:00.120Z */
#define META_PREFIX "meta_"
/* An agent writes fewer. The bound keeps the search for free names short. */
#define FIELDS_MAX 64

/* ---- numbers and times ---- */

bool reading_is_number(const char *text)
{
    char *end;

    (void)strtod(text, &end);
    /* strtod also takes words, hexadecimal digits and line breaks. */
    return end != text && end[strspn(end, " ")] == '\0' &&
           text[strspn(text, "0123456789+-.eE ")] == '\0';
}

bool reading_integer(const char *text, int64_t *out)
{
    char *end;

    errno = 0;
    *out = strtoll(text, &end, 10);
    return errno == 0 && end != text && *end == '\0';
}

bool reading_double(const char *text, double *out)
{
    int64_t integer;
    char *end;

    if (strpbrk(text, ".eE") == NULL &&
        (!reading_integer(text, &integer) || integer > EXACT_MAX ||
         integer < -EXACT_MAX)) {
        return false;
    }
    errno = 0;
    *out = strtod(text, &end);
    return errno == 0 && end != text && *end == '\0';
}

/* Returns true if the reading's time then says all that the member does. A time
 * that is spelt as the agent never does is a log's own, and stays a member. */
static bool take_time(struct reading *r, const struct json_node *m)
{
    return strcmp(m->name, "time") == 0 && m->kind == JSON_STRING &&
           text_parse_rfc3339(m->text, &r->time_ms) &&
           strlen(m->text) <= TIME_LEN && strpbrk(m->text, " tz") == nullptr;
}

uint64_t reading_period_ms(const struct reading *r)
{
    return readings_span_has(r->origin->reach, r->time_ms) ? r->time_ms
                                                           : r->origin->time_ms;
}

/* ---- one line ---- */

void reading_add(struct reading *r, const char *name,
                 const struct json_node *value, const char *field)
{
    r->members = array_grow(r->members, r->count, sizeof *r->members);
    r->members[r->count++] = (struct reading_member){name, value, field};
}

bool reading_has(const struct reading *r, const char *name)
{
    for (size_t i = 0; i < r->count; i++) {
        if (strcmp(r->members[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The name is allocated. It yields to a member of the reading itself. */
static void add_field(struct reading *r, const struct json_node *field)
{
    char *name = mem_printf(META_PREFIX "%s", field->name);

    while (reading_has(r, name)) {
        char *longer = mem_printf("%s_", name);
        free(name);
        name = longer;
    }
    reading_add(r, name, field, field->name);
}

static void add_value(struct reading *r, const struct json_node *value)
{
    r->value = value;
    if (value->kind != JSON_OBJECT) {
        reading_add(r, "value", value, NULL);
        return;
    }
    for (const struct json_node *m = value->first; m != NULL; m = m->next) {
        reading_add(r, m->name, m, NULL);
    }
}

/* Returns false, and adds nothing, unless a gather rule may have written the
 * line. */
static bool take_gathered(struct reading *r, const struct json_node *line)
{
    const struct json_node *time = json_tree_member(line, "time");
    const struct json_node *meta = json_tree_member(line, "meta");
    const struct json_node *value = json_tree_member(line, "value");
    const struct json_node *text = json_tree_member(line, "text");
    const char *key = json_text_or(line, "key", NULL);

    text = text != NULL ? text : json_tree_member(line, "base64");
    text = text != NULL ? text : json_tree_member(line, EDGE_LEFT_OUT);
    if (time == NULL || key == NULL || (value == NULL && text == NULL) ||
        line->count != (meta != NULL ? 4 : 3) || !take_time(r, time) ||
        (meta != NULL &&
         (meta->kind != JSON_OBJECT || meta->count > FIELDS_MAX))) {
        return false;
    }
    r->key = key;
    if (value != NULL) {
        add_value(r, value);
    } else {
        reading_add(r, text->name, text, NULL);
        r->left_out = strcmp(text->name, EDGE_LEFT_OUT) == 0;
    }
    for (const struct json_node *m = meta != NULL ? meta->first : NULL;
         m != NULL; m = m->next) {
        add_field(r, m);
    }
    return true;
}

static void take_logged(struct reading *r, const struct json_node *line)
{
    if (line->kind != JSON_OBJECT) {
        add_value(r, line);
        return;
    }
    r->value = line;
    for (const struct json_node *m = line->first; m != NULL; m = m->next) {
        if (!take_time(r, m)) {
            reading_add(r, m->name, m, NULL);
        }
    }
}

/* Parses a JSON object that holds a line which is not JSON itself. */
static struct json_tree *wrap(const char *line, size_t len, struct buf *json)
{
    bool is_text = text_utf8(line, len) && memchr(line, 0, len) == NULL;
    char *text = is_text ? mem_strndup(line, len)
                         : base64_write(line, len, mem_alloc(BASE64_MAX(len)));
    struct json_writer w = json_write_start(json);
    struct json_tree *tree;

    json_write_text(&w, is_text ? "line" : "base64", text);
    json_write_finish(&w);
    free(text);
    tree = json_tree_of((const char *)json->data);
    CHECK(tree != NULL);
    return tree;
}

/* @r has what the object says of all its readings. */
static int take_line(struct reading r, const char *line, size_t len,
                     reading_sink_f sink, void *arg, struct err *err)
{
    struct buf wrapped = {0};
    struct json_tree *tree;
    int rc;

    /* An agent's line has a few more values than the reading in it. */
    if (len > JSON_TREE_BYTES_MAX ||
        json_content_read(line, len, 2 * JSON_TREE_NODES_MAX, &tree, NULL) !=
            0) {
        tree = wrap(line, len, &wrapped);
    }
    if (r.origin->is_log || !take_gathered(&r, json_tree_root(tree))) {
        take_logged(&r, json_tree_root(tree));
    }
    rc = sink(arg, &r, err);
    for (size_t i = 0; i < r.count; i++) {
        if (r.members[i].field != NULL) {
            free((char *)r.members[i].name);
        }
    }
    free(r.members);
    json_tree_free(tree);
    buf_free(&wrapped);
    return rc;
}

/* ---- one object ---- */

/* Percent-encodes the bytes unless they are UTF-8. */
static const char *as_text(const char *p, size_t len, struct buf *out)
{
    buf_str(out, "");
    if (text_utf8(p, len)) {
        buf_append(out, p, len);
    } else {
        text_uri_encode(out, p, len, false);
    }
    return (const char *)out->data;
}

/* A log's objects are in a folder that has the name of its source. */
static const char *source_of(const char *name, struct buf *out)
{
    const char *end = strrchr(name, '/'), *start;

    end = end != NULL ? end : name;
    start = memrchr(name, '/', (size_t)(end - name));
    start = start != NULL ? start + 1 : name;
    return as_text(start, (size_t)(end - start), out);
}

int readings_parse(const struct reading_origin *origin, const void *text,
                   size_t len, reading_sink_f sink, void *arg, struct err *err)
{
    struct buf source = {0}, device = {0};
    struct reading r = {.time_ms = origin->time_ms,
                        .origin = origin,
                        .received_ms = origin->received_ms,
                        .key = source_of(origin->name, &source)};
    int rc = 0;

    if (origin->device != NULL) {
        r.device = as_text(origin->device, strlen(origin->device), &device);
    }
    for (size_t at = 0, n; at < len && rc == 0; at += n + 1) {
        const char *line = (const char *)text + at;
        const char *end = memchr(line, '\n', len - at);
        n = end != NULL ? (size_t)(end - line) : len - at;
        if (n > 0) {
            rc = take_line(r, line, n, sink, arg, err);
        }
    }
    buf_free(&source);
    buf_free(&device);
    return rc;
}

/* ---- conditions ---- */

static bool is_named(const char *name, const char *condition, size_t len)
{
    return name != NULL && strncmp(name, condition, len) == 0 &&
           name[len] == '\0';
}

int reading_check_where(const struct config_list *where, struct err *err)
{
    for (size_t i = 0; i < where->count; i++) {
        const char *c = where->items[i];
        size_t len = strcspn(c, "=");
        if (len == 0 || c[len] != '=' || strchr("!<> ", c[len - 1]) != NULL ||
            c[len + 1] == '=') {
            return err_set(err, ERR_BAD_INPUT,
                           "--where %s: expected NAME=VALUE; only equality can "
                           "be tested",
                           c);
        }
        if (is_named("time", c, len) || is_named("received", c, len)) {
            return err_set(err, ERR_BAD_INPUT,
                           "--where %s: choose times with --since and --until",
                           c);
        }
    }
    return 0;
}

static bool equals(const struct json_node *value, const char *wanted)
{
    bool padded = wanted[0] == '0' && wanted[1] >= '0' && wanted[1] <= '9';
    double a, b;

    if (value->kind == JSON_STRING) {
        return strcmp(value->text, wanted) == 0;
    }
    if (value->kind == JSON_NUMBER && !padded &&
        reading_double(value->text, &a) && reading_double(wanted, &b)) {
        return a == b;
    }
    return value->raw_len == strlen(wanted) &&
           memcmp(value->raw, wanted, value->raw_len) == 0;
}

bool reading_where_names_column(const char *condition)
{
    return text_starts(condition, "device=") || text_starts(condition, "key=");
}

static bool holds(const struct reading *r, const char *condition)
{
    size_t len = strcspn(condition, "=");
    const char *wanted = condition + len + 1;
    const char *fixed = is_named("key", condition, len) ? r->key : r->device;
    bool names_column = reading_where_names_column(condition);

    if (names_column && fixed != NULL && strcmp(fixed, wanted) == 0) {
        return true;
    }
    for (size_t i = 0; i < r->count; i++) {
        const struct reading_member *m = &r->members[i];
        if ((is_named(m->name, condition, len) ||
             is_named(m->field, condition, len)) &&
            equals(m->value, wanted)) {
            return true;
        }
    }
    return r->left_out && !names_column;
}

bool reading_matches(const struct reading *r, const struct config_list *where)
{
    for (size_t i = 0; i < where->count; i++) {
        if (!holds(r, where->items[i])) {
            return false;
        }
    }
    return true;
}
