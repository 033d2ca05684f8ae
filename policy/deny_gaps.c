#include "policy/deny_gaps.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/action_keys.h"
#include "policy/condition.h"
#include "policy/iam_scope.h"
#include "policy/iam_statement.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
#define CANNED_KEY "s3:x-amz-acl"
#define GRANT_KEY "s3:x-amz-grant-"
/* Statements are compared in pairs, and a policy can have thousands. After this
 * many comparisons in one document, no further gap counts as closed. */
#define COMPARISONS_MAX 1000000

static const struct {
    const char *action, *of_version;
    const char *also; /* only for the remedy */
} version_actions[] = {
    {"s3:GetObject", "s3:GetObjectVersion", NULL},
    {"s3:DeleteObject", "s3:DeleteObjectVersion", "s3:ReplicateDelete"},
    {"s3:GetObjectTagging", "s3:GetObjectVersionTagging", NULL},
    {"s3:PutObjectTagging", "s3:PutObjectVersionTagging", NULL},
    {"s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging", NULL},
    {"s3:GetObjectAcl", "s3:GetObjectVersionAcl", NULL},
    {"s3:PutObjectAcl", "s3:PutObjectVersionAcl", NULL},
};

struct search {
    const struct json_node *statements;
    const struct json_node *deny; /* the statement that is being examined */
    size_t comparisons;
};

/* A request that may get around the Deny. */
struct bypass {
    const char *action;
    const char *key, *value; /* its one ACL header, or NULL */
};

static bool may_compare(struct search *s, size_t count)
{
    s->comparisons += count;
    return s->comparisons <= COMPARISONS_MAX;
}

static const struct json_node *first_member(const struct json_node *n)
{
    return n != NULL && n->kind == JSON_OBJECT ? n->first : NULL;
}

/* ---- conditions on the ACL ---- */

static bool is_acl_key(const char *key)
{
    return text_ieq(key, CANNED_KEY) ||
           strncasecmp(key, GRANT_KEY, strlen(GRANT_KEY)) == 0;
}

static bool test_holds(const char *op, const struct json_node *test,
                       const char *key, const char *value)
{
    const struct iam_key header = {key, &value, 1};
    const struct iam_request request = {.keys = &header,
                                        .key_count = key != NULL};
    struct condition_cache cache = {0};
    struct condition *c;
    struct err unused = {{0}};
    bool holds, unknown = false;

    if (condition_make(op, test->name, test, false, &c, &unused) != 0) {
        return false;
    }
    holds = condition_holds(c, &request, &cache, NULL, NULL, &unknown);
    condition_free(c);
    return holds;
}

/* Returns true if the statement's conditions on ACL headers hold for a request
 * with this one header, or with none if @key is NULL. */
static bool matches_acl(const struct json_node *statement, const char *key,
                        const char *value)
{
    const struct json_node *all = json_tree_member(statement, "Condition");

    CHECK((key == NULL) == (value == NULL));
    for (const struct json_node *op = first_member(all); op != NULL;
         op = op->next) {
        for (const struct json_node *test = first_member(op); test != NULL;
             test = test->next) {
            if (is_acl_key(test->name) &&
                !test_holds(op->name, test, key, value)) {
                return false;
            }
        }
    }
    return true;
}

/* ---- whether one statement includes another ---- */

/* With @wild, an item that ends with '*' stands for all that begins alike. */
static bool has_item(struct search *s, const struct json_node *list,
                     const struct json_node *item, bool wild)
{
    for (const struct json_node *n = json_tree_first(list);
         n != NULL && may_compare(s, 1); n = json_tree_next(list, n)) {
        if (n->kind == item->kind && strcmp(n->text, item->text) == 0) {
            return true;
        }
        if (wild && text_ends(n->text, "*") &&
            strncmp(n->text, item->text, strlen(n->text) - 1) == 0) {
            return true;
        }
    }
    return false;
}

/* Both are values, lists, or objects of lists. It is false if one is NULL. */
static bool is_subset(struct search *s, const struct json_node *part,
                      const struct json_node *whole)
{
    if (part == NULL || whole == NULL) {
        return false;
    }
    if (part->kind == JSON_OBJECT) {
        for (const struct json_node *n = part->first; n != NULL; n = n->next) {
            if (!is_subset(s, n, json_tree_member(whole, n->name))) {
                return false;
            }
        }
        return true;
    }
    for (const struct json_node *n = json_tree_first(part); n != NULL;
         n = json_tree_next(part, n)) {
        if (!has_item(s, whole, n, false)) {
            return false;
        }
    }
    return true;
}

static const struct json_node anything = {.kind = JSON_STRING, .text = "*"};

static bool includes_principals(struct search *s, const struct json_node *other)
{
    const struct json_node *named = json_tree_member(other, "Principal");
    const struct json_node *exempt = json_tree_member(other, "NotPrincipal");

    if (exempt != NULL) {
        return is_subset(s, exempt, json_tree_member(s->deny, "NotPrincipal"));
    }
    return named == NULL || has_item(s, named, &anything, false) ||
           has_item(s, json_tree_member(named, "AWS"), &anything, false) ||
           is_subset(s, json_tree_member(s->deny, "Principal"), named);
}

