/* godwit access: who may do what, and by which rule. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"

static void print_rule(const struct json_node *decision)
{
    answer_print(decision, "{rule}");
    answer_print_set(decision, ": {statement}");
}

static const struct column columns[] = {
    {"WHO", -24, "{name}"}, {"KIND", -10, "{kind}"}, {"MAY", -7, NULL},
    {"KEYS", -5, NULL},     {"RULE", 0, ""},         COLUMNS_END};

static void print_right(const struct json_node *principal, const char *deed)
{
    const struct json_node *right = json_at(principal, deed);

    if (right != NULL) {
        table_cells(
            columns, principal,
            STRINGS(deed, answer_bool(right, "some_keys") ? "some" : "all"));
        print_rule(right);
        puts(answer_bool(right, "conditional") ? "; on conditions" : "");
    }
}

static void print_who(const struct json_node *json)
{
    table_head(columns);
    ANSWER_EACH (p, json, "principals") {
        char kind[64];

        snprintf(kind, sizeof kind, "principals of the kind %.32s",
                 answer_text(p, "kind"));
        if (!summary_shows(kind)) {
            continue;
        }
        print_right(p, "read");
        print_right(p, "write");
        print_right(p, "delete");
        print_right(p, "list");
    }
    summary_end();
    if (answer_bool(json, "object_acls")) {
        puts(
            "\nACLs are enabled, so a single object can have other readers. "
            "Name its key to see them.");
    }
}

static void print_can(const struct json_node *json)
{
    printf("%s (", answer_bool(json, "allowed") ? "yes" : "no");
    print_rule(json);
    puts(")");
    if (answer_bool(json, "conditional")) {
        puts(
            "A policy has conditions, so a request with another address, "
            "protocol or headers can get the other answer.");
    }
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    if (rest == 2 && strcmp(argv[1], "who") == 0) {
        return cli_show(options, "GET", "/-/access/who",
                        STRINGS("resource", argv[2]), print_who, err);
    }
    if (rest == 4 && strcmp(argv[1], "can") == 0) {
        return cli_show(
            options, "GET", "/-/access/can",
            STRINGS("user", argv[2], "action", argv[3], "resource", argv[4]),
            print_can, err);
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "expected who s3://BUCKET[/KEY], or can USER ACTION RESOURCE");
}

static const struct cli_verb verbs[] = {
    {"who s3://BUCKET[/KEY]",
     "List everybody who may read, write or delete an object. You can also "
     "name a prefix that ends with a slash, or a bucket, for which it also "
     "shows who may list."},
    {"can USER ACTION RESOURCE",
     "Answer yes or no, with the rule that decides. USER is a user, a role "
     "such as /role:backup, device/NAME, an access key, root or anonymous. "
     "ACTION is an action such as s3:GetObject. RESOURCE is s3://BUCKET[/KEY], "
     "an ARN, or * for an action of the admin API such as godwit:Status. The "
     "exit status is 0 for both answers."},
    {NULL, NULL},
};

const struct cli_command cli_access = {
    "access",
    NULL,
    "show who may do what, and by which rule",
    "Find out what the policies allow.",
    cli_admin_table,
    CLI_ACT(act, struct cli_options, 1, 4),
    .verbs = verbs,
};
