#include "fleet/keep_erasures.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/s3/key_scope.h"
#include "base/text.h"
#include "crypto/prim.h"
#include "fleet/periods.h"
#include "policy/subject_match.h"

static const char *const kinds[KEEP_SELECTOR_KINDS] = {
    [KEEP_BY_PREFIX] = "prefix",           [KEEP_BY_KEY] = "key",
    [KEEP_BY_DELIVERED_KEY] = "delivered", [KEEP_BY_SUBJECT] = "subject",
    [KEEP_BY_PATTERN] = "pattern",
};

/* ---- selecting objects ---- */

static void hash(const void *p, size_t len, uint8_t out[KEEP_DIGEST])
{
    uint8_t digest[PRIM_SHA256];

    prim_sha256(p, len, digest);
    memcpy(out, digest, KEEP_DIGEST);
}

struct keep_selector keep_selector_of(enum keep_selector_kind kind,
                                      const char *scope, const char *text)
{
    struct keep_selector s = {.kind = kind};
    char *whole = mem_printf("%s/%s", scope, text);

    hash(whole, strlen(whole), s.digest);
    if (kind == KEEP_BY_PREFIX) {
        s.length = (uint16_t)strlen(whole);
    } else if (kind == KEEP_BY_PATTERN) {
        s.length = key_pattern_shape(text);
    }
    free(whole);
    return s;
}

static void add_subject(struct keep_candidate *c, const char *field,
                        const char *value)
{
    const struct keep_selector s =
        keep_selector_of(KEEP_BY_SUBJECT, field, value);

    buf_append(&c->subjects, s.digest, KEEP_DIGEST);
}

/* A value that is repeated begins the list, and ends at one of its commas. */
void keep_candidate_add_field(struct keep_candidate *c, const char *field,
                              const char *value)
{
    const char *first = value + strspn(value, " ");
    size_t len = 0;

    if (first != value) {
        add_subject(c, field, value);
    }
    do {
        char *part;

        len += strcspn(first + len, ",");
        part = mem_strndup(first, len);
        if (subject_match(value, part) == ERASE_MATCH_WHOLE) {
            add_subject(c, field, part);
        }
        free(part);
    } while (first[len++] != '\0');
}

void keep_candidate_free(struct keep_candidate *c)
{
    buf_free(&c->name);
    buf_free(&c->subjects);
    buf_free(&c->prefixes);
}

/* Hundreds of prefixes have only a few lengths, so each is hashed once. */
static bool begins_with(struct keep_candidate *c, size_t length,
                        const uint8_t digest[KEEP_DIGEST])
{
    struct {
        size_t length;
        uint8_t digest[KEEP_DIGEST];
    } known;

    if (length > c->name.len) {
        return false;
    }
    for (size_t at = 0; at < c->prefixes.len; at += sizeof known) {
        memcpy(&known, c->prefixes.data + at, sizeof known);
        if (known.length == length) {
            return memcmp(known.digest, digest, KEEP_DIGEST) == 0;
        }
    }
    known.length = length;
    hash(c->name.data, length, known.digest);
    buf_append(&c->prefixes, &known, sizeof known);
    return memcmp(known.digest, digest, KEEP_DIGEST) == 0;
}

static bool matches(const struct keep_selector *s, const struct buf *name)
{
    [[gnu::cleanup(buf_free)]] struct buf pattern = {};
    const uint8_t *slash =
        name->len > 0 ? memchr(name->data, '/', name->len) : nullptr;
    uint8_t digest[KEEP_DIGEST];

    if (slash == nullptr) {
        return false;
    }
    buf_append(&pattern, name->data, (size_t)(slash - name->data) + 1);
    if (!key_pattern_of(slash + 1, name->len - pattern.len, s->length,
                        &pattern)) {
        return false;
    }
    hash(pattern.data, pattern.len, digest);
    return memcmp(digest, s->digest, KEEP_DIGEST) == 0;
}

