/* godwit group: users who may the same. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "cli/admin/ready_policy.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"

#define PATH "/-/groups"

struct options {
    struct cli_options common;
    char *policy;
    bool clear;
};

static const struct config_row table[] = {
    CLI_TEXT("policy", policy, "FILE",
             "add, policy: an IAM policy in JSON, or " READY_POLICY_NAMES
             ". The group's policy applies in addition to each member's own "
             "policies."),
    CLI_FLAG("clear", clear, "policy: remove the policy."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static void show_change(const struct options *o, struct answer *a)
{
    answer_warn(a);
    answer_show(&o->common, a, NULL);
}

/* Make a group, or give one that is there another policy, or none. */
static int put(const struct options *o, const char *name, bool update,
               struct err *err)
{
    struct buf policy = {0};
    struct answer a = {0};
    int rc = o->policy != NULL
                 ? ready_policy_read(&o->common, o->policy, &policy, err)
                 : 0;

    if (rc == 0) {
        rc = cli_post(&o->common, PATH,
                      STRINGS("name", name, "update", update ? "" : NULL),
                      &policy, &a, err);
    }
    if (rc == 0) {
        show_change(o, &a);
    }
    answer_free(&a);
    buf_free(&policy);
    return rc;
}

/* @user NULL: the group as a whole. */
static int ask(const struct options *o, const char *method, const char *name,
               const char *user, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, method, user != NULL ? PATH "/members" : PATH,
                     STRINGS("name", name, "user", user), &a, err);

    if (rc == 0) {
        show_change(o, &a);
    }
    answer_free(&a);
    return rc;
}

static void print_groups(const struct json_node *json)
{
    static const struct column columns[] = {{"GROUP", -24, "{name}"},
                                            {"POLICY", -8, NULL},
                                            COLUMN_GAP,
                                            {"MEMBERS", 0, ""},
                                            COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (g, json, "groups") {
        table_cells(columns, g,
                    STRINGS(answer_is(g, "state?", "disabled") ? "disabled"
                            : answer_is(g, "policy", "")       ? "-"
                                                               : "own"));
        answer_print_list(g, "members", " ");
    }
}

/* An imported group goes by its bare name too, and /NAME by root/NAME. */
static const struct json_node *find_group(const struct answer *a,
                                          const char *name)
{
    const struct json_node *found =
        answer_find(a->root, "groups", "name", name);

    if (found == NULL && text_starts(name, "root/")) {
        return answer_find(a->root, "groups", "name", strchr(name, '/'));
    }
    ANSWER_EACH (g, a->root, "groups") {
        if (found == NULL && answer_bool(g, "imported?") &&
            strcmp(answer_text(g, "name") + 1, name) == 0) {
            found = g;
        }
    }
    return found;
}

static int show(const struct options *o, const char *name, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, "GET", PATH, STRINGS("name", name), &a, err);
    const struct json_node *g = rc == 0 ? find_group(&a, name) : NULL;

    if (g != NULL && o->common.json) {
        answer_print_raw(g);
    } else if (g != NULL) {
        const char *policy = answer_text(g, "policy");
        answer_print_list(g, "members", "\n");
        printf("%s%s", policy, policy[0] != '\0' ? "\n" : "");
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no such group", name);
    }
    answer_free(&a);
    return rc;
}

/* A member has no policy of its own, so --policy can only repeat the group's.
 */
static int check_same_policy(const struct options *o, const char *name,
                             struct err *err)
{
    struct buf policy = {0};
    struct answer a = {0};
    int rc = ready_policy_read(&o->common, o->policy, &policy, err);

    buf_char(&policy, '\0');
    if (rc == 0) {
        rc = cli_ask(&o->common, "GET", PATH, NULL, &a, err);
    }
    if (rc == 0) {
        const struct json_node *g = find_group(&a, name);
        if (g != NULL && !answer_is(g, "policy", (const char *)policy.data)) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "the group does not have this policy: give either "
                         "USER or --policy");
        }
    }
    answer_free(&a);
    buf_free(&policy);
    return rc;
}

static int add_member(const struct options *o, const char *name,
                      const char *user, struct err *err)
{
    int rc = o->policy != NULL ? check_same_policy(o, name, err) : 0;

    return rc == 0 ? ask(o, "POST", name, user, err) : rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    const char *name = argv[2], *user = rest == 3 ? argv[3] : NULL;
    int rc;

    if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        rc = cli_show(&o->common, "GET", PATH, NULL, print_groups, err);
    } else if (strcmp(argv[1], "show") == 0 && rest == 2) {
        rc = show(o, name, err);
    } else if (strcmp(argv[1], "add") == 0 && rest == 2) {
        rc = put(o, name, false, err);
    } else if (strcmp(argv[1], "policy") == 0 && rest == 2) {
        rc =
            o->policy != NULL && o->clear
                ? err_set(err, ERR_BAD_INPUT, "give either --policy or --clear")
            : o->policy != NULL || o->clear ? put(o, name, true, err)
                                            : show(o, name, err);
    } else if (strcmp(argv[1], "add") == 0 && rest == 3) {
        rc = add_member(o, name, user, err);
    } else if (strcmp(argv[1], "rm") == 0 && rest >= 2) {
        rc = ask(o, "DELETE", name, user, err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected ls, show GROUP, policy GROUP, add GROUP [USER] "
                     "or rm GROUP [USER]");
    }
    return rc;
}

static const struct cli_verb verbs[] = {
    {"ls", "List the groups."},
    {"show GROUP", "Show a group's members and policy."},
    {"add GROUP [USER]",
     "Create a group, or add a member to it. A user can be in up to 10 "
     "groups."},
    {"policy GROUP", "Replace or remove a group's policy."},
    {"rm GROUP [USER]", "Delete a group or a membership."},
    {NULL, NULL},
};

const struct cli_command cli_group = {
    "group",
    NULL,
    "manage groups of users that share a policy",
    "A group's policy applies to its members in addition to their own "
    "policies. A group called /NAME holds users of root's account, "
    "ACCOUNT/NAME those of a tenant, and any other holds accounts. Changes "
    "take effect at once on every server.",
    table,
    CLI_ACT(act, struct options, 1, 3),
    .verbs = verbs,
};
