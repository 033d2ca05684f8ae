#include "cli/frame/misspelt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "gateway/access/policy_lint.h"
#include "policy/store_policy.h"
#include "store/identity/access.h"
#include "store/identity/user_names.h"

static void warn_about(const char *what, const char *name, const char *problem)
{
    struct buf quoted = {0};

    json_write_quoted(&quoted, name); /* escapes control bytes */
    fprintf(stderr, "warning: %s %.*s %s\n", what, (int)quoted.len,
            (char *)quoted.data, problem);
    buf_free(&quoted);
}

/* ---- policies ---- */

static void warn_of_finding(void *whose, enum policy_lint kind,
                            const char *text)
{
    if (kind != LINT_NEW_DENY) {
        fprintf(stderr, "warning: %s: %s\n", (char *)whose, text);
    }
}

void misspelt_policy(const char *whose, const void *p, size_t len)
{
    policy_lint(p, len, warn_of_finding, (void *)whose);
}

/* ---- users ---- */

/* The admin API does not list root, devices, or people (PROVIDER:NAME). */
static bool is_unlisted(const char *name)
{
    return strcmp(name, USER_NAMES_ROOT) == 0 ||
           text_starts(name, ACCESS_DEVICE_PREFIX) ||
           name[strcspn(name, "/:")] == ':';
}

/* A stored list holds full names, so that no later user changes its meaning. */
static void check_name(const struct cli_options *o, const char *what,
                       const char *name)
{
    struct answer a = {0};
    int rc = cli_ask(o, "GET", "/-/users", STRINGS("name", name), &a, NULL);

    if (rc == ERR_NOT_FOUND) {
        warn_about(what, name,
                   "is no account, user or role; whoever gets that name "
                   "will have the right");
    } else if (rc == 0 && answer_find(a.root, "users", "name", name) == NULL) {
        const struct json_node *meant = answer_list(a.root, "users")->first;
        char *advice =
            mem_printf("is no full name, and grants nothing; write %s",
                       json_text_or(meant, "name", USER_NAMES_ROOT));
        if (strchr(name, '/') != NULL || !answer_bool(meant, "imported?")) {
            warn_about(what, name, advice);
        }
        free(advice);
    }
    answer_free(&a);
}

static void check_names(const struct cli_options *o, const char *what,
                        char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!is_unlisted(names[i])) {
            check_name(o, what, names[i]);
        }
    }
}

void misspelt_rules(const struct cli_options *o, const struct store_policy *p)
{
    for (const struct store_rule *r = p->rules; r < p->rules + p->count; r++) {
        if (strchr(r->prefix, '*') != NULL) {
            warn_about("prefix:", r->prefix, "takes its * literally");
        }
        if (o != NULL) {
            check_names(o, "may_open:", r->openers.items, r->openers.count);
        }
    }
}

void misspelt_users(const struct cli_options *o, const char *list)
{
    char *all = mem_strdup(list != NULL && strcmp(list, "*") != 0 ? list : "");
    char **names = mem_alloc((strlen(all) + 1) * sizeof *names), *rest = all;
    size_t count = 0;

    while ((names[count] = strtok_r(rest, ",", &rest)) != NULL) {
        count++;
    }
    check_names(o, "--users:", names, count);
    free(names);
    free(all);
}
