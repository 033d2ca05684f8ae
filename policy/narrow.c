#include "policy/narrow.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/iam.h"
#include "policy/iam_scope.h"
#include "policy/iam_statement.h"

#define EACH_ITEM(item, list)                                                \
    for (const struct json_node *item = json_tree_first(list); item != NULL; \
         item = json_tree_next(list, item))

#define VERSION_WITH_VARIABLES "2012-10-17"

static void copy_node(struct json_writer *w, const char *name,
                      const struct json_node *n)
{
    if (n != NULL) {
        buf_append(json_write_value(w, name), n->raw, n->raw_len);
    }
}

/* ---- reading policies ---- */

/* The statements of some policies, all in the language that has variables. So
 * two statements with the same text have the same meaning. */
struct statements {
    struct buf text;
    struct json_tree *tree;
    const struct json_node *list;
    bool is_complete; /* every policy could be read */
};

/* Copies @n, and escapes what would begin a variable in its strings. */
static void copy_literally(struct json_writer *w, const struct json_node *n)
{
    struct buf text = {0};

    if (n->kind == JSON_OBJECT || n->kind == JSON_ARRAY) {
        (n->kind == JSON_OBJECT ? json_write_object : json_write_array)(
            w, n->name);
        for (const struct json_node *m = n->first; m != NULL; m = m->next) {
            copy_literally(w, m);
        }
        json_write_end(w);
        return;
    }
    if (strstr(n->text, "${") == NULL) {
        copy_node(w, n->name, n);
        return;
    }
    for (const char *at = n->text; *at != '\0'; at++) {
        if (text_starts(at, "${")) {
            buf_str(&text, "${$}");
        } else {
            buf_char(&text, *at);
        }
    }
    json_write_text(w, n->name, (const char *)text.data);
    buf_free(&text);
}

static void copy_without_variables(struct json_writer *w,
                                   const struct json_node *statement)
{
    json_write_object(w, NULL);
    for (const struct json_node *m = statement->first; m != NULL; m = m->next) {
        if (text_ends(m->name, "Resource") ||
            strcmp(m->name, "Condition") == 0) {
            copy_literally(w, m);
        } else {
            copy_node(w, m->name, m);
        }
    }
    json_write_end(w);
}

/* Returns false if @policy is not a policy. */
static bool copy_statements(struct json_writer *w,
                            const struct json_node *policy)
{
    const struct json_node *list = iam_statement_list(policy);

    EACH_ITEM (s, list) {
        if (s->kind != JSON_OBJECT) {
            return false;
        }
        if (json_is_text(policy, "Version", VERSION_WITH_VARIABLES)) {
            copy_node(w, NULL, s);
        } else {
            copy_without_variables(w, s);
        }
    }
    return list != NULL;
}

static struct json_tree *parse(const void *p, size_t len)
{
    struct json_tree *tree = NULL;

    if (len > 0) {
        json_tree_read(p, len, &tree, NULL);
    }
    return tree;
}

/* @policies is one policy, a JSON array of policies, or empty. */
static void statements_read(struct iam_text policies, struct statements *out)
{
    struct json_tree *all = parse(policies.p, policies.len);
    struct json_writer w;

    *out = (struct statements){.is_complete = all != NULL || policies.len == 0};
    w = json_write_start(&out->text);
    json_write_array(&w, "Statement");
    EACH_ITEM (policy, json_tree_root(all)) {
        out->is_complete &= copy_statements(&w, policy);
    }
    json_write_finish(&w);
    json_tree_free(all);
    out->tree = parse(out->text.data, out->text.len);
    out->list = iam_statement_list(json_tree_root(out->tree));
    out->is_complete &= out->tree != NULL;
}

static void statements_free(struct statements *s)
{
    json_tree_free(s->tree);
    buf_free(&s->text);
}

/* ---- comparing policies ---- */

/* In a policy, a number or a truth value means the same in quotes. */
static const char *text_of(const struct json_node *n)
{
    if (n->kind == JSON_TRUE || n->kind == JSON_FALSE) {
        return n->kind == JSON_TRUE ? "true" : "false";
    }
    return n->text;
}

static bool is_listed(const struct json_node *list,
                      const struct json_node *item)
{
    EACH_ITEM (n, list) {
        if (strcmp(text_of(n), text_of(item)) == 0) {
            return true;
        }
    }
    return false;
}

static bool lists_all(const struct json_node *list,
                      const struct json_node *items)
{
    EACH_ITEM (n, items) {
        if (n->first != NULL || !is_listed(list, n)) {
            return false;
        }
    }
    return true;
}

/* Every list of a policy is a set, and a single value is a set of one. */
static bool is_same(const struct json_node *a, const struct json_node *b)
{
    if (a == NULL || b == NULL) {
        return a == b;
    }
    if (a->kind != JSON_OBJECT || b->kind != JSON_OBJECT) {
        return lists_all(a, b) && lists_all(b, a);
    }
    for (const struct json_node *m = a->first; m != NULL; m = m->next) {
        if (!is_same(m, json_tree_member(b, m->name))) {
            return false;
        }
    }
    return a->count == b->count;
}

