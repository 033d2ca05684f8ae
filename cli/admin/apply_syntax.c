#include "cli/admin/apply_syntax.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"

const struct json_node *apply_follow(const struct json_node *n,
                                     const char *text)
{
    size_t index = 0, len;

    text += strspn(text, ".:] ");
    len = strcspn(text + (*text != '\0'), ".:[] ") + (*text != '\0');
    EACH(m, n)
    {
        if (m->name != NULL
                ? len > 0 && strlen(m->name) == len &&
                      text_starts(text, m->name)
                : *text == '[' && strtoul(text + 1, NULL, 10) == index++) {
            return apply_follow(m, text + len);
        }
    }
    return n;
}

int apply_check_shape(const struct json_node *n, const char *const *members,
                      struct err *err)
{
    EACH(m, n->kind == JSON_OBJECT ? n : NULL)
    {
        const char *why = "is not known here";
        for (const char *const *k = members; *k != NULL && why != NULL; k++) {
            if (strcmp(*k + 1, m->name) == 0) {
                why = **k == m->raw[0] ||
                              (**k == '?' && strchr("\"tf", m->raw[0]) != NULL)
                          ? NULL
                      : **k == '{' ? "must be an object"
                      : **k == '[' ? "must be a list"
                                   : "must be a string";
            }
        }
        if (why != NULL) {
            return err_set(err, ERR_BAD_INPUT, "%.64s: %s", m->name, why);
        }
    }
    return n->kind == JSON_OBJECT
               ? 0
               : err_set(err, ERR_BAD_INPUT, "must be an object");
}

const char *apply_other_syntax(const char *text)
{
    const char *first = text + strspn(text, " \t\r\n");
    bool quoted = false;

    if (text_starts(first, "---") || (isalpha((unsigned char)*first) &&
                                      first[strcspn(first, ":\n")] == ':')) {
        return "this looks like YAML, but the file must be JSON";
    }
    for (const char *c = first; *c != '\0'; c++) {
        if (*c == '\\' && c[1] != '\0') {
            c++;
        } else if (*c == '"') {
            quoted = !quoted;
        } else if (quoted && *c == '\n') {
            return NULL; /* a quote is missing */
        } else if (!quoted && (*c == '#' || text_starts(c, "//") ||
                               text_starts(c, "/*"))) {
            return "the file must be JSON without comments, and not YAML";
        }
    }
    return NULL;
}