bool keep_selects(const struct keep_selector *s, struct keep_candidate *c)
{
    if (s->kind == KEEP_BY_PATTERN) {
        return matches(s, &c->name);
    }
    if (s->kind == KEEP_BY_PREFIX) {
        return begins_with(c, s->length, s->digest);
    }
    if (s->kind != KEEP_BY_SUBJECT) {
        return (s->kind == KEEP_BY_KEY || c->delivered) &&
               begins_with(c, c->name.len, s->digest);
    }
    for (size_t at = 0; at < c->subjects.len; at += KEEP_DIGEST) {
        if (memcmp(c->subjects.data + at, s->digest, KEEP_DIGEST) == 0) {
            return true;
        }
    }
    return false;
}

/* ---- retention ---- */

enum keep_verdict keep_retention_verdict(const struct keep_retention *rules,
                                         size_t count, struct keep_candidate *c,
                                         uint64_t age_ms)
{
    enum keep_verdict verdict = KEEP_UNLOCKED;

    for (size_t i = 0; i < count; i++) {
        const struct keep_retention *rule = &rules[i];

        if (!keep_selects(&rule->selector, c)) {
            continue;
        }
        if (rule->hold || age_ms < rule->minimum_ms) {
            return KEEP_LOCKED;
        }
        if (rule->maximum_ms != 0 && age_ms >= rule->maximum_ms) {
            verdict = KEEP_EXPIRED;
        }
    }
    return verdict;
}

/* ---- the mark ---- */

const char *keep_mark_format(struct keep_mark mark, char out[KEEP_MARK_TEXT])
{
    snprintf(out, KEEP_MARK_TEXT, "%llu %llu %llu",
             (unsigned long long)mark.upto,
             (unsigned long long)mark.locked_from,
             (unsigned long long)mark.locked_to);
    return out;
}

struct keep_mark keep_mark_parse(const char *text)
{
    uint64_t ids[3] = {0};

    for (size_t i = 0; i < 3; i++) {
        size_t len = strcspn(text, " ");

        if (!text_u64_n(text, len, &ids[i]) || ids[i] > INT64_MAX ||
            text[len] != (i < 2 ? ' ' : '\0')) {
            return (struct keep_mark){0};
        }
        text += len + 1;
    }
    return (struct keep_mark){ids[0], ids[1], ids[2]};
}

/* ---- the orders ---- */

static void write_selector(struct json_writer *w, const struct keep_selector *s)
{
    char hex[2 * KEEP_DIGEST + 1];

    json_write_text(w, kinds[s->kind], text_hex(s->digest, KEEP_DIGEST, hex));
    if (s->kind == KEEP_BY_PREFIX) {
        json_write_u64(w, "length", s->length);
    } else if (s->kind == KEEP_BY_PATTERN) {
        json_write_u64(w, "shape", s->length);
    }
}

static void write_erasures(struct json_writer *w, const struct keep_erasures *e)
{
    char mark[KEEP_MARK_TEXT];

    json_write_text(w, "erasures_mark", keep_mark_format(e->confirmed, mark));
    json_write_u64(w, "erasures_upto", e->upto);
    json_write_u64(w, "created", e->created_ms);
    json_write_array(w, "erasures");
    for (size_t i = 0; i < e->count; i++) {
        json_write_object(w, NULL);
        json_write_u64(w, "id", e->items[i].id);
        json_write_u64(w, "time", e->items[i].time_ms);
        write_selector(w, &e->items[i].selector);
        json_write_end(w);
    }
    json_write_end(w);
    json_write_array(w, "erasures_cancelled");
    for (size_t i = 0; i < e->cancelled_count; i++) {
        json_write_u64(w, NULL, e->cancelled[i]);
    }
    json_write_end(w);
}

