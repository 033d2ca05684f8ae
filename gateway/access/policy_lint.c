#include "gateway/access/policy_lint.h"

#include <ctype.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/s3_actions.h"
#include "gateway/http/dialect.h"
#include "gateway/http/minio_api.h"
#include "gateway/http/request.h"
#include "policy/action_keys.h"
#include "policy/iam_check.h"
#include "policy/iam_scope.h"
#include "policy/iam_statement.h"
#include "policy/pattern.h"
#include "store/identity/minio_policy.h"
#include "store/identity/principals.h"

#define ACTIONS_MAX 512 /* there are about 400 rows */

/* Every action that requests are judged by, in lower case, with its keys. */
static struct {
    char *name;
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
    name = known[known_count].name = mem_printf("%s%s", service, name);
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

static void say(const struct statement *s, enum policy_lint kind,
                const char *what, const char *name, const char *finding,
                const char *action)
{
    struct buf b = {0};

    buf_printf(&b, "statement %zu: the %s ", s->number, what);
    json_write_quoted(&b, name);
    buf_printf(&b, " %s%s%c", finding, action, '\0');
    s->fn(s->arg, kind == LINT_IDLE && s->deny ? LINT_IDLE_DENY : kind,
          (const char *)b.data);
    buf_free(&b);
}

static bool is_admin(const char *action)
{
    return strncasecmp(action, "godwit:", strlen("godwit:")) == 0;
}

/* Beside other actions, it does no harm to allow or exempt one of a service
 * that Godwit lacks, such as kms:Decrypt. */
static void check_actions(struct statement *s, const struct json_node *list,
                          bool listed)
{
    /* In an Allow it is only of note if none fits, or if it is an admin action,
     * which no bucket or object can stand for. */
    const char *unfit = NULL;
    bool any_fits = false;

    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        char *service =
            mem_printf("%.*s:*", (int)strcspn(n->text, ":"), n->text);
        bool has[KEY_UNKNOWN] = {false}, occurs = cover(n->text, NULL, has);
        if (!occurs && ((listed && (s->deny || list->count <= 1)) ||
                        cover(service, NULL, has))) {
            say(s, LINT_IDLE, "action", n->text, "never occurs here", "");
        }
        if (occurs && cover(n->text, s->resources, has)) {
            any_fits = true;
        } else if (occurs &&
                   (unfit == NULL || (!is_admin(unfit) && is_admin(n->text)))) {
            unfit = n->text;
        }
        for (size_t k = 0; occurs && listed && k < KEY_UNKNOWN; k++) {
            s->occurs = true;
            s->has[k] |= has[k];
            s->lacking[k] = has[k] ? s->lacking[k] : n->text;
        }
        free(service);
    }
    if (list != NULL && !listed) {
        s->occurs = cover("*", NULL, s->has);
    } else if (unfit != NULL && (s->deny || !any_fits || is_admin(unfit))) {
        say(s, LINT_IDLE, "action", unfit, "applies to none of the resources",
            "");
    }
}

/* Unless @optional, the author expects the key with each listed action. A
 * token's claims are named after its issuer's address, and a session keeps two.
 */
static void check_key(struct statement *s, const char *key, bool optional)
{
    const char *after = key + strcspn(key, ":./");
    bool claim = *after != ':' || isdigit((uint8_t)after[1]);
    enum action_key k = !claim ? action_key_find(key)
                        : text_ends(key, ":sub") || text_ends(key, ":aud")
                            ? KEY_PROVIDER
                            : KEY_SESSION_NAME;

    if (k == KEY_UNKNOWN) {
        say(s, LINT_IDLE, "key", key, "never occurs here", "");
    } else if (s->occurs && (!s->has[k] || !optional) &&
               s->lacking[k] != NULL) {
        say(s, LINT_IDLE, "key", key, "never occurs with ", s->lacking[k]);
    }
}

/* Returns why the resource @arn names nothing that was meant, or NULL. After a
 * wildcard or a variable, the key may have begun. */
