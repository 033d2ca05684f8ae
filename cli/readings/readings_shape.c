#include "cli/readings/readings_shape.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_content.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/moment.h"

#define FLAT_MAX 1024 /* members; four times what a table can take */
#define ITEMS_MAX 8   /* a longer array is a series, not a set of channels */
#define TIME_END_MS 253402300800000.0 /* the year 10000 */
#define SENML_RELATIVE_END 268435456.0

static bool take_ms(double ms, uint64_t *out)
{
    bool valid = ms >= 0 && ms + 0.5 < TIME_END_MS;

    *out = valid ? (uint64_t)(ms + 0.5) : *out;
    return valid;
}

/* The size of a count since 1970 tells its unit. Each but the seconds stands
 * for the years 1973 to 2286, so 20261226100000 is no such count. */
static bool take_count(const char *text, uint64_t *out)
{
    static const struct {
        double from, to, per_second;
    } units[] = {
        {0, 1e11, 1}, {1e11, 1e13, 1e3}, {1e14, 1e16, 1e6}, {1e17, 1e19, 1e9}};
    double count = strtod(text, nullptr);

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        if (count >= units[i].from && count < units[i].to) {
            return take_ms(count / units[i].per_second * 1000, out);
        }
    }
    return false;
}

static bool take_time(const struct json_node *n, uint64_t *out)
{
    struct err err = {};

    if (n == nullptr || (n->kind != JSON_NUMBER && n->kind != JSON_STRING)) {
        return false;
    }
    if (reading_is_number(n->text)) {
        return take_count(n->text, out);
    }
    return text_parse_basic8601(n->text, out) ||
           (strspn(n->text, "0123456789") == 4 && n->text[4] == '-' &&
            (text_parse_rfc3339(n->text, out) ||
             moment_parse(n->text, UINT64_MAX, out, &err) == 0));
}

/* ---- nested members ---- */

/* A dot in @path leads into a member, or else is part of a member's name. */
static const struct json_node *find_member(const struct json_node *n,
                                           const char *path)
{
    const struct json_node *found = json_at(n, path);

    if (found != NULL || n == NULL || n->kind != JSON_OBJECT) {
        return found;
    }
    for (const struct json_node *m = n->first; m != NULL && found == NULL;
         m = m->next) {
        size_t len = strlen(m->name);
        if (strcmp(path, m->name) == 0) {
            return m;
        }
        if (text_starts(path, m->name) && path[len] == '.') {
            found = find_member(m, path + len + 1);
        }
    }
    return found;
}

/* Adds @n, or its leaves. Their names are allocated, and those of nested
 * members yield to the names in @whole. */
static void unfold(struct reading *flat, const struct reading *whole,
                   char *name, const struct json_node *n, const char *field)
{
    size_t i = 0;

    if (n->count == 0 || flat->count + n->count > FLAT_MAX ||
        (n->kind == JSON_ARRAY &&
         (n->count > ITEMS_MAX || n->first->kind >= JSON_ARRAY))) {
        reading_add(flat, name, n, field);
        return;
    }
    for (const struct json_node *m = n->first; m != NULL; m = m->next) {
        char *path = m->name != NULL ? mem_printf("%s_%s", name, m->name)
                                     : mem_printf("%s_%zu", name, i++);
        while (reading_has(flat, path) || reading_has(whole, path)) {
            char *longer = mem_printf("%s_", path);
            free(path);
            path = longer;
        }
        unfold(flat, whole, path, m, NULL);
    }
    free(name);
}

static int pass_on(const struct readings_shape *s, const struct reading *r,
                   reading_sink_f sink, void *arg, struct err *err)
{
    struct reading flat = *r;
    int rc;

    if (!s->flatten || r->count > FLAT_MAX) {
        return sink(arg, r, err);
    }
    flat.members = NULL;
    flat.count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct reading_member *m = &r->members[i];
        unfold(&flat, r, mem_strdup(m->name), m->value, m->field);
    }
    rc = sink(arg, &flat, err);
    for (size_t i = 0; i < flat.count; i++) {
        free((char *)flat.members[i].name);
    }
    free(flat.members);
    return rc;
}

/* ---- SenML ---- */

/* Each of these has a base field, whose name begins with a further 'b'. */
enum { NAME, UNIT, TIME, VALUE, SUM, FIELDS };
static const char letters[] = "nutvs";

/* Returns the field that the member @name is, or is the base of, or FIELDS. */
static size_t field_of(const char *name)
{
    name += name[0] == 'b';
    return strlen(name) == 1 ? strcspn(letters, name) : FIELDS;
}

static bool is_pack(const struct json_node *pack)
{
    bool valid = pack != NULL && pack->kind == JSON_ARRAY && pack->count > 0;
    double number;

    for (const struct json_node *r = valid ? pack->first : NULL;
         r != NULL && valid; r = r->next) {
        valid = r->kind == JSON_OBJECT;
        for (const struct json_node *m = r->first; m != NULL && valid;
             m = m->next) {
            size_t f = field_of(m->name);
            valid = f == FIELDS ? !text_starts(m->name, "meta_")
                    : f < TIME  ? m->kind == JSON_STRING
                                : m->kind == JSON_NUMBER &&
                                      reading_double(m->text, &number);
        }
    }
    return valid;
}

