#include "base/json/json_take.h"

#include <stdarg.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"

#define YEARS_MAX 100

static void put_place(struct buf *b, const struct json_place *at)
{
    if (at == NULL) {
        return;
    }
    put_place(b, at->up);
    if (at->name == NULL) {
        buf_printf(b, "[%zu]", at->index);
    } else {
        buf_printf(b, "%s%.64s", b->len > 0 ? "." : "", at->name);
    }
}

int json_refuse(struct err *err, const struct json_place *at, const char *fmt,
                ...)
{
    struct buf b = {0};
    va_list ap;

    put_place(&b, at);
    buf_str(&b, b.len > 0 ? ": " : "");
    va_start(ap, fmt);
    buf_vprintf(&b, fmt, ap);
    va_end(ap);
    buf_char(&b, '\0');
    err_set(err, ERR_BAD_INPUT, "%s", (const char *)b.data);
    buf_free(&b);
    return ERR_BAD_INPUT;
}

int json_take_time(void *out, const struct json_node *n,
                   const struct json_place *at, struct err *err)
{
    size_t len = strlen(n->text);
    uint64_t v = 0;
    bool good = n->kind == JSON_STRING;

    if (good && len > 1 && n->text[len - 1] == 'y') {
        good = text_u64_n(n->text, len - 1, &v) && v <= YEARS_MAX &&
               typed_duration_ms(n->text, &v) == NULL;
    } else if (good) {
        good = len > 0 && (n->text[len - 1] < '0' || n->text[len - 1] > '9') &&
               typed_short_duration_ms(n->text, &v) &&
               v <= YEARS_MAX * 366 * DAY_MS;
    }
    if (!good || v == 0) {
        return json_refuse(err, at,
                           "must be a duration, such as \"12h\", \"30d\" or "
                           "\"7y\", up to 100 years");
    }
    *(uint64_t *)out = v;
    return 0;
}

int json_take_bool(void *out, const struct json_node *n,
                   const struct json_place *at, struct err *err)
{
    if (n->kind != JSON_TRUE && n->kind != JSON_FALSE) {
        return json_refuse(err, at, "true or false");
    }
    *(bool *)out = n->kind == JSON_TRUE;
    return 0;
}

int json_take_text(const struct json_node *n, const struct json_place *at,
                   size_t min, size_t max, char **out, struct err *err)
{
    size_t len = strlen(n->text);
    bool good = n->kind == JSON_STRING && len >= min && len <= max;

    for (size_t i = 0; good && i < len; i++) {
        good = (unsigned char)n->text[i] >= ' ' && n->text[i] != 0x7f;
    }
    if (!good) {
        return json_refuse(err, at, "must be a string of %zu to %zu bytes", min,
                           max);
    }
    *out = mem_strdup(n->text);
    return 0;
}

int json_take_word(const struct json_node *n, const struct json_place *at,
                   const char *const *names, int *out, struct err *err)
{
    struct buf b = {0};

    for (int i = 0; names[i] != NULL; i++) {
        if (n->kind == JSON_STRING && strcmp(n->text, names[i]) == 0) {
            *out = i;
            buf_free(&b);
            return 0;
        }
        buf_printf(&b, "%s%s", i > 0 ? ", " : "", names[i]);
    }
    buf_char(&b, '\0');
    json_refuse(err, at, "one of: %s", (const char *)b.data);
    buf_free(&b);
    return ERR_BAD_INPUT;
}

int json_take_members(void *out, const struct json_node *object,
                      const struct json_place *at,
                      const struct json_member *members, struct err *err)
{
    if (object->kind != JSON_OBJECT) {
        return json_refuse(err, at, "an object was expected");
    }
    for (const struct json_node *n = object->first; n != NULL; n = n->next) {
        const struct json_place here = {at, n->name, 0};
        const struct json_member *m = members;
        int rc;
        while (m->name != NULL && strcmp(m->name, n->name) != 0) {
            m++;
        }
        if (m->name == NULL) {
            return json_refuse(err, &here, "not known");
        }
        rc = m->read((char *)out + m->offset, n, &here, err);
        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}