static const char *flaw_of_resource(const char *arn)
{
    static const char s3[] = "arn:aws:s3:::";
    const char *bucket;

    if (text_starts(arn, "arn:") && !iam_check_is_arn(arn)) {
        return "is a malformed ARN";
    }
    if (!text_starts(arn, s3)) {
        return NULL;
    }
    bucket = arn + strlen(s3);
    if (bucket[0] == '/' ||
        strspn(bucket, "abcdefghijklmnopqrstuvwxyz0123456789.-") <
            strcspn(bucket, "/*?$")) {
        return "has a name that no bucket can have";
    }
    if (isspace((uint8_t)arn[strlen(arn) - 1])) {
        return "matches only keys that end in white space";
    }
    return NULL;
}

/* Checks the variables in a text or a list, and with @arns the texts too. */
static void check_texts(struct statement *s, const struct json_node *list,
                        bool arns)
{
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        const char *flaw = arns ? flaw_of_resource(n->text) : NULL;
        if (flaw != NULL) {
            say(s, LINT_IDLE, "resource", n->text, flaw, "");
        }
        for (const char *at = n->text; (at = strstr(at, "${")) != NULL;) {
            /* As in a request, a blank before the key is a part of it. */
            const size_t blanks = strspn(at + 2, " ");
            char *key =
                mem_strndup(at + 2, blanks + strcspn(at + 2 + blanks, " ,}"));
            if (strchr(key, ':') != NULL && !s->variables) {
                say(s, LINT_IDLE, "variable", key,
                    "is plain text without the Version 2012-10-17", "");
            } else if (strchr(key, ':') != NULL) {
                check_key(s, key, true);
            }
            at += 2 + strlen(key);
            free(key);
        }
    }
}

/* The statement applies more widely than it seems to, so it is no idle Deny. */
static void say_empty(const struct statement *s, const char *op)
{
    struct statement wide = *s;

    wide.deny = false;
    say(&wide, LINT_IDLE, "operator", op, "has no key, so it restricts nothing",
        "");
}

static void check_statement(struct statement *s, const struct json_node *n)
{
    const struct json_node *all = json_tree_member(n, "Condition");

    s->deny = iam_statement_denies(n);
    s->resources = json_tree_member(n, "Resource");
    check_actions(s, json_tree_member(n, "Action"), true);
    check_actions(s, json_tree_member(n, "NotAction"), false);
    check_texts(s, s->resources, true);
    check_texts(s, json_tree_member(n, "NotResource"), true);
    for (const struct json_node *op = all != NULL ? all->first : NULL;
         op != NULL && op->name != NULL; op = op->next) {
        for (const struct json_node *k = op->first;
             k != NULL && k->name != NULL; k = k->next) {
            check_key(s, k->name,
                      text_ends(op->name, "IfExists") ||
                          text_starts(op->name, "ForAll") ||
                          text_ieq(op->name, "Null"));
            check_texts(s, k, false);
        }
        if (op->first == NULL) {
            say_empty(s, op->name);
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

/* A name of any length must not make the reply's headers too large. */
static void keep_first(void *out, enum policy_lint kind, const char *text)
{
    (void)kind;
    if (((struct buf *)out)->len == 0) {
        text = strlen(text) < ERR_TEXT_SIZE ? text : "a very long name";
        text_uri_encode(out, text, strlen(text), true);
    }
}

static void keep_first_unknown(void *out,
                               const struct principal_unknown *unknown)
{
    keep_first(out, LINT_IDLE, unknown->warning);
}

void policy_lint_reply(struct request *r, const void *p, size_t len)
{
    struct buf text = {0};

    policy_lint(p, len, keep_first, &text);
    /* A tenant must not learn who else exists. */
    if (r->user != NULL && !r->user->confined) {
        struct principals all = {.store = r->store};
        principals_check(&all, p, len, keep_first_unknown, &text);
        principals_free(&all);
    }
    if (text.len > 0) {
        reply_header_text(r, "x-godwit-warning", (const char *)text.data);
    }
    buf_free(&text);
}

int policy_lint_for_minio(const struct request *r,
                          const struct json_node *policy, struct err *err)
{
    struct err found = {{0}};

    if (dialect_is_minio(r)) {
        return minio_policy_refuse_misspelt(policy, err);
    }
    if (minio_policy_refuse_misspelt(policy, &found) != 0) {
        log_line(LOG_WARN, "a new policy has a name that may be misspelt",
                 "err", found.text, "todo",
                 "correct it, because a misspelt Deny denies nothing", NULL);
    }
    return 0;
}
