#include "cli/frame/misspelt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "gateway/http/s3_ops.h"
#include "policy/pattern.h"
#include "policy/s3_actions.h"
#include "store/identity/access.h"

static void warn_about(const char *what, const char *name, const char *problem)
{
    struct buf quoted = {0};

    json_write_quoted(&quoted, name); /* escapes control bytes */
    fprintf(stderr, "warning: %s %.*s %s\n", what, (int)quoted.len,
            (char *)quoted.data, problem);
    buf_free(&quoted);
}

/* ---- actions ---- */

static bool matches(const struct pattern *p, const char *name)
{
    return pattern_match(p, name, strlen(name), NULL, NULL, NULL);
}

static bool matches_s3(const struct pattern *p)
{
    size_t i = 0;

    while (s3_action_name(i) != NULL && !matches(p, s3_action_name(i))) {
        i++;
    }
    return s3_action_name(i) != NULL;
}

static bool matches_sts(const struct pattern *p)
{
#define X(op, body, handler) #op,
    static const char *const names[] = {STS_OPS(X) "TagSession"};
#undef X
    bool found = false;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        found = found || matches(p, names[i]);
    }
    return found;
}

static bool matches_godwit(const struct pattern *p)
{
    bool found = false;

    for (enum s3_op op = S3_OP_NONE + 1; op < S3_OPS_COUNT && !found; op++) {
        const char *name = s3_operation(op)->name;
        found = (text_starts(name, "Admin") || op == S3_OP_Status ||
                 op == S3_OP_Metrics || op == S3_OP_Health) &&
                matches(p, name);
    }
    return found;
}

static void check_action(const char *action)
{
    static const struct {
        const char *prefix;
        bool (*matches)(const struct pattern *p);
    } services[] = {{"s3:", matches_s3},
                    {"sts:", matches_sts},
                    {"godwit:", matches_godwit}};

    for (size_t i = 0; i < sizeof services / sizeof services[0]; i++) {
        size_t len = strlen(services[i].prefix);
        struct pattern p;
        if (strncasecmp(action, services[i].prefix, len) != 0 ||
            pattern_make(&p, action + len, PATTERN_WILD | PATTERN_FOLD, NULL) !=
                0) {
            continue;
        }
        if (!services[i].matches(&p)) {
            warn_about("the policy's action", action,
                       "matches no action that Godwit knows");
        }
        pattern_free(&p);
    }
}

static void check_actions(const struct json_node *list)
{
    for (const struct json_node *n = json_tree_first(list); n != NULL;
         n = json_tree_next(list, n)) {
        check_action(n->text);
    }
}

void misspelt_actions(const void *p, size_t len)
{
    const struct json_node *list;
    struct json_tree *tree = NULL;
    struct err unused = {{0}};

    if (json_tree_read(p, len, &tree, &unused) != 0) {
        return;
    }
    list = json_tree_member(json_tree_root(tree), "Statement");
    for (const struct json_node *s = json_tree_first(list); s != NULL;
         s = json_tree_next(list, s)) {
        check_actions(json_tree_member(s, "Action"));
        check_actions(json_tree_member(s, "NotAction"));
    }
    json_tree_free(tree);
}

/* ---- users ---- */

/* The list @users of the admin API leaves out root and devices. */
static bool is_known(const struct json_node *users, const char *name)
{
    return answer_find(users, "users", "name", name) != NULL ||
           strcmp(name, "root") == 0 || text_starts(name, ACCESS_DEVICE_PREFIX);
}

void misspelt_users(const struct cli_options *o, const char *list)
{
    struct answer a = {0};
    struct err unused = {{0}};

    if (list != NULL && list[0] != '\0' && strcmp(list, "*") != 0 &&
        cli_ask(o, "GET", "/-/users", NULL, &a, &unused) == 0) {
        char *names = mem_strdup(list), *rest = names, *name;
        while ((name = strtok_r(rest, ",", &rest)) != NULL) {
            if (!is_known(a.root, name)) {
                warn_about("--users:", name,
                           "is no account, user or role; whoever gets that "
                           "name will have the right");
            }
        }
        free(names);
    }
    answer_free(&a);
}
