#include "edge-agent/intake/redact_records.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/intake/redact_check.h"

#define BLANKS " \t\r\n"

enum place {
    BETWEEN, /* values */
    NESTED,  /* in a record or a string */
    BARE,    /* in a number, true, false or null */
    LOST,    /* the rest cannot be split into records, and is copied */
};

struct redact_records {
    const struct redact_rules *rules;
    struct redact_check check;
    const char *doubt; /* why the output may have a named member; or NULL */
    bool claims_json, has_cut;
    bool has_closed; /* a record or an array, which NULs may follow */
    enum place place;
    size_t seen, mark; /* bytes so far; of those, of a byte order mark */
    size_t arrays;     /* open around the records */
    size_t depth;      /* of brackets within the value */
    bool in_string, escaped;
    bool has_nul, has_brace, has_begun; /* see begins_wide_record */
    struct buf value;                   /* secret */
    struct err why; /* of the first unchecked bytes; empty if none */
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool begins_record(const struct buf *value)
{
    return redact_begins_record(value->data, value->len);
}

/* Every byte of the output passes here, from @from to the end of @out. */
static void check(struct redact_records *r, const struct buf *out, size_t from,
                  bool is_parsed)
{
    if (r->doubt == nullptr && out->len > from &&
        redact_check_finds(&r->check, out->data + from, out->len - from,
                           is_parsed)) {
        r->doubt = REDACT_CHECK_FOUND;
    }
}

static void copy(struct redact_records *r, const void *p, size_t len,
                 struct buf *out)
{
    buf_append(out, p, len);
    check(r, out, out->len - len, false);
}

/* Returns @code, or else refuses the output if it is in doubt. */
static int settle(struct redact_records *r, int code, struct err *err)
{
    if (code != 0 || r->doubt == nullptr) {
        return code;
    }
    if (r->rules->unreadable != REDACT_COPY) {
        return err_set(err, ERR_BAD_INPUT, "the object cannot be redacted: %s",
                       r->doubt);
    }
    err_set(&r->why, ERR_BAD_INPUT, "%s", r->doubt);
    return 0;
}

/* Takes the first bytes in turn. Returns true at the quote of {" in UTF-16 or
 * UTF-32, where NUL bytes pad each of these characters. */
static bool begins_wide_record(struct redact_records *r, char c)
{
    r->has_nul |= c == '\0';
    r->has_brace |= c == '{';
    r->has_begun = c != '\0' && !is_one_of(c, "\xff\xfe[{" BLANKS);
    return c == '"' && r->has_brace && r->has_nul;
}

/* The value at hand cannot be checked: refuse it, or copy it. */
static int give_up(struct redact_records *r, int code, const struct err *why,
                   struct buf *out, struct err *err)
{
    if (r->rules->unreadable == REDACT_REFUSE ||
        (r->rules->unreadable == REDACT_REFUSE_JSON &&
         (r->claims_json || begins_record(&r->value)))) {
        return err_set(err, code, "%s", why->text);
    }
    if (r->why.text[0] == '\0') {
        /* The parser's message may quote the content, and this is logged. */
        if (code == ERR_LIMIT) {
            err_set(&r->why, code,
                    "a JSON value is too large or too deep (over %u bytes or "
                    "%d levels)",
                    REDACT_RECORD_MAX, JSON_TREE_DEPTH_MAX);
        } else {
            err_set(&r->why, code, "the content is not valid JSON");
        }
    }
    copy(r, r->value.data, r->value.len, out);
    buf_clear(&r->value);
    return 0;
}

static int lose_track(struct redact_records *r, int code, struct buf *out,
                      struct err *err)
{
    struct err why;

