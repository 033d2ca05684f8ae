/* godwit access: who may do what, and by which rule. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"

static void print_padded(const char *json, const char *member, size_t width)
{
    char *text = json_text(json, member);
    size_t len = strlen(text);

    cli_print_name(text);
    printf("%*s", len < width ? (int)(width - len) : 1, "");
    free(text);
}

static void print_rule(const char *json)
{
    char *rule = json_text(json, "rule"),
         *statement = json_text(json, "statement");

    cli_print_name(rule);
    printf("%s", statement[0] != '\0' ? ": " : "");
    cli_print_name(statement);
    free(rule);
    free(statement);
}

static void print_right(const char *principal, const char *deed)
{
    size_t len;
    const char *right = json_find(principal, deed, &len);

    if (right != NULL) {
        print_padded(principal, "name", 25);
        print_padded(principal, "kind", 11);
        printf("%-7s %-5s ", deed,
               json_true(right, "some_keys") ? "some" : "all");
        print_rule(right);
        puts(json_true(right, "conditional") ? "; on conditions" : "");
    }
}

static void print_who(const char *json)
{
    printf("%-24s %-10s %-7s %-5s %s\n", "WHO", "KIND", "MAY", "KEYS", "RULE");
    for (const char *p = json_item(json, "principals", 0); p != NULL;
         p = json_next(p)) {
        print_right(p, "read");
        print_right(p, "write");
        print_right(p, "delete");
    }
    if (json_true(json, "object_acls")) {
        puts(
            "\nACLs are enabled, so a single object can have other readers. "
            "Name its key to see them.");
    }
}

static void print_can(const char *json)
{
    printf("%s (", json_true(json, "allowed") ? "yes" : "no");
    print_rule(json);
    puts(")");
    if (json_true(json, "conditional")) {
        puts(
            "A policy has conditions, so a request with another address, "
            "protocol or headers can get the other answer.");
    }
}

static int ask(const struct cli_admin_options *o, const char *path,
               const char *const *pairs, void (*print)(const char *json),
               struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", path, pairs, &json, err);

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        print((const char *)json.data);
    }
    buf_free(&json);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    if (rest == 2 && strcmp(argv[1], "who") == 0) {
        const char *const pairs[] = {"resource", argv[2], NULL};
        return ask(options, "/-/access/who", pairs, print_who, err);
    }
    if (rest == 4 && strcmp(argv[1], "can") == 0) {
        const char *const pairs[] = {"user",     argv[2], "action", argv[3],
                                     "resource", argv[4], NULL};
        return ask(options, "/-/access/can", pairs, print_can, err);
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "expected who s3://BUCKET[/KEY], or can USER ACTION RESOURCE");
}

static int run(int argc, char **argv)
{
    struct cli_admin_options o;

    return cli_do(&cli_access, &o, argc, argv, 1, 4, act);
}

const struct cli_command cli_access = {
    "access",
    "who s3://BUCKET[/KEY] | can USER ACTION RESOURCE",
    "show who may do what, and by which rule",
    "who lists everybody who may read, write or delete an object, or the "
    "objects of a bucket or of a prefix that ends with a slash.\n\n"
    "can answers yes or no, with the rule that decides. USER is a user, a role "
    "such as /role:backup, device/NAME, an access key, root or anonymous. "
    "ACTION is an action such as s3:GetObject. RESOURCE is s3://BUCKET[/KEY], "
    "an ARN, or * for an action of the admin API such as godwit:Status. The "
    "exit status is 0 for both answers.",
    cli_admin_table,
    run,
};
