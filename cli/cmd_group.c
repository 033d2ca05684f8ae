/* godwit group: users who may the same. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"
#include "cli/ready_policy.h"

#define PATH "/-/groups"

struct options {
    struct cli_options common;
    char *data, *policy;
    bool json, clear;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "policy", STRING, policy, NULL, 0, 0, "FILE",
            "add, policy: an IAM policy in JSON, or " READY_POLICY_NAMES
            ". The group's policy applies in addition to each member's own "
            "policies."),
    CLI_ROW(struct options, "clear", BOOL, clear, NULL, 0, 0, NULL,
            "policy: remove the policy."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* Make a group, or give one that is there another policy, or none. */
static int put(const struct options *o, const char *name, bool update,
               struct err *err)
{
    const char *const pairs[] = {"name", name, update ? "update" : NULL, "",
                                 NULL};
    struct buf policy = {0}, json = {0};
    int rc = o->policy != NULL ? ready_policy_read(o->policy, &policy, err) : 0;

    if (rc == 0) {
        rc = cli_tell(&o->common, o->data, PATH, pairs, policy.data, policy.len,
                      &json, err);
    }
    buf_free(&policy);
    buf_free(&json);
    return rc;
}

/* @user NULL: the group as a whole. */
static int ask(const struct options *o, const char *method, const char *name,
               const char *user, struct err *err)
{
    const char *const pairs[] = {"name", name, user != NULL ? "user" : NULL,
                                 user, NULL};

    return cli_order(&o->common, o->data, method,
                     user != NULL ? PATH "/members" : PATH, pairs, err);
}

static void print_members(const char *group, const char *between)
{
    for (size_t i = 0; i < json_count(group, "members"); i++) {
        char path[32];
        char *user;
        snprintf(path, sizeof path, "members.%zu", i);
        user = json_text(group, path);
        printf("%s%s", i > 0 ? between : "", user);
        free(user);
    }
    putchar('\n');
}

static int list(const struct options *o, const char *only, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", PATH, NULL, &json, err);
    size_t count = rc == 0 ? json_count((char *)json.data, "groups") : 0;
    bool found = only == NULL;

    if (rc == 0 && o->json && only == NULL) {
        fputs((char *)json.data, stdout);
        count = 0;
    } else if (rc == 0 && only == NULL) {
        printf("%-24s %-6s  %s\n", "GROUP", "POLICY", "MEMBERS");
    }
    for (size_t i = 0; i < count; i++) {
        const char *g = json_item((char *)json.data, "groups", i);
        char *name = json_text(g, "name"), *policy = json_text(g, "policy");
        if (only == NULL) {
            printf("%-24s %-6s  ", name, policy[0] != '\0' ? "own" : "-");
            print_members(g, " ");
        } else if (strcmp(only, name) == 0) {
            found = true;
            print_members(g, "\n");
            printf("%s%s", policy, policy[0] != '\0' ? "\n" : "");
        }
        free(name);
        free(policy);
    }
    if (rc == 0 && !found) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no such group", only);
    }
    buf_free(&json);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    const char *name = argv[2], *user = rest == 3 ? argv[3] : NULL;
    int rc;

    if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        rc = list(o, NULL, err);
    } else if (strcmp(argv[1], "show") == 0 && rest == 2) {
        rc = list(o, name, err);
    } else if (strcmp(argv[1], "add") == 0 && rest == 2) {
        rc = put(o, name, false, err);
    } else if (strcmp(argv[1], "policy") == 0 && rest == 2) {
        rc =
            o->policy != NULL && o->clear
                ? err_set(err, ERR_BAD_INPUT, "give either --policy or --clear")
            : o->policy != NULL || o->clear ? put(o, name, true, err)
                                            : list(o, name, err);
    } else if (strcmp(argv[1], "add") == 0 && rest == 3) {
        rc = ask(o, "POST", name, user, err);
    } else if (strcmp(argv[1], "remove") == 0 && rest >= 2) {
        rc = ask(o, "DELETE", name, user, err);
    } else {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "expected ls, show GROUP, policy GROUP, add GROUP [USER] or remove "
            "GROUP [USER]");
    }
    return rc;
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_group, &o, argc, argv, 1, 3, act);
}

const struct cli_command cli_group = {
    "group",
    "ls | show|policy GROUP | add|remove GROUP [USER]",
    "manage groups of users that share a policy",
    "A group's policy applies to its members in addition to their own "
    "policies. The members are accounts; users within an account need the "
    "groups of the IAM API. add GROUP creates a group, and add GROUP USER adds "
    "a member; a user can be in up to 10 groups. remove deletes a group or a "
    "membership. policy replaces the policy with --policy FILE, or removes it "
    "with --clear. Changes take effect at once on every server.",
    table,
    run,
};
