#include "gateway/access/policy_lint.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/spelling.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/s3_actions.h"
#include "gateway/http/minio_api.h"
#include "gateway/http/request.h"
#include "policy/action_keys.h"
#include "policy/aws_names.h"
#include "policy/device_actions.h"
#include "policy/iam_check.h"
#include "policy/iam_scope.h"
#include "policy/iam_statement.h"
#include "policy/pattern.h"
#include "policy/s3_actions.h"
#include "store/identity/minio_actions.h"

#define ACTIONS_MAX 512 /* there are about 400 rows */

/* Every action that requests are judged by, in lower case, with its keys. */
static struct {
    char *name, *spelt;
    bool has[KEY_UNKNOWN];
} known[ACTIONS_MAX];
static size_t known_count;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void learn(const char *service, const char *name)
{
    if (name == NULL) {
        return;
    }
    CHECK(known_count < ACTIONS_MAX);
    known[known_count].spelt = mem_printf("%s%s", service, name);
    name = known[known_count].name = mem_strdup(known[known_count].spelt);
    text_lower(known[known_count].name);
    for (enum action_key k = 0; k < KEY_UNKNOWN; k++) {
        known[known_count].has[k] = action_has_key(name, action_key_name(k));
    }
    known_count++;
}

static void learn_all(void)
{
#define X(method, path, op, handler, flags) "godwit:" #op,
    static const char *const others[] = {ADMIN_ROUTES(X) "godwit:Metrics",
                                         "godwit:Health",
                                         "admin:Prometheus",
                                         "sts:AssumeRole",
                                         "sts:AssumeRoleWithWebIdentity",
                                         "sts:GetSessionToken",
                                         "sts:TagSession"};
#undef X

    for (size_t i = 0; i < ACTIONS_MAX; i++) {
        learn("", i < sizeof others / sizeof others[0] ? others[i] : NULL);
        learn("", s3_action_at(i));
        learn("iam:", iam_action_at(i));
        learn("admin:", minio_action_at(i));
    }
}

static bool can_apply(const struct json_node *resources, const char *action)
{
    const struct json_node *n;

    if (resources == NULL) {
        return true;
    }
    n = json_tree_first(resources);
    while (n != NULL && !iam_scope_can_name(n->text, action)) {
        n = json_tree_next(resources, n);
    }
    return n != NULL;
}

/* Returns true if an action matches @text and can apply to one of @resources,
 * or to anything if that is NULL. Adds the keys of such actions to @has. */
static bool cover(const char *text, const struct json_node *resources,
                  bool has[KEY_UNKNOWN])
{
    char *lower = mem_strdup(text);
    struct pattern p = {.literal = NULL};
    bool any = false, good;

    text_lower(lower);
    good = pattern_make(&p, lower, PATTERN_WILD, NULL) == 0;
    for (size_t i = 0; good && i < known_count; i++) {
        const char *name = known[i].name;
        bool hit = pattern_match(&p, name, strlen(name), NULL, NULL, NULL) &&
                   can_apply(resources, name);
        for (size_t k = 0; hit && k < KEY_UNKNOWN; k++) {
            has[k] |= known[i].has[k];
        }
        any = any || hit;
    }
    pattern_free(&p);
    free(lower);
    return any;
}

/* ---- spelling ---- */

static bool is_of_service(const char *name, const char *const *services)
{
    while (*services != nullptr &&
           strncasecmp(name, *services, strlen(*services)) != 0) {
        services++;
    }
    return *services != nullptr;
}

/* Offers @word, which must outlive @s, whatever the case of both. */
static void offer(struct spelling *s, const char *word)
{
    char *typed = mem_strdup(s->typed), *lower = mem_strdup(word);
    struct spelling folded = {typed, s->meant, s->distance};

    text_lower(typed);
    text_lower(lower);
    spelling_offer(&folded, lower);
    if (folded.meant == lower) {
        *s = (struct spelling){s->typed, word, folded.distance};
    }
    free(typed);
    free(lower);
}

/* Returns true if @action, which never occurs here, exists nowhere else either.
 * Sets *@meant to the nearest action, or to NULL. Of other services, only a
 * slip in the service's own name can be told. */