/* Of wildcards, it knows only a final star. */
static bool pattern_covers(const char *wide, const char *part, bool any_case)
{
    const bool is_open = text_ends(wide, "*");
    /* Without a star, the comparison includes the end of the text. */
    const size_t head = is_open ? strlen(wide) - 1 : strlen(wide) + 1;

    if ((any_case ? strncasecmp : strncmp)(wide, part, head) != 0) {
        return false;
    }
    /* In "a$*" the dollar sign is literal, but in "a${key}" it is not. */
    return !is_open || head == 0 || !text_starts(part + head - 1, "${");
}

static bool list_covers(const struct json_node *list, const char *pattern)
{
    const bool of_actions =
        list != NULL && list->name != NULL && strcmp(list->name, "Action") == 0;

    EACH_ITEM (n, list) {
        if (pattern_covers(n->text, pattern, of_actions)) {
            return true;
        }
    }
    return false;
}

static bool is_everyone(const struct json_node *n)
{
    return list_covers(n, "*") || list_covers(json_tree_member(n, "AWS"), "*");
}

/* Compares two values of Principal, Action or Resource. */
static bool covers(const struct json_node *wide, const struct json_node *part)
{
    if (wide == NULL || part == NULL) {
        return wide == part;
    }
    if (is_everyone(wide)) {
        return true;
    }
    if (part->kind == JSON_OBJECT) {
        for (const struct json_node *m = part->first; m != NULL; m = m->next) {
            if (!covers(json_tree_member(wide, m->name), m)) {
                return false;
            }
        }
        return true;
    }
    EACH_ITEM (n, part) {
        if (!list_covers(wide, n->text)) {
            return false;
        }
    }
    return true;
}

enum { SCOPES = 3, LIMITS = 4 };
static const char *const scopes[SCOPES] = {"Principal", "Action", "Resource"};
static const char *const limits[LIMITS] = {"NotPrincipal", "NotAction",
                                           "NotResource", "Condition"};

static bool has_any_owner(const struct json_node *statement)
{
    return json_is_text(statement, "Sid", IAM_SID_ANY_OWNER);
}

static bool statement_covers(const struct json_node *wide,
                             const struct json_node *part)
{
    bool all = iam_statement_denies(wide) == iam_statement_denies(part) &&
               (has_any_owner(wide) || !has_any_owner(part));

    for (size_t i = 0; i < SCOPES && all; i++) {
        all = covers(json_at(wide, scopes[i]), json_at(part, scopes[i]));
    }
    for (size_t i = 0; i < LIMITS && all; i++) {
        const struct json_node *limit = json_at(wide, limits[i]);
        all = limit == NULL || is_same(limit, json_at(part, limits[i]));
    }
    return all;
}

static bool is_covered(const struct json_node *statement,
                       const struct json_node *list)
{
    EACH_ITEM (s, list) {
        if (statement_covers(s, statement)) {
            return true;
        }
    }
    return false;
}

/* Returns true if @wholes covers each statement of @parts that has the effect
 * of @denying. */
static bool are_covered(const struct json_node *parts, bool denying,
                        const struct json_node *wholes)
{
    EACH_ITEM (s, parts) {
        if (iam_statement_denies(s) == denying && !is_covered(s, wholes)) {
            return false;
        }
    }
    return true;
}

/* Returns true if the statements @a are known to allow no more than @b. */
static bool is_within(const struct json_node *a, const struct json_node *b)
{
    return are_covered(a, false, b) && are_covered(b, true, a);
}

/* ---- sets of identity policies ---- */

void narrow_add(struct buf *set, const char *policy)
{
    if (set->len == 0) {
        buf_printf(set, "[%s]", policy);
        return;
    }
    set->len--;
    buf_printf(set, ",%s]", policy);
}

bool narrow_is_within(const struct buf *a, const struct buf *b)
{
    struct statements x, y;
    bool within;

    statements_read(narrow_text(a), &x);
    statements_read(narrow_text(b), &y);
    within = x.is_complete && y.is_complete && is_within(x.list, y.list);
    statements_free(&x);
    statements_free(&y);
    return within;
}

bool narrow_allows_no_more(const char *policy, const struct buf *others)
{
    struct statements x, y;
    bool within;

    statements_read((struct iam_text){.p = policy, .len = strlen(policy)}, &x);
    statements_read(narrow_text(others), &y);
    within = x.is_complete && are_covered(x.list, false, y.list);
    statements_free(&x);
    statements_free(&y);
    return within;
}

/* One action on one resource of a statement. */
struct grant {
    const struct json_node *statement;
    const char *action, *resource;
};

