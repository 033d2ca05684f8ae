#include "edge-agent/keep/trigger.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"

#define SPAN_MAX_MS DAY_MS /* Nobody can cancel a trigger. */
#define BEFORE_MS MINUTE_MS
#define AFTER_MS 30000
#define SECONDS_DIGITS_MAX 10 /* Milliseconds would have 13. */

static int set_span(uint64_t *out, const char *name, const char *value,
                    struct err *err)
{
    uint64_t ms = 0;

    if (typed_duration_ms(value, &ms) != nullptr || ms > SPAN_MAX_MS) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must be a duration of at most a day, such as 30s",
                       name);
    }
    *out = ms;
    return 0;
}

/* Takes seconds since 1970, to which Frigate adds a fraction. */
static bool read_seconds(const char *value, uint64_t *ms)
{
    size_t digits = strspn(value, "0123456789");
    const char *fraction = value + digits + (value[digits] == '.');

    if (digits == 0 || digits > SECONDS_DIGITS_MAX ||
        fraction[strspn(fraction, "0123456789")] != '\0') {
        return false;
    }
    *ms = strtoull(value, NULL, 10) * 1000;
    for (unsigned unit = 100; unit > 0 && *fraction != '\0'; unit /= 10) {
        *ms += unit * (unsigned)(*fraction++ - '0');
    }
    return true;
}

static int set_time(uint64_t *out, const char *name, const char *value,
                    struct err *err)
{
    uint64_t ms = 0;

    if ((!read_seconds(value, &ms) && !text_parse_rfc3339(value, &ms)) ||
        ms == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must be a time with its zone, in the form "
                       "2026-11-23T14:02:00.5Z, or seconds since 1970",
                       name);
    }
    *out = ms;
    return 0;
}

static int set_text(char *out, size_t size, const char *name, const char *value,
                    struct err *err)
{
    size_t len = strlen(value);

    if (len >= size || !text_utf8(value, len)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must be UTF-8 of at most %zu bytes", name,
                       size - 1);
    }
    memcpy(out, value, len + 1);
    return 0;
}

int trigger_set(struct trigger *t, const char *name, const char *value,
                struct err *err)
{
    if (strcmp(name, "before") == 0) {
        return set_span(&t->before_ms, name, value, err);
    }
    if (strcmp(name, "after") == 0) {
        return set_span(&t->after_ms, name, value, err);
    }
    if (strcmp(name, "since") == 0) {
        return set_time(&t->since_ms, name, value, err);
    }
    if (strcmp(name, "until") == 0) {
        return set_time(&t->until_ms, name, value, err);
    }
    if (strcmp(name, "time") == 0) {
        int code = set_time(&t->since_ms, name, value, err);

        t->until_ms = t->since_ms;
        return code;
    }
    if (strcmp(name, "prefix") == 0) {
        return set_text(t->prefix, sizeof t->prefix, name, value, err);
    }
    if (strcmp(name, "reason") == 0) {
        return set_text(t->reason, sizeof t->reason, name, value, err);
    }
    if (strcmp(name, "urgent") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "%.40s: a trigger has only before, after, prefix, "
                       "urgent and reason, and time or since and until",
                       name);
    }
    if (!names_have(STRINGS("true", "1", "", "false", "0"), value)) {
        return err_set(err, ERR_BAD_INPUT, "urgent: must be true or false");
    }
    t->urgent = !names_have(STRINGS("false", "0"), value);
    return 0;
}

static int set_member(struct trigger *t, const struct json_node *m,
                      struct err *err)
{
    if (m->kind == JSON_TRUE || m->kind == JSON_FALSE) {
        return trigger_set(t, m->name, m->kind == JSON_TRUE ? "true" : "false",
                           err);
    }
    if (m->kind != JSON_STRING && m->kind != JSON_NUMBER) {
        return err_set(err, ERR_BAD_INPUT,
                       "%.40s: must be a string, true or false", m->name);
    }
    return trigger_set(t, m->name, m->text, err);
}

int trigger_read_json(struct trigger *t, const void *json, size_t len,
                      struct err *err)
{
    struct json_tree *tree = NULL;
    int code = 0;