static bool is_misspelt_action(const char *action, const char **meant)
{
    struct spelling s = {.typed = action};

    *meant = nullptr;
    if (aws_names_has_action(action) ||
        (is_of_service(action, STRINGS("s3:", "admin:")) &&
         minio_actions_exist(action))) {
        return false;
    }
    for (size_t i = 0; i < known_count; i++) {
        offer(&s, known[i].spelt);
    }
    if (!is_of_service(action,
                       STRINGS("s3:", "iam:", "sts:", "admin:", "godwit:")) &&
        (s.meant == nullptr || s.distance > 1)) {
        return false;
    }
    *meant = s.meant;
    return true;
}

/* The same for a @key that has no row of its own. Any header can be a key, so
 * only a near miss counts there. */
static bool is_misspelt_key(const char *key, const char **meant)
{
    const size_t len = strcspn(key, "/");
    char *row = mem_printf("%.*s%s", (int)len, key, key[len] ? "/*" : "");
    struct spelling s = {.typed = row};

    for (enum action_key k = 0; k < KEY_UNKNOWN; k++) {
        offer(&s, k != KEY_OTHER_HEADER ? action_key_name(k) : "");
    }
    free(row);
    *meant = nullptr;
    if (aws_names_has_key(key)) {
        return false;
    }
    *meant = s.meant;
    return s.meant != nullptr ||
           (action_key_find(key) == KEY_UNKNOWN &&
            is_of_service(key, STRINGS("aws:", "s3:", "iam:", "sts:", "jwt:",
                                       "ldap:", "godwit:")));
}

/* ---- statements ---- */

struct statement {
    policy_lint_fn *fn;
    void *arg;
    size_t number;
    const struct json_node *resources; /* NULL with NotResource */
    bool deny, occurs;
    bool variables;                   /* the policy's Version has them */
    bool has[KEY_UNKNOWN];            /* the keys that any of its actions has */
    const char *lacking[KEY_UNKNOWN]; /* a listed action that lacks the key */
};

/* It reads: the @what @name @flaw @action; write @meant. */
struct remark {
    enum policy_lint kind;
    const char *what, *name, *flaw;
    const char *action, *meant, *repeated; /* these may be NULL */
};

static void say(const struct statement *s, struct remark m)
{
    [[gnu::cleanup(buf_free)]] struct buf b = {};

    CHECK(m.what != nullptr && m.name != nullptr && m.flaw != nullptr);
    buf_printf(&b, "statement %zu: the %s ", s->number, m.what);
    json_write_quoted(&b, m.name);
    buf_printf(&b, " %s%s", m.flaw, m.action != nullptr ? m.action : "");
    if (m.meant != nullptr) {
        buf_str(&b, "; write ");
        json_write_quoted(&b, m.meant);
    }
    if (m.repeated != nullptr) {
        buf_str(&b, ", or first put an object into that folder");
    }
    buf_char(&b, '\0');
    s->fn(s->arg,
          &(struct policy_finding){m.kind, (const char *)b.data, m.repeated});
}

static enum policy_lint grave_if(bool is_grave, enum policy_lint kind)
{
    return is_grave ? kind : LINT_IDLE;
}

static bool is_admin(const char *action)
{
    return is_of_service(action, STRINGS("godwit:"));
}

/* Beside other actions, it does no harm to allow or exempt one of a service
 * that Godwit lacks, such as kms:Decrypt. */
static void say_absent_action(const struct statement *s, const char *action,
                              bool listed, bool alone)
{
    char *service = mem_printf("%.*s:*", (int)strcspn(action, ":"), action);
    bool has[KEY_UNKNOWN] = {};
    struct remark m = {
        .what = "action", .name = action, .flaw = "never occurs here"};
    const bool misspelt = is_misspelt_action(action, &m.meant);

    m.kind = grave_if(misspelt && s->deny == listed, LINT_GRAVE_NAME);
    if (misspelt || (listed && (s->deny || alone)) ||
        cover(service, nullptr, has)) {
        say(s, m);
    }
    free(service);
}

/* At AWS, S3's actions also apply to access points and the like. Their ARNs
 * have a type, which follows an account. */
static bool names_other_s3_resource(const struct json_node *resources)
{
    for (const struct json_node *n = json_tree_first(resources); n != nullptr;
         n = json_tree_next(resources, n)) {
        if (text_starts(n->text, "arn:aws:s3") &&
            !text_starts(n->text, "arn:aws:s3:::") &&
            strstr(n->text, ":accesspoint/") != nullptr) {
            return true;
        }
    }
    return false;
}