void keep_erasures_write(struct json_writer *w, const struct keep_erasures *e)
{
    CHECK(e->count <= KEEP_ERASURES_MAX);
    CHECK(e->retention_count <= KEEP_RETENTIONS_MAX);
    if (e->upto != 0 || e->confirmed.locked_to != 0) {
        write_erasures(w, e);
    }
    if (e->retention_count == 0) {
        return;
    }
    json_write_array(w, "retention");
    for (size_t i = 0; i < e->retention_count; i++) {
        const struct keep_retention *rule = &e->retentions[i];

        json_write_object(w, NULL);
        write_selector(w, &rule->selector);
        json_write_u64(w, "minimum", rule->minimum_ms);
        json_write_u64(w, "maximum", rule->maximum_ms);
        json_write_bool(w, "hold", rule->hold);
        json_write_end(w);
    }
    json_write_end(w);
}

static bool read_selector(const struct json_node *n, struct keep_selector *s)
{
    for (unsigned kind = 0; kind < KEEP_SELECTOR_KINDS; kind++) {
        const char *hex = json_text_or(n, kinds[kind], NULL);

        if (hex != NULL) {
            bool is_pattern = kind == KEEP_BY_PATTERN;
            uint64_t length =
                json_u64_or(n, is_pattern ? "shape" : "length", 0);

            s->kind = (enum keep_selector_kind)kind;
            s->length = (uint16_t)length;
            return length <= (is_pattern ? UINT16_MAX : KEEP_NAME_MAX) &&
                   (length > 0) == (is_pattern || kind == KEEP_BY_PREFIX) &&
                   text_unhex(hex, strlen(hex), s->digest, KEEP_DIGEST);
        }
    }
    return false;
}

static int check_list(const struct json_node *document, const char *name,
                      size_t max, struct err *err)
{
    const struct json_node *list = json_at(document, name);

    if (list != NULL && (list->kind != JSON_ARRAY || list->count > max)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must be a list of at most %zu items", name, max);
    }
    return 0;
}

int keep_erasures_read(const struct json_node *document,
                       struct keep_erasures *out, struct err *err)
{
    if (check_list(document, "erasures", KEEP_ERASURES_MAX, err) != 0 ||
        check_list(document, "erasures_cancelled", KEEP_ERASURES_MAX, err) !=
            0 ||
        check_list(document, "retention", KEEP_RETENTIONS_MAX, err) != 0) {
        return ERR_BAD_INPUT;
    }
    memset(out, 0, sizeof *out);
    out->confirmed =
        keep_mark_parse(json_text_or(document, "erasures_mark", ""));
    out->upto = json_u64_or(document, "erasures_upto", 0);
    out->created_ms = json_u64_or(document, "created", 0);
    JSON_EACH (n, document, "erasures") {
        struct keep_erasure *e = &out->items[out->count++];

        e->id = json_u64_or(n, "id", 0);
        e->time_ms = json_u64_or(n, "time", UINT64_MAX);
        if (e->id == 0 || e->id > out->upto || e->time_ms > PERIODS_TIME_MAX ||
            !read_selector(n, &e->selector)) {
            return err_set(err, ERR_BAD_INPUT,
                           "erasures[%zu]: needs an id, a time and a selector",
                           out->count - 1);
        }
    }
    JSON_EACH (n, document, "erasures_cancelled") {
        out->cancelled[out->cancelled_count++] = json_u64_or(n, "", 0);
    }
    JSON_EACH (n, document, "retention") {
        struct keep_retention *rule = &out->retentions[out->retention_count++];

        rule->minimum_ms = json_u64_or(n, "minimum", 0);
        rule->maximum_ms = json_u64_or(n, "maximum", 0);
        rule->hold = json_is_true(n, "hold");
        if (!read_selector(n, &rule->selector)) {
            return err_set(err, ERR_BAD_INPUT,
                           "retention[%zu]: needs a selector",
                           out->retention_count - 1);
        }
    }
    return 0;
}