static bool includes_resource(struct search *s, const struct json_node *other,
                              const struct json_node *resource)
{
    return has_item(s, json_tree_member(other, "Resource"), resource, true) ||
           is_subset(s, json_tree_member(other, "NotResource"),
                     json_tree_member(s->deny, "NotResource"));
}

/* Each condition of @other must be one of the examined Deny's, or hold for the
 * ACL header of @b. */
static bool includes_conditions(struct search *s, const struct json_node *other,
                                const struct bypass *b)
{
    const struct json_node *own = json_tree_member(s->deny, "Condition");
    const struct json_node *all = json_tree_member(other, "Condition");

    for (const struct json_node *op = first_member(all); op != NULL;
         op = op->next) {
        for (const struct json_node *test = first_member(op); test != NULL;
             test = test->next) {
            const struct json_node *same =
                json_tree_member(json_tree_member(own, op->name), test->name);
            bool holds =
                is_acl_key(test->name)
                    ? test_holds(op->name, test, b->key, b->value)
                    : is_subset(s, test, same) && is_subset(s, same, test);
            if (!may_compare(s, test->count) || !holds) {
                return false;
            }
        }
    }
    return true;
}

static bool includes_action(struct search *s, const struct json_node *other,
                            const struct bypass *b)
{
    const struct json_node *list = json_tree_member(other, "Action");

    if (list == NULL) {
        list = json_tree_member(other, "NotAction");
    }
    if (list == NULL || !may_compare(s, list->count)) {
        return false;
    }
    return iam_scope_has_action(other, b->action);
}

static bool is_denied_on(struct search *s, const struct bypass *b,
                         const struct json_node *resource)
{
    for (const struct json_node *other = json_tree_first(s->statements);
         other != NULL && may_compare(s, 1);
         other = json_tree_next(s->statements, other)) {
        if (iam_statement_denies(other) &&
            includes_resource(s, other, resource) &&
            includes_principals(s, other) && includes_action(s, other, b) &&
            includes_conditions(s, other, b)) {
            return true;
        }
    }
    return false;
}

/* Returns true if the document denies @b wherever the examined Deny applies. */
static bool is_denied(struct search *s, const struct bypass *b)
{
    const struct json_node *list = json_tree_member(s->deny, "Resource");

    if (json_tree_member(s->deny, "NotResource") != NULL) {
        return is_denied_on(s, b, &anything);
    }
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        if (iam_scope_can_name(n->text, b->action) && !is_denied_on(s, b, n)) {
            return false;
        }
    }
    return true;
}

/* ---- the gaps ---- */

static void add_name(struct buf *names, const char *name)
{
    if (name != NULL) {
        buf_printf(names, "%s%s", names->len > 0 ? ", " : "", name);
    }
}

/* Returns true if the examined Deny refuses a request for @action, and the
 * document lets it pass as @of_version. */
static bool version_gets_around(struct search *s, const char *action,
                                const char *of_version)
{
    static const char *const canned[] = {
        NULL, "public-read", "public-read-write", "authenticated-read"};
    const size_t count = action_has_key(action, CANNED_KEY) &&
                                 action_has_key(of_version, CANNED_KEY)
                             ? COUNT(canned)
                             : 1;

    if (!iam_scope_has_action(s->deny, action) ||
        iam_scope_has_action(s->deny, of_version)) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct bypass b = {.action = of_version,
                                 .key = canned[i] != NULL ? CANNED_KEY : NULL,
                                 .value = canned[i]};
        if (matches_acl(s->deny, b.key, b.value) && !is_denied(s, &b)) {
            return true;
        }
    }
    return false;
}

static void find_open_versions(struct search *s, struct buf *names)
{
    for (size_t i = 0; i < COUNT(version_actions); i++) {
        if (version_gets_around(s, version_actions[i].action,
                                version_actions[i].of_version)) {
            add_name(names, version_actions[i].of_version);
            add_name(names, version_actions[i].also);
        }
    }
}

static void examine(struct search *s, size_t number, deny_gap_fn *fn, void *arg)
{
    struct buf names = {0};

    find_open_versions(s, &names);
    if (names.len > 0) {
        char *text = mem_printf(
            "statement %zu: a request that names a version "
            "gets around the Deny; also deny %s",
            number, (const char *)names.data);
        fn(arg, text);
        free(text);
    }
    buf_free(&names);
}

void deny_gaps_find(const char *policy, deny_gap_fn *fn, void *arg)
{
    struct search s = {.comparisons = 0};
    struct json_tree *tree;
    size_t number = 1;

    CHECK(policy != NULL);
    if (json_tree_read(policy, strlen(policy), &tree, &(struct err){{0}}) !=
        0) {
        return;
    }
    s.statements = iam_statement_list(json_tree_root(tree));
    for (s.deny = json_tree_first(s.statements); s.deny != NULL;
         s.deny = json_tree_next(s.statements, s.deny), number++) {
        if (iam_statement_denies(s.deny)) {
            examine(&s, number, fn, arg);
        }
    }
    json_tree_free(tree);
}