/* Returns true if the Condition @part has every test of the Condition @wide. */
static bool has_tests_of(const struct json_node *part,
                         const struct json_node *wide)
{
    for (const struct json_node *op = wide != NULL ? wide->first : NULL;
         op != NULL; op = op->next) {
        const struct json_node *tests = json_tree_member(part, op->name);
        for (const struct json_node *key = op->first; key != NULL;
             key = key->next) {
            if (!is_same(key, json_tree_member(tests, key->name))) {
                return false;
            }
        }
    }
    return true;
}

static bool is_grant_covered(const struct grant *g,
                             const struct json_node *list)
{
    /* S3 has no resources but these. */
    const char *resource =
        text_starts(g->action, "s3:") && strcmp(g->resource, "*") == 0
            ? "arn:aws:s3:::*"
            : g->resource;

    EACH_ITEM (s, list) {
        if (iam_statement_denies(s) == iam_statement_denies(g->statement) &&
            has_tests_of(json_at(g->statement, "Condition"),
                         json_at(s, "Condition")) &&
            list_covers(json_at(s, "Action"), g->action) &&
            list_covers(json_at(s, "Resource"), resource)) {
            return true;
        }
    }
    return false;
}

/* Returns false only if nothing can match both @pattern and one of @list. A
 * statement that lacks the list has its negation instead. */
static bool may_overlap(const struct json_node *list, const char *pattern)
{
    EACH_ITEM (n, list) {
        size_t x = strcspn(n->text, "*?$"), y = strcspn(pattern, "*?$");
        const char *shorter = x < y ? n->text + x : pattern + y;
        if (strncasecmp(n->text, pattern, x < y ? x : y) == 0 &&
            (x == y || *shorter != '\0')) {
            return true;
        }
    }
    return list == NULL;
}

static bool may_be_allowed(const struct grant *g, const struct json_node *list)
{
    EACH_ITEM (s, list) {
        if (!iam_statement_denies(s) &&
            may_overlap(json_at(s, "Action"), g->action) &&
            may_overlap(json_at(s, "Resource"), g->resource)) {
            return true;
        }
    }
    return false;
}

/* A statement pairs each of its actions with each of its resources, but no
 * request reads a bucket as an object, or lists an object. */
static bool is_void(const struct grant *g)
{
    return text_starts(g->action, "s3:") &&
           !iam_scope_can_name(g->resource, g->action);
}

/* Describes the first grant of @s that @wholes lacks, and returns true if there
 * is one. With @if_allowed, only those count that @wholes may allow. */
static bool find_uncovered(const struct json_node *s,
                           const struct json_node *wholes, bool if_allowed,
                           struct buf *words)
{
    const struct json_node *actions = json_at(s, "Action");
    const struct json_node *resources = json_at(s, "Resource");

    if (is_covered(s, wholes)) {
        return false;
    }
    if (actions == NULL || resources == NULL) {
        buf_printf(words, "what a statement with %s covers",
                   actions == NULL ? "NotAction" : "NotResource");
        return true;
    }
    EACH_ITEM (action, actions) {
        EACH_ITEM (resource, resources) {
            const struct grant g = {s, action->text, resource->text};
            if (!is_void(&g) && !is_grant_covered(&g, wholes) &&
                (!if_allowed || may_be_allowed(&g, wholes))) {
                buf_printf(words, "%s on %s", g.action, g.resource);
                return true;
            }
        }
    }
    return false;
}

static enum narrow_excess find_excess(const struct json_node *a,
                                      const struct json_node *b, bool is_alone,
                                      struct buf *words)
{
    EACH_ITEM (s, a) {
        if (!iam_statement_denies(s) && find_uncovered(s, b, false, words)) {
            return NARROW_ALLOWS_MORE;
        }
    }
    EACH_ITEM (s, b) {
        if (iam_statement_denies(s) && find_uncovered(s, a, is_alone, words)) {
            return NARROW_DENIES_LESS;
        }
    }
    return NARROW_NO_EXCESS;
}

enum narrow_excess narrow_find_excess(const struct buf *a, const struct buf *b,
                                      bool is_alone, struct buf *words)
{
    enum narrow_excess excess = NARROW_UNREADABLE;
    struct statements x, y;

    statements_read(narrow_text(a), &x);
    statements_read(narrow_text(b), &y);
    if (x.is_complete && y.is_complete) {
        excess = find_excess(x.list, y.list, is_alone, words);
    }
    statements_free(&x);
    statements_free(&y);
    return excess;
}

bool narrow_is_for_everyone(const struct json_node *statement)
{
    return iam_statement_names_everyone(statement) ||
           json_at(statement, "NotPrincipal") != NULL;
}

/* ---- public access blocks, as s3_public_access_judge writes them ---- */

static bool has_flag(struct iam_text block, const char *flag)
{
    char *on = mem_printf("<%s>true<", flag);
    bool has =
        block.len > 0 && memmem(block.p, block.len, on, strlen(on)) != NULL;

    free(on);
    return has;
}

bool narrow_ignores_public_acls(struct iam_text block)
{
    return has_flag(block, "IgnorePublicAcls");
}

bool narrow_restricts_public_buckets(struct iam_text block)
{
    return has_flag(block, "RestrictPublicBuckets");
}
