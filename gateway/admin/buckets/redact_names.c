#include "gateway/admin/buckets/redact_names.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "policy/store_policy.h"

/* Returns the length of the quote at @p, or 0. Word processors put in U+2018 to
 * U+201F. */
static size_t quote_len(const char *p)
{
    if (text_starts(p, "\xe2\x80") && ((unsigned char)p[2] & 0xf8) == 0x98) {
        return 3;
    }
    return *p == '"' || *p == '\'';
}

/* Returns the length of [], [*] or [0] at @p, or 0. */
static size_t index_len(const char *p)
{
    size_t len = *p == '[' ? 1 + strspn(p + 1, "*0123456789") : 0;

    return len > 0 && p[len] == ']' ? len + 1 : 0;
}

static bool has_index(const char *name)
{
    for (const char *p = name; (p = strchr(p, '[')) != nullptr; p++) {
        if (index_len(p) > 0 || quote_len(p + 1) > 0) {
            return true;
        }
    }
    return false;
}

/* Members such as "$oid" and "size[cm]" exist. */
static bool is_misspelt(const char *name, bool is_metadata)
{
    size_t len = strlen(name);

    CHECK(len > 0);
    return strpbrk(name, is_metadata ? ",;* \t" : ",;*") != nullptr ||
           quote_len(name) > 0 || strchr("./ \t", name[0]) != nullptr ||
           strchr(". \t", name[len - 1]) != nullptr ||
           text_starts(name, "$.") || strstr(name, "..") != nullptr ||
           has_index(name);
}

/* Appends the names that were probably meant, as the items of a list. */
static void respell(const char *name, bool is_metadata, struct buf *out)
{
    const char *between_names = is_metadata ? ",; \t" : ",;";
    const char *due = "\""; /* before the next letter */

    for (const char *p = name; *p != '\0';) {
        size_t skipped = index_len(p) + quote_len(p);

        if (strchr(between_names, *p) != nullptr) {
            due = out->len > 0 ? "\", \"" : due;
        } else if (skipped == 0 && strchr("./[", *p) != nullptr) {
            due = strchr(due, '"') == nullptr ? "." : due;
        } else if (*p == ' ') {
            due = *due == '\0' ? " " : due;
        } else if (skipped == 0 && strchr("$*]\t", *p) == nullptr) {
            buf_printf(out, "%s%c", due, *p);
            due = "";
        }
        p += skipped > 0 ? skipped : 1;
    }
    buf_str(out, out->len > 0 ? "\"" : "each name in full");
}

static int validate_list(const struct json_node *redact, bool is_metadata,
                         struct err *err)
{
    const char *list = is_metadata ? "metadata" : "json";

    JSON_EACH (name, redact, list) {
        [[gnu::cleanup(buf_free)]] struct buf right = {0};

        /* Whoever reads the policy refuses an empty name. */
        if (*name->text != '\0' && is_misspelt(name->text, is_metadata)) {
            respell(name->text, is_metadata, &right);
            return err_set(err, ERR_BAD_INPUT,
                           "redact.%s: %.*s cannot match, because a name is no "
                           "list, pattern or expression; write %s",
                           list, (int)name->raw_len, name->raw,
                           (const char *)right.data);
        }
    }
    return 0;
}

int redact_names_validate(const struct json_node *redact, struct err *err)
{
    int rc = validate_list(redact, true, err);

    return rc != 0 ? rc : validate_list(redact, false, err);
}

int redact_names_validate_bucket(const struct store_policy *p, struct err *err)
{
    struct json_tree *redact = json_tree_of(p->redact);
    int rc = redact_names_validate(json_tree_root(redact), err);

    json_tree_free(redact);
    return rc;
}

void redact_names_warn(struct buf *lines, const struct json_node *redact)
{
    JSON_EACH (name, redact, "json") {
        if (strpbrk(name->text, " /[") != nullptr) {
            buf_printf(lines,
                       "redact.json takes %.*s as one member's name. Give each "
                       "name by itself, and a nested one as in fields.gps\n",
                       (int)name->raw_len, name->raw);
        }
    }
}