static double sum_of(const struct json_node *a, const struct json_node *b)
{
    return (a != NULL ? strtod(a->text, NULL) : 0) +
           (b != NULL ? strtod(b->text, NULL) : 0);
}

static void put_member(const struct json_node *m, struct json_writer *w)
{
    if (m != NULL) {
        buf_append(json_write_value(w, m->name), m->raw, m->raw_len);
    }
}

static bool has_other_value(const struct json_node *record)
{
    return json_tree_member(record, "vs") != nullptr ||
           json_tree_member(record, "vb") != nullptr ||
           json_tree_member(record, "vd") != nullptr;
}

/* Writes a record without base fields, and takes its own into @base. Returns
 * false if its time is invalid, and then writes the fields of that as they are.
 */
static bool resolve(const struct json_node *record,
                    const struct json_node *base[FIELDS], uint64_t *time_ms,
                    struct json_writer *w)
{
    const struct json_node *own[FIELDS] = {0};
    double seconds;

    for (const struct json_node *m = record->first; m != NULL; m = m->next) {
        if (field_of(m->name) != FIELDS) {
            (m->name[0] == 'b' ? base : own)[field_of(m->name)] = m;
        } else {
            put_member(m, w);
        }
    }
    json_write_textf(w, "n", "%s%s", json_text_or(base[NAME], "", ""),
                     json_text_or(own[NAME], "", ""));
    if (own[UNIT] != NULL || base[UNIT] != NULL) {
        json_write_text(w, "u", (own[UNIT] != NULL ? own : base)[UNIT]->text);
    }
    for (size_t f = VALUE; f <= SUM; f++) {
        double sum = sum_of(base[f], own[f]);
        if (own[f] != NULL && (base[f] == NULL || sum - sum != 0)) {
            json_write_raw(w, own[f]->name, "%s", own[f]->text);
        } else if (own[f] != NULL) {
            buf_printf(json_write_value(w, own[f]->name), "%.17g", sum);
        }
    }
    /* Section 4.5.4: a missing value or sum beside its base counts as zero. */
    if (own[VALUE] == nullptr && base[VALUE] != nullptr &&
        !has_other_value(record)) {
        json_write_raw(w, "v", "%s", base[VALUE]->text);
    }
    if (own[SUM] == NULL && base[SUM] != NULL) {
        json_write_raw(w, "s", "%s", base[SUM]->text);
    }
    seconds = sum_of(base[TIME], own[TIME]);
    if (take_ms(seconds * 1000 +
                    (seconds < SENML_RELATIVE_END ? (double)*time_ms : 0),
                time_ms)) {
        return true;
    }
    put_member(base[TIME], w);
    put_member(own[TIME], w);
    return false;
}

static int pass_records(const struct readings_shape *s, const struct reading *r,
                        uint64_t *untimed, reading_sink_f sink, void *arg,
                        struct err *err)
{
    const struct json_node *base[FIELDS] = {0};
    int rc = 0;

    for (const struct json_node *record = r->value->first;
         record != NULL && rc == 0; record = record->next) {
        struct reading row = *r;
        struct buf json = {0};
        struct json_writer w = json_write_start(&json);
        struct json_tree *tree = NULL;
        *untimed += !resolve(record, base, &row.time_ms, &w);
        json_write_finish(&w);
        (void)json_content_read(json.data, json.len, JSON_TREE_LAX_NODES_MAX,
                                &tree, NULL);
        CHECK(tree != NULL);
        row.members = NULL;
        row.count = 0;
        for (const struct json_node *m = json_tree_root(tree)->first; m != NULL;
             m = m->next) {
            reading_add(&row, m->name, m, NULL);
        }
        for (size_t i = 1; i < r->count; i++) { /* the metadata */
            const struct reading_member *m = &r->members[i];
            reading_add(&row, m->name, m->value, m->field);
        }
        rc = pass_on(s, &row, sink, arg, err);
        free(row.members);
        json_tree_free(tree);
        buf_free(&json);
    }
    return rc;
}

int readings_shape_apply(const struct readings_shape *s,
                         const struct reading *r, uint64_t *untimed,
                         reading_sink_f sink, void *arg, struct err *err)
{
    struct reading timed = *r;

    if (s->senml && is_pack(r->value)) {
        return pass_records(s, r, untimed, sink, arg, err);
    }
    if (s->time != NULL) {
        timed.own_time = find_member(r->value, s->time);
        if (!take_time(timed.own_time, &timed.time_ms)) {
            timed.own_time = nullptr;
            (*untimed)++;
        }
    }
    return pass_on(s, &timed, sink, arg, err);
}
