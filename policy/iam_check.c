#include "policy/iam_check.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/iam_statement.h"

/* @statements: an array of objects, or one object. */
static int check_sids(const struct json_node *statements, struct err *err)
{
    const char **sids = mem_calloc(statements->count + 1, sizeof *sids);
    size_t count = 0;
    int rc = 0;

    for (const struct json_node *s = statements->first; s != NULL;
         s = s->next) {
        const struct json_node *sid = json_tree_member(s, "Sid");
        if (sid != NULL && sid->text[0] != '\0') {
            sids[count++] = sid->text;
        }
    }
    qsort(sids, count, sizeof *sids, text_order);
    for (size_t i = 1; i < count && rc == 0; i++) {
        if (strcmp(sids[i - 1], sids[i]) == 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "Statement IDs (SID) in a single policy must be "
                         "unique: %.80s",
                         sids[i]);
        }
    }
    free(sids);
    return rc;
}

/* Does the statement allow who has a token of @issuer? */
static bool lets_in(const struct json_node *s, const char *issuer)
{
    const struct json_node *effect = json_tree_member(s, "Effect");
    const struct json_node *who =
        json_tree_member(json_tree_member(s, "Principal"), "Federated");
    bool found = false;

    /* A provider is named by its ARN, which ends with @issuer, or just that. */
    for (const struct json_node *n = json_tree_first(who); n != NULL && !found;
         n = json_tree_next(who, n)) {
        found = text_ends(n->text, issuer);
    }
    return found && effect != NULL && strcmp(effect->text, "Allow") == 0;
}

/* GitHub's subjects begin with repo:OWNER/ or repo:OWNER@ID/. Anybody can
 * choose an owner's name that a wildcard before its end matches. */
static bool leaves_owner_open(const char *value)
{
    const size_t fixed = strcspn(value, "*?");

    return value[fixed] != '\0' && fixed < strcspn(value, "/@") + 1 &&
           (text_starts(value, "repo:") || strncmp(value, "repo:", fixed) == 0);
}

/* Returns true if anybody can get a subject that matches one of the @values. */
static bool admits_anything(const struct json_node *values)
{
    for (const struct json_node *n = json_tree_first(values); n != NULL;
         n = json_tree_next(values, n)) {
        if (leaves_owner_open(n->text)) {
            return true;
        }
    }
    return false;
}

/* Does a condition say what the key must be? */
static bool holds_to(const struct json_node *s, const char *key)
{
    const struct json_node *op = json_tree_member(s, "Condition");

    for (op = op != NULL ? op->first : NULL; op != NULL; op = op->next) {
        bool says = strstr(op->name, "String") != NULL &&
                    strstr(op->name, "Not") == NULL &&
                    strstr(op->name, "IfExists") == NULL &&
                    strstr(op->name, "ForAllValues") == NULL;
        for (const struct json_node *k = op->first; k != NULL && says;
             k = k->next) {
            if (strcasecmp(k->name, key) == 0 && !admits_anything(k)) {
                return true;
            }
        }
    }
    return false;
}

/* These issuers give everybody in the world a token: who trusts one says whom
 * he means. */
static int check_issuers(const struct json_node *s, struct err *err)
{
    static const char *const issuers[] = {"token.actions.githubusercontent.com",
                                          "accounts.google.com"};
    char key[64];

    for (size_t i = 0; i < sizeof issuers / sizeof issuers[0]; i++) {
        snprintf(key, sizeof key, "%s:sub", issuers[i]);
        if (lets_in(s, issuers[i]) && !holds_to(s, key)) {
            return err_set(err, ERR_BAD_INPUT,
                           "a trust policy for %s requires a condition on %s, "
                           "and each value must name an account or an owner "
                           "in full, as repo:OWNER/* does",
                           issuers[i], key);
        }
    }
    return 0;
}

/* The last part may be a star that stands for all the remaining ones. */
bool iam_check_is_arn(const char *arn)
{
    const char *s = arn + strlen("arn:"), *part[4];

    for (size_t i = 0; i < 4; i++, s++) {
        part[i] = s;
        while (islower((uint8_t)*s) ||
               (*s != '\0' && strchr("0123456789-*?$", *s))) {
            s += text_starts(s, "${") && strchr(s, '}') ? strcspn(s, "}") + 1
                                                        : 1;
        }
        if (*s != ':' || (i < 2 && s == part[i])) {
            return *part[i] == '*' || (i < 2 && *s == '\0' && s[-1] == '*');
        }
    }
    return *s != '\0' && *s != ':' && /* and a bucket has no region */
           !(text_starts(part[1], "s3:") && strchr("*:", *part[2]) == NULL &&
             *part[3] == ':');
}

static int check_arns(const struct json_node *list, struct err *err)
{
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        if (strcmp(n->text, "*") != 0 && !iam_check_is_arn(n->text)) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s: \"%.80s\" is a malformed ARN; write five "
                           "colons, as in arn:aws:s3:::BUCKET/KEY",
                           list->name, n->text);
        }
    }
    return 0;
}

static int check_statements(const struct json_node *list, struct err *err)
{
    int rc = 0;

    for (const struct json_node *s = json_tree_first(list);
         s != NULL && rc == 0; s = json_tree_next(list, s)) {
        rc = check_arns(json_tree_member(s, "Resource"), err);
        rc = rc == 0 ? check_arns(json_tree_member(s, "NotResource"), err) : rc;
        rc = rc == 0 ? check_issuers(s, err) : rc;
    }
    return rc;
}

static int check(enum iam_kind kind, bool sids, const void *p, size_t len,
                 struct err *err)
{
    struct iam_policy *policy;
    struct json_tree *tree;
    int rc = iam_read(kind, NULL, p, len, &policy, err);

    if (rc != 0) {
        return rc;
    }
    iam_free(policy);
    rc = json_tree_read(p, len, &tree, err);
    if (rc == 0) {
        const struct json_node *list = iam_statement_list(json_tree_root(tree));
        rc = sids ? check_sids(list, err) : 0;
        rc = rc == 0 ? check_statements(list, err) : rc;
        json_tree_free(tree);
    }
    return rc;
}

int iam_check(enum iam_kind kind, const void *p, size_t len, struct err *err)
{
    return check(kind, true, p, len, err);
}

int iam_check_arns(const void *p, size_t len, struct err *err)
{
    return check(IAM_IDENTITY, false, p, len, err);
}