    if (len == 0) {
        return 0;
    }
    if (len > TRIGGER_JSON_MAX || json_tree_read(json, len, &tree, NULL) != 0 ||
        json_tree_root(tree)->kind != JSON_OBJECT) {
        json_tree_free(tree);
        return err_set(
            err, ERR_BAD_INPUT,
            "a trigger must be empty, or a JSON object of at most %d bytes",
            TRIGGER_JSON_MAX);
    }
    for (const struct json_node *m = json_tree_root(tree)->first;
         m != NULL && code == 0; m = m->next) {
        code = set_member(t, m, err);
    }
    json_tree_free(tree);
    return code;
}

static int set_parameter(struct trigger *t, const char *pair, size_t len,
                         struct err *err)
{
    size_t name_len = strcspn(pair, "=&");
    size_t skip = name_len + (name_len < len);
    char *name = mem_strndup(pair, name_len);
    struct buf value = {0};
    bool valid = text_query_decode(&value, pair + skip, len - skip);
    int code;

    buf_char(&value, '\0');
    if (valid && strlen((char *)value.data) == value.len - 1) {
        code = trigger_set(t, name, (char *)value.data, err);
    } else {
        code = err_set(err, ERR_BAD_INPUT, "%.40s: is wrongly escaped", name);
    }
    buf_free(&value);
    free(name);
    return code;
}

int trigger_read_query(struct trigger *t, const char *query, struct err *err)
{
    int code = 0;

    while (code == 0 && *(query += strspn(query, "&")) != '\0') {
        size_t len = strcspn(query, "&");

        code = set_parameter(t, query, len, err);
        query += len;
    }
    return code;
}

void trigger_write(struct json_writer *w, const struct trigger *t)
{
    char time[TEXT_TIME_MAX];

    if (t->since_ms != 0) {
        json_write_text(w, "since", text_iso8601(t->since_ms, time));
    }
    if (t->until_ms != 0) {
        json_write_text(w, "until", text_iso8601(t->until_ms, time));
    }
    if (t->before_ms != TRIGGER_UNSET) {
        json_write_textf(w, "before", "%llums",
                         (unsigned long long)t->before_ms);
    }
    if (t->after_ms != TRIGGER_UNSET) {
        json_write_textf(w, "after", "%llums", (unsigned long long)t->after_ms);
    }
    json_write_text(w, "prefix", t->prefix);
    json_write_text(w, "reason", t->reason);
    json_write_bool(w, "urgent", t->urgent);
}

int trigger_finish(struct trigger *t, uint64_t now_ms, struct err *err)
{
    uint64_t until_ms = t->until_ms != 0 ? t->until_ms : now_ms;
    bool is_moment = t->since_ms == t->until_ms;

    if (t->since_ms == 0 && t->until_ms != 0) {
        return err_set(err, ERR_BAD_INPUT, "until: needs since");
    }
    if (t->since_ms != 0 &&
        (t->since_ms > until_ms || until_ms - t->since_ms > SPAN_MAX_MS)) {
        return err_set(
            err, ERR_BAD_INPUT, "since: is %s until, which is now by default",
            t->since_ms > until_ms ? "after" : "more than a day before");
    }
    if (until_ms > now_ms + SPAN_MAX_MS) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: is more than a day ahead of the device's clock",
                       is_moment ? "time" : "until");
    }
    if (t->before_ms == TRIGGER_UNSET) {
        t->before_ms = is_moment ? BEFORE_MS : 0;
    }
    if (t->after_ms == TRIGGER_UNSET) {
        t->after_ms = is_moment ? AFTER_MS : 0;
    }
    return 0;
}

bool trigger_add_reason(char reasons[KEEP_REASON_MAX + 1], const char *more)
{
    char list[KEEP_REASON_MAX + 5], item[sizeof list];
    size_t len = strlen(reasons), room = KEEP_REASON_MAX - len;

    snprintf(list, sizeof list, "; %s; ", reasons);
    snprintf(item, sizeof item, "; %s; ", more);
    if (*more == '\0' || strstr(list, item) != NULL) {
        return false;
    }
    if (len > 0 && strlen(more) + strlen("; ") > room) {
        more = "...";
        if (strstr(list, "; ...; ") != NULL || strlen("; ...") > room) {
            return false;
        }
    }
    snprintf(reasons + len, room + 1, "%s%s", len > 0 ? "; " : "", more);
    return true;
}