    if (code == ERR_LIMIT) {
        err_set(&why, code,
                "the object cannot be redacted: a JSON object in it has more "
                "than %u bytes",
                REDACT_RECORD_MAX);
    } else {
        err_set(&why, code,
                "the object cannot be redacted: it is not JSON at byte %zu",
                r->seen);
    }
    r->place = LOST;
    return give_up(r, code, &why, out, err);
}

static int end_value(struct redact_records *r, struct buf *out, struct err *err)
{
    struct err why;
    size_t from = out->len;
    int code = redact_json(r->value.data, r->value.len, r->rules, out,
                           &r->doubt, &why);

    r->place = BETWEEN;
    if (code != 0) {
        return give_up(r, code, &why, out, err);
    }
    check(r, out, from, true);
    r->has_cut |= out->len - from < r->value.len;
    r->has_closed = r->value.data[0] == '{';
    r->claims_json = r->claims_json || begins_record(&r->value);
    buf_clear(&r->value);
    return 0;
}

/* Returns true if @c is the last byte of the record or string. */
static bool closes(struct redact_records *r, char c)
{
    if (r->escaped) {
        r->escaped = false;
    } else if (r->in_string) {
        r->escaped = c == '\\';
        r->in_string = c != '"';
    } else {
        r->in_string = c == '"';
        r->depth += c == '{' || c == '[';
        r->depth -= c == '}' || c == ']';
    }
    return r->depth == 0 && !r->in_string;
}

static int take_inside(struct redact_records *r, char c, struct buf *out,
                       struct err *err)
{
    buf_char(&r->value, c);
    if (r->value.len > REDACT_RECORD_MAX) {
        return lose_track(r, ERR_LIMIT, out, err);
    }
    return r->place == NESTED && closes(r, c) ? end_value(r, out, err) : 0;
}

/* 0x1e separates the records of RFC 7464, and NUL ends a string of C. */
static bool separates(const struct redact_records *r, char c)
{
    if (r->arrays > 0) {
        return is_one_of(c, BLANKS ",");
    }
    return is_one_of(c, BLANKS "\x1e") || (c == '\0' && r->has_closed);
}

static int take_between(struct redact_records *r, char c, struct buf *out,
                        struct err *err)
{
    if (is_one_of(c, "{\"-0123456789tfn")) {
        r->place = c == '{' || c == '"' ? NESTED : BARE;
        return take_inside(r, c, out, err);
    }
    if (r->seen == r->mark && r->mark < 3 && c == BYTE_ORDER_MARK[r->mark]) {
        r->mark++;
    } else if (c == '[') {
        r->arrays++;
    } else if (c == ']' && r->arrays > 0) {
        r->arrays--;
        r->has_closed = true;
    } else if (!separates(r, c)) {
        buf_char(&r->value, c);
        return lose_track(r, ERR_BAD_INPUT, out, err);
    }
    copy(r, &c, 1, out);
    return 0;
}

int redact_records_update(struct redact_records *r, const void *p, size_t len,
                          struct buf *out, struct err *err)
{
    const char *bytes = p;
    size_t at = 0;
    int code = 0;

    for (size_t i = 0; i < len && !r->has_begun; i++) {
        if (begins_wide_record(r, bytes[i]) &&
            r->rules->unreadable != REDACT_COPY) {
            return err_set(err, ERR_BAD_INPUT,
                           "the object cannot be redacted: JSON: not UTF-8");
        }
    }
    for (; code == 0 && at < len && r->place != LOST; at++, r->seen++) {
        if (r->place == BARE && is_one_of(bytes[at], BLANKS ",]")) {
            code = end_value(r, out, err);
        }
        if (code == 0) {
            code = r->place == BETWEEN ? take_between(r, bytes[at], out, err)
                                       : take_inside(r, bytes[at], out, err);
        }
    }
    if (code == 0 && at < len) {
        copy(r, bytes + at, len - at, out);
    }
    return settle(r, code, err);
}

int redact_records_final(struct redact_records *r, struct buf *out,
                         struct err *err)
{
    int code = r->value.len > 0 ? end_value(r, out, err) : 0;

    if (code == 0 && r->place != LOST && r->arrays > 0) {
        code = lose_track(r, ERR_BAD_INPUT, out, err);
    }
    return settle(r, code, err);
}

const char *redact_records_unchecked(const struct redact_records *r)
{
    return r->why.text[0] != '\0' ? r->why.text : NULL;
}

bool redact_records_has_cut(const struct redact_records *r)
{
    return r->has_cut;
}

struct redact_records *redact_records_new(const struct redact_rules *rules,
                                          bool claims_json)
{
    struct redact_records *r = mem_alloc(sizeof *r);

    r->rules = rules;
    r->claims_json = claims_json;
    redact_check_init(&r->check, rules->names);
    return r;
}

void redact_records_free(struct redact_records *r)
{
    if (r == NULL) {
        return;
    }
    buf_wipe(&r->value);
    mem_wipe(r, sizeof *r);
    free(r);
}
