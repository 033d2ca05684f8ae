#include "fleet/policy_units.h"

#include <inttypes.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"

static const struct quantity {
    const char *members[8]; /* as edge_policy.c names them, at any depth */
    bool (*read_short)(const char *text, uint64_t *out);
    const char *(*read_typed)(const char *text, uint64_t *out);
    struct {
        const char *name;
        uint64_t factor;
    } units[5]; /* in falling order, down to the factor 1 */
} quantities[] = {
    {{"max_bytes", "flash_budget", "rate", "day", "month", "size"},
     typed_short_size,
     typed_size,
     {{"GiB", GIB}, {"MiB", MIB}, {"KiB", KIB}, {"", 1}}},
    {{"deadline", "age"}, /* never in m, which a new file may not have */
     typed_short_duration_ms,
     typed_duration_ms,
     {{"d", DAY_MS}, {"h", HOUR_MS}, {"s", 1000}, {"ms", 1}}},
    {{"wait", "commit_delay", "report", "idle_report", "length"},
     typed_short_duration_ms,
     typed_duration_ms,
     {{"d", DAY_MS}, {"h", HOUR_MS}, {"m", MINUTE_MS}, {"s", 1000}, {"ms", 1}}},
};

struct conversion {
    const char *rest; /* of the document, which is not yet in @out */
    struct buf out;
};

static int shorten_value(struct conversion *c, const struct quantity *q,
                         const struct json_node *n, struct err *err)
{
    const char *cause;
    uint64_t value = 0;
    size_t i = 0;

    if (q->read_short(n->text, &value)) {
        return 0;
    }
    cause = q->read_typed(n->text, &value);
    if (cause != NULL) { /* without a cause, the policy's reader says more */
        return cause[0] == '\0'
                   ? 0
                   : err_set(err, ERR_BAD_INPUT, "%s: %s", n->name, cause);
    }
    while (value % q->units[i].factor != 0) {
        i++;
    }
    buf_append(&c->out, c->rest, (size_t)(n->raw - c->rest));
    buf_printf(&c->out, "\"%" PRIu64 "%s\"", value / q->units[i].factor,
               q->units[i].name);
    c->rest = n->raw + n->raw_len;
    return 0;
}

static int shorten(struct conversion *c, const struct json_node *n,
                   struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < sizeof quantities / sizeof quantities[0]; i++) {
        if (n->kind == JSON_STRING && n->name != NULL &&
            names_have(quantities[i].members, n->name)) {
            return shorten_value(c, &quantities[i], n, err);
        }
    }
    for (n = n->first; n != NULL && rc == 0; n = n->next) {
        rc = shorten(c, n, err);
    }
    return rc;
}

int policy_units_shorten(struct buf *document, struct err *err)
{
    const char *text = (const char *)document->data;
    struct conversion c = {.rest = text};
    struct json_tree *tree = NULL;
    int rc;

    if (json_tree_read(text, document->len, &tree, err) != 0) {
        return ERR_BAD_INPUT;
    }
    rc = shorten(&c, json_tree_root(tree), err);
    json_tree_free(tree);
    if (rc == 0) {
        buf_append(&c.out, c.rest, document->len - (size_t)(c.rest - text));
        buf_clear(document);
        buf_append(document, c.out.data, c.out.len);
    }
    buf_free(&c.out);
    return rc;
}

/* The depth of a tree is limited by its parser. */
static bool has_member(const struct json_node *n,
                       const struct json_node *member)
{
    for (n = n != nullptr ? n->first : nullptr; n != nullptr; n = n->next) {
        if ((n->name != nullptr && strcmp(n->name, member->name) == 0 &&
             json_is_text(n, "", member->text)) ||
            has_member(n, member)) {
            return true;
        }
    }
    return false;
}

static int validate_lifetimes(const struct json_node *n,
                              const struct json_node *present, struct err *err)
{
    if (n->kind == JSON_STRING && n->name != nullptr &&
        names_have(STRINGS("deadline", "age"), n->name)) {
        uint64_t ms;
        const char *cause = typed_lifetime_ms(n->text, &ms);

        return cause == nullptr || cause[0] == '\0' || has_member(present, n)
                   ? 0
                   : err_set(err, ERR_BAD_INPUT, "%s: %s", n->name, cause);
    }
    for (n = n->first; n != nullptr; n = n->next) {
        int rc = validate_lifetimes(n, present, err);

        if (rc != 0) {
            return rc;
        }
    }
    return 0;
}

int policy_units_validate_new(const char *document, const char *present,
                              struct err *err)
{
    struct json_tree *tree = json_tree_of(document);
    struct json_tree *old = json_tree_of(present);
    int rc = tree != nullptr ? validate_lifetimes(json_tree_root(tree),
                                                  json_tree_root(old), err)
                             : 0;

    json_tree_free(old);
    json_tree_free(tree);
    return rc;
}
