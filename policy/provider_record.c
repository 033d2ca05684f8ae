#include "policy/provider_record.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/iam_record.h"

/* ---- lists with commas ---- */

char *provider_list_next(const char **list)
{
    const char *item = *list != NULL ? *list + strspn(*list, ", ") : "";
    size_t len = strcspn(item, ",");

    *list = item + len;
    while (len > 0 && item[len - 1] == ' ') {
        len--;
    }
    return len > 0 ? mem_strndup(item, len) : NULL;
}

bool provider_list_has(const char *list, const char *item)
{
    bool found = false;
    char *one;

    while (!found && (one = provider_list_next(&list)) != NULL) {
        found = strcmp(one, item) == 0;
        free(one);
    }
    return found;
}

void provider_list_add(struct buf *list, const char *item)
{
    if (list->len == 0 || !provider_list_has((const char *)list->data, item)) {
        buf_printf(list, "%s%s", list->len > 0 ? "," : "", item);
    }
}

void provider_list_add_all(struct buf *list, const char *items)
{
    char *item;

    while ((item = provider_list_next(&items)) != NULL) {
        provider_list_add(list, item);
        free(item);
    }
}

/* ---- rules ---- */

bool provider_read_rule(const struct iam_entry *e, struct provider_rule *out)
{
    const char *equals = strchr(e->name, '=');
    const char *comma = strchr(e->text, ',');

    if (!text_starts(e->name, PROVIDER_RULE) || equals == NULL ||
        comma == NULL) {
        return false;
    }
    out->match = e->name + strlen(PROVIDER_RULE);
    out->value = equals + 1;
    out->policies = comma + 1;
    snprintf(out->claim, sizeof out->claim, "%.*s", (int)(equals - out->match),
             out->match);
    snprintf(out->id, sizeof out->id, "%.*s", (int)(comma - e->text), e->text);
    return true;
}

bool provider_next_rule(const struct iam_record *p, size_t *at,
                        struct provider_rule *out)
{
    while (*at < p->about.count) {
        if (provider_read_rule(&p->about.entries[(*at)++], out)) {
            return true;
        }
    }
    return false;
}

size_t provider_rule_count(const struct iam_record *p)
{
    struct provider_rule rule;
    size_t at = 0, count = 0;

    while (provider_next_rule(p, &at, &rule)) {
        count++;
    }
    return count;
}

bool provider_find_rule(const struct iam_record *p, const char *match,
                        struct provider_rule *out)
{
    size_t at = 0;

    while (provider_next_rule(p, &at, out)) {
        if (strcmp(out->match, match) == 0) {
            return true;
        }
    }
    return false;
}

bool provider_put_rule(struct iam_record *p, const char *match, const char *id,
                       const char *policies)
{
    char *name = mem_printf(PROVIDER_RULE "%s", match);
    char *text = mem_printf("%s,%s", id, policies);
    const bool fits = iam_list_put(&p->about, name, text);

    free(name);
    free(text);
    return fits;
}
