#include "store/remotes/moves/move_freeze.h"

#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "policy/iam_statement.h"

/* Every subset of the last so many Denies of writes is tried. */
#define DENIES_MAX 8

static bool is_write(const char *action)
{
    static const char *const verbs[] = {
        "s3:Put",       "s3:Delete",  "s3:Abort", "s3:Create",
        "s3:Replicate", "s3:Restore", "s3:Bypass"};

    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strncasecmp(action, verbs[i], strlen(verbs[i])) == 0) {
            return true;
        }
    }
    return false;
}

static bool lists(const struct json_node *list, const char *action)
{
    const struct json_node *n = json_tree_first(list);

    while (n != NULL && !text_ieq(n->text, action)) {
        n = json_tree_next(list, n);
    }
    return n != NULL;
}

bool move_freeze_is_deny_of_writes(const struct json_node *statement)
{
    const struct json_node *actions = json_tree_member(statement, "Action");
    const struct json_node *spared = json_tree_member(statement, "NotAction");
    const struct json_node *n = json_tree_first(actions);

    if (!iam_statement_denies(statement)) {
        return false;
    }
    if (n == NULL) {
        return lists(spared, "s3:Get*") && lists(spared, "s3:List*");
    }
    while (n != NULL && is_write(n->text)) {
        n = json_tree_next(actions, n);
    }
    return n == NULL;
}

/* Writes @policy without the Denies of writes that are in the set @omitted. Bit
 * 0 is the last of the @denies in its @list of statements. Returns how many
 * statements remain. */
static size_t omit(const char *policy, const struct json_node *list,
                   size_t denies, unsigned omitted, struct buf *out)
{
    size_t kept = 0;

    buf_printf(out, "%.*s[", (int)(list->raw - policy), policy);
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        if (move_freeze_is_deny_of_writes(n)) {
            denies--;
            if (denies < DENIES_MAX && (omitted & 1u << denies) != 0) {
                continue;
            }
        }
        buf_printf(out, "%s%.*s", kept > 0 ? "," : "", (int)n->raw_len, n->raw);
        kept++;
    }
    buf_printf(out, "]%s", list->raw + list->raw_len);
    return kept;
}

bool move_freeze_explains(const char *policy, move_freeze_fn *is_original,
                          void *arg)
{
    struct json_tree *tree = json_tree_of(policy);
    const struct json_node *list = iam_statement_list(json_tree_root(tree));
    size_t denies = 0;
    unsigned subsets;
    bool found = false;

    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        denies += move_freeze_is_deny_of_writes(n);
    }
    subsets = 1u << (denies < DENIES_MAX ? denies : DENIES_MAX);
    for (unsigned omitted = 1; omitted < subsets && !found; omitted++) {
        struct buf text = {0};
        size_t kept = omit(policy, list, denies, omitted, &text);
        found = is_original(arg, kept > 0 ? (const char *)text.data : NULL);
        buf_free(&text);
    }
    json_tree_free(tree);
    return found;
}