static void say_unfit(const struct statement *s, const char *action)
{
    const char *flaw = "applies to none of the resources";
    const char *name = action + strcspn(action, ":");

    name += *name == ':';
    if (device_action_is_of_groups(action)) {
        flaw =
            "applies to none of the resources; it needs \"*\" "
            "or " DEVICE_GROUP_ARN "GROUP";
    } else if (is_of_service(action, STRINGS("godwit:", "admin:"))) {
        flaw = "applies to none of the resources; it needs \"*\"";
    } else if (is_of_service(action, STRINGS("s3:"))) {
        flaw = s3_action_is_of_objects(name)
                   ? "applies to none of the resources; it needs "
                     "arn:aws:s3:::BUCKET/*"
                   : "applies to none of the resources; it needs "
                     "arn:aws:s3:::BUCKET";
    }
    say(s,
        (struct remark){
            .kind = grave_if(s->deny && !names_other_s3_resource(s->resources),
                             LINT_GRAVE_CLAUSE),
            .what = "action",
            .name = action,
            .flaw = flaw});
}

static void check_actions(struct statement *s, const struct json_node *list,
                          bool listed)
{
    /* In an Allow it is only of note if none fits, or if it is an admin action,
     * which no bucket or object can stand for. */
    const char *unfit = NULL;
    bool any_fits = false;

    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        bool has[KEY_UNKNOWN] = {false}, occurs = cover(n->text, NULL, has);
        if (!occurs) {
            say_absent_action(s, n->text, listed, list->count <= 1);
        } else if (cover(n->text, s->resources, has)) {
            any_fits = true;
        } else if (unfit == NULL || (!is_admin(unfit) && is_admin(n->text))) {
            unfit = n->text;
        }
        for (size_t k = 0; occurs && listed && k < KEY_UNKNOWN; k++) {
            s->occurs = true;
            s->has[k] |= has[k];
            s->lacking[k] = has[k] ? s->lacking[k] : n->text;
        }
    }
    if (list != NULL && !listed) {
        s->occurs = cover("*", NULL, s->has);
    } else if (unfit != NULL && (s->deny || !any_fits || is_admin(unfit))) {
        say_unfit(s, unfit);
    }
}

/* How a statement uses a key. */
struct use {
    bool optional;      /* the author does not expect it with every action */
    bool holds_without; /* the test holds if the key has no value */
};

/* A token's claims are named after its issuer's address, and a session keeps
 * two. AWS gives its global keys to more actions than Godwit does. */
static void check_key(struct statement *s, const char *key, struct use use)
{
    const char *after = key + strcspn(key, ":./");
    bool claim = *after != ':' || isdigit((uint8_t)after[1]);
    enum action_key k = !claim ? action_key_find(key)
                        : text_ends(key, ":sub") || text_ends(key, ":aud")
                            ? KEY_PROVIDER
                            : KEY_SESSION_NAME;
    struct remark m = {.what = "key", .name = key, .flaw = "never occurs here"};
    const bool misspelt = (k == KEY_UNKNOWN || k == KEY_OTHER_HEADER) &&
                          is_misspelt_key(key, &m.meant);

    if (misspelt || k == KEY_UNKNOWN) {
        m.kind = grave_if(misspelt && (s->deny || use.holds_without),
                          LINT_GRAVE_NAME);
        say(s, m);
    } else if (s->occurs && (!s->has[k] || !use.optional) &&
               s->lacking[k] != NULL) {
        m.kind = grave_if(s->deny && !s->has[k] && !use.holds_without &&
                              !is_of_service(key, STRINGS("aws:")),
                          LINT_GRAVE_CLAUSE);
        m.flaw = "never occurs with ";
        m.action = s->lacking[k];
        say(s, m);
    }
}

/* Says if the resource @arn names nothing that was meant. After a wildcard or a
 * variable, the key may have begun. */
