#include "cli/frame/misspelt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/warnings.h"
#include "gateway/access/policy_lint.h"
#include "gateway/admin/buckets/policy_notices.h"
#include "store/identity/user_names.h"

/* ---- policies ---- */

static void warn_of_any(void *whose, const struct policy_finding *f)
{
    warnings_print("%s: %s", (char *)whose, f->text);
}

static void warn_of_idle(void *whose, const struct policy_finding *f)
{
    if (f->kind == LINT_IDLE) {
        warn_of_any(whose, f);
    }
}

void misspelt_policy(const char *whose, const void *p, size_t len)
{
    policy_lint(p, len, warn_of_idle, (void *)whose);
}

void misspelt_import(const char *whose, const void *p, size_t len)
{
    policy_lint(p, len, warn_of_any, (void *)whose);
}

/* ---- users ---- */

static void check_name(const struct cli_options *o, const char *name)
{
    struct answer a = {0};
    struct buf lines = {0};
    int rc = cli_ask(o, "GET", "/-/users", STRINGS("name", name), &a, NULL);
    const struct json_node *user = json_first(a.root, "users");

    if (rc == 0 || rc == ERR_NOT_FOUND) {
        policy_name_warning(
            "--users", name,
            rc == 0 ? json_text_or(user, "name", USER_NAMES_ROOT) : NULL,
            json_is_true(user, "imported"), &lines);
    }
    warnings_show_lines(&lines);
    buf_free(&lines);
    answer_free(&a);
}

void misspelt_users(const struct cli_options *o, const char *list)
{
    char *all = mem_strdup(list != NULL && strcmp(list, "*") != 0 ? list : "");
    char *rest = all, *name;

    while ((name = strtok_r(rest, ",", &rest)) != NULL) {
        if (policy_name_is_listed(name)) {
            check_name(o, name);
        }
    }
    free(all);
}