static void check_resource(const struct statement *s, const char *arn,
                           bool protects)
{
    static const char s3[] = "arn:aws:s3:::";
    size_t end = strlen(arn);
    const char *at = text_starts(arn, s3) ? arn + strlen(s3) : nullptr;
    const size_t len = at != nullptr ? strcspn(at, "/*?$") : 0;
    struct remark m = {.kind = grave_if(protects, LINT_GRAVE_NAME),
                       .what = "resource",
                       .name = arn};
    char *meant = nullptr, *bucket = nullptr;

    while (end > 0 && isspace((uint8_t)arn[end - 1])) {
        end--;
    }
    if (text_starts(arn, "arn:") && !iam_check_is_arn(arn)) {
        m.flaw = "is a malformed ARN";
    } else if (at == nullptr) {
        return;
    } else if (at[0] == '/' ||
               strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789.-") < len) {
        m.flaw = "has a name that no bucket can have";
    } else if (arn[end] != '\0') {
        m.flaw = "matches only keys that end in white space";
        m.meant = meant = mem_strndup(arn, end);
    } else if (text_ends(arn, "/ *")) {
        m.flaw = "matches only names that begin with a space";
        m.meant = meant = mem_printf("%.*s*", (int)(end - strlen(" *")), arn);
    } else if (protects && at[len] == '/' &&
               strncmp(at, at + len + 1, len + 1) == 0) {
        m.flaw = "has the bucket's name twice";
        m.meant = meant = mem_printf("%s%s", s3, at + len + 1);
        m.repeated = bucket = mem_strndup(at, len);
    }
    if (m.flaw != nullptr) {
        say(s, m);
    }
    free(meant);
    free(bucket);
}

/* A variable without a value matches nothing, so a @negated test holds. */
static void check_variables(struct statement *s, const char *text, bool negated)
{
    for (const char *at = text; (at = strstr(at, "${")) != NULL;) {
        /* As in a request, a blank before the key is a part of it. */
        const size_t blanks = strspn(at + 2, " ");
        char *key =
            mem_strndup(at + 2, blanks + strcspn(at + 2 + blanks, " ,}"));
        if (strchr(key, ':') != NULL && !s->variables) {
            say(s, (struct remark){
                       .kind = grave_if(s->deny != negated, LINT_GRAVE_CLAUSE),
                       .what = "variable",
                       .name = key,
                       .flaw = "is plain text without the Version 2012-10-17"});
        } else if (strchr(key, ':') != NULL) {
            /* It may also have a default. */
            const bool has_default = at[2 + strcspn(at + 2, ",}")] == ',';
            check_key(s, key, (struct use){true, negated || has_default});
        }
        at += 2 + strlen(key);
        free(key);
    }
}

static void check_resources(struct statement *s, const struct json_node *list,
                            bool listed)
{
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        check_resource(s, n->text, s->deny == listed);
        check_variables(s, n->text, !listed);
    }
}

static void check_test(struct statement *s, const char *op,
                       const struct json_node *test)
{
    const bool negated = strstr(op, "Not") != nullptr;
    const bool optional = text_ends(op, "IfExists") ||
                          text_starts(op, "ForAll") || text_ieq(op, "Null");

    check_key(s, test->name, (struct use){optional, optional || negated});
    for (const struct json_node *n = json_tree_first(test); n != nullptr;
         n = json_tree_next(test, n)) {
        check_variables(s, n->text, negated);
    }
}

static void check_statement(struct statement *s, const struct json_node *n)
{
    const struct json_node *all = json_tree_member(n, "Condition");

    s->deny = iam_statement_denies(n);
    s->resources = json_tree_member(n, "Resource");
    check_actions(s, json_tree_member(n, "Action"), true);
    check_actions(s, json_tree_member(n, "NotAction"), false);
    check_resources(s, s->resources, true);
    check_resources(s, json_tree_member(n, "NotResource"), false);
    for (const struct json_node *op = all != NULL ? all->first : NULL;
         op != NULL && op->name != NULL; op = op->next) {
        for (const struct json_node *k = op->first;
             k != NULL && k->name != NULL; k = k->next) {
            check_test(s, op->name, k);
        }
        if (op->first == NULL) {
            say(s,
                (struct remark){.what = "operator",
                                .name = op->name,
                                .flaw = "has no key, so it restricts nothing"});
        }
    }
}

void policy_lint(const void *p, size_t len, policy_lint_fn *fn, void *arg)
{
    struct json_tree *tree;
    size_t i = 0;

    if (json_tree_read(p, len, &tree, &(struct err){{0}}) == 0) {
        const char *version = json_text_or(json_tree_root(tree), "Version", "");
        pthread_once(&once, learn_all);
        IAM_EACH_STATEMENT (n, json_tree_root(tree)) {
            check_statement(
                &(struct statement){
                    .fn = fn,
                    .arg = arg,
                    .number = ++i,
                    .variables = strcmp(version, "2012-10-17") == 0},
                n);
        }
        json_tree_free(tree);
    }
}
