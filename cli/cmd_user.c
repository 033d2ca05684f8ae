/* godwit account, godwit user, godwit key: who may use the store. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "cli/cli.h"
#include "cli/ready_policy.h"
#include "store/identity/iam_record.h"

#define SECRET_FILE_MAX 4096
#define USERS "/-/users"
#define KEYS "/-/keys"

struct options {
    struct cli_options common;
    char *data;
    char *access_key, *secret_key, *secret_key_file, *policy;
    char *account, *attach, *detach, *expires, *old_for;
    const char *kind;
    bool json, clear, own;
};

#define KEY_ROWS                                                              \
    CLI_ROW(struct options, "access-key", STRING, access_key, NULL, 0, 0,     \
            "KEY", "add: use this access key instead of a random one."),      \
        CLI_ROW(struct options, "secret-key", STRING, secret_key, NULL, 0, 0, \
                "KEY",                                                        \
                "add: the secret key for --access-key. Other users of this "  \
                "machine can see it while the command runs."),                \
        CLI_ROW(struct options, "secret-key-file", STRING, secret_key_file,   \
                NULL, 0, 0, "FILE", "add: read the secret key from FILE.")

static const struct config_row user_table[] = {
    KEY_ROWS,
    CLI_ROW(struct options, "policy", STRING, policy, NULL, 0, 0, "FILE",
            "add, policy: an IAM policy in JSON, or " READY_POLICY_NAMES
            ". Without a policy, a user can create buckets and has full access "
            "to them."),
    CLI_ROW(struct options, "account", STRING, account, NULL, 0, 0, "NAME",
            "add: create the user within this account, such as root. The user "
            "may do only what its policies allow."),
    CLI_ROW(struct options, "attach", STRING, attach, NULL, 0, 0, "NAMES",
            "add with --account, policy: attach these managed or ready-made "
            "policies, separated by commas."),
    CLI_ROW(struct options, "detach", STRING, detach, NULL, 0, 0, "NAMES",
            "policy: detach these policies, separated by commas."),
    CLI_ROW(struct options, "clear", BOOL, clear, NULL, 0, 0, NULL,
            "policy: remove the policy that --policy has set."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row account_table[] = {
    KEY_ROWS,
    CLI_ROW(struct options, "policy", STRING, policy, NULL, 0, 0, "FILE",
            "add: an IAM policy in JSON, or " READY_POLICY_NAMES
            ". It restricts the account and its users, and grants nothing. "
            "Without a policy, the account can create buckets and has full "
            "access to them."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row key_table[] = {
    KEY_ROWS,
    CLI_ROW(struct options, "policy", STRING, policy, NULL, 0, 0, "FILE",
            "add: an IAM policy in JSON, or " READY_POLICY_NAMES
            ". The key may do only what both this policy and the user's "
            "policies allow."),
    CLI_ROW(struct options, "expires", STRING, expires, NULL, 0, 0, "TIME",
            "add, rotate: when the new key expires, such as 90d or "
            "2030-06-01T00:00:00Z."),
    CLI_ROW(struct options, "old-for", STRING, old_for, NULL, 0, 0, "TIME",
            "rotate: how long the old key stays valid. Default: 7d."),
    CLI_ROW(struct options, "own", BOOL, own, NULL, 0, 0, NULL,
            "Manage your own access keys instead of those of USER. Use this "
            "option if you signed in through an identity provider and have "
            "temporary credentials."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- making ---- */

static int read_policy(const struct options *o, struct buf *out,
                       struct err *err)
{
    int rc = 0;

    if (o->policy != NULL) {
        rc = ready_policy_read(o->policy, out, err);
    }
    buf_char(out, '\0');
    return rc;
}

/* Nothing when none was said. */
static int read_secret(const struct options *o, struct buf *out,
                       struct err *err)
{
    if (o->secret_key != NULL && o->secret_key_file != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "give either --secret-key or --secret-key-file");
    }
    if (o->secret_key != NULL) {
        buf_str(out, o->secret_key);
    }
    return o->secret_key_file == NULL
               ? 0
               : text_file_value(o->secret_key_file, SECRET_FILE_MAX, out, err);
}

static void put_option(struct buf *body, const char *name, const char *text)
{
    if (text != NULL) {
        put_json_member(body, name, text, false);
    }
}

/* Posts the options, and @value as the member @subject. */
static int tell(const struct options *o, const char *path,
                const char *const *pairs, const char *subject,
                const char *value, struct buf *json, struct err *err)
{
    struct buf policy = {0}, secret = {0}, body = {0};
    int rc = read_policy(o, &policy, err);

    if (rc == 0) {
        rc = read_secret(o, &secret, err);
    }
    if (rc == 0) {
        buf_char(&body, '{');
        put_option(&body, "access_key", o->access_key);
        put_option(&body, "secret_key", (char *)secret.data);
        put_option(&body, strcmp(path, KEYS) == 0 ? "key_policy" : "policy",
                   o->policy != NULL || o->clear ? (char *)policy.data : NULL);
        put_option(&body, "account", o->account);
        put_option(&body, "attach", o->attach);
        put_option(&body, "detach", o->detach);
        put_option(&body, "kind", o->kind);
        put_option(&body, "expires", o->expires);
        put_option(&body, "old_for", o->old_for);
        put_json_member(&body, subject, value, true);
        buf_char(&body, '}');
        rc = cli_tell(&o->common, o->data, path, pairs, body.data, body.len,
                      json, err);
    }
    buf_free(&policy);
    buf_wipe(&secret);
    buf_wipe(&body);
    return rc;
}

/* The server calls root "/", and the users of root's account /NAME. */
static const char *shown_name(const char *name)
{
    return strcmp(name, "/") == 0 ? "root" : name;
}

static void print_text(const char *label, const char *json, const char *member)
{
    char *text = json_text(json, member);

    printf("%-13s %s\n", label, shown_name(text));
    mem_wipe(text, strlen(text));
    free(text);
}

static void print_time(const char *label, const char *json, const char *member)
{
    char time[40];

    if (json_u64(json, member) != 0) {
        printf("%-13s %s UTC\n", label, cli_time(json_u64(json, member), time));
    }
}

/* Creates a user or a key, and prints the key. */
static int add(const struct options *o, const char *path,
               const char *const *pairs, const char *subject, const char *value,
               struct err *err)
{
    struct buf json = {0};
    int rc = tell(o, path, pairs, subject, value, &json, err);
    const char *made = (char *)json.data;

    if (rc == 0 && o->json) {
        fputs(made, stdout);
    } else if (rc == 0) {
        print_text("user", made, "name");
        print_text("canonical id", made, "canonical_id");
        print_text("access key", made, "access_key");
        print_text("secret key", made, "secret_key");
        print_time("expires", made, "expires_ms");
        print_time("old key ends", made, "old_expires_ms");
    }
    buf_wipe(&json);
    return rc;
}

static int set_policy(const struct options *o, const char *name,
                      struct err *err)
{
    static const char *const update[] = {"update", "", NULL};
    struct buf json = {0};
    int rc = tell(o, USERS, update, "name", name, &json, err);

    if (rc == 0 && !json_is((char *)json.data, "warning", "")) {
        char *warning = json_text((char *)json.data, "warning");
        fprintf(stderr, "warning: %s\n", warning);
        free(warning);
    }
    buf_free(&json);
    return rc;
}

/* ---- showing ---- */

/* Asks for the list @list. Unless --json has it printed as it is, *@first is
 * its first item, if there is one. */
static int ask_list(const struct options *o, const char *path,
                    const char *const *pairs, const char *list,
                    struct buf *json, const char **first, struct err *err)
{
    int rc = cli_ask(&o->common, o->data, "GET", path, pairs, json, err);

    *first =
        rc == 0 && !o->json ? json_item((char *)json->data, list, 0) : NULL;
    if (rc == 0 && o->json) {
        fputs((char *)json->data, stdout);
    }
    return rc;
}

enum listing {
    LIST_FIRST, /* the four columns of release 0.1.0 */
    LIST_USERS,
    LIST_ACCOUNTS,
    LIST_KINDS
};

static void print_user(const char *u, const char *name, enum listing what)
{
    char *id = json_text(u, "canonical_id"), *policy = json_text(u, "policy");
    char *account = json_text(u, "account"), *kind = json_text(u, "kind");
    char *state = json_text(u, "state");
    char created[40];

    if (what == LIST_KINDS) {
        printf("%-24s %s\n", name, kind);
    } else {
        printf("%-24s %-19s %-6s  %-*s%s%s\n", name,
               cli_time(json_u64(u, "created_ms"), created),
               policy[0] != '\0' ? "own" : "-", what != LIST_FIRST ? 66 : 0, id,
               what != LIST_FIRST ? account : "",
               strcmp(state, "disabled") == 0 ? "  disabled" : "");
    }
    free(id);
    free(policy);
    free(account);
    free(kind);
    free(state);
}

static int list_users(const struct options *o, enum listing what,
                      struct err *err)
{
    struct buf json = {0};
    const char *u;
    int rc = ask_list(o, USERS, NULL, "users", &json, &u, err);

    if (rc == 0 && !o->json && what == LIST_KINDS) {
        printf("%-24s %s\n", "ACCOUNT", "KIND");
    } else if (rc == 0 && !o->json) {
        printf("%-24s %-19s %-6s  %-*s%s\n", "USER", "CREATED", "POLICY",
               what != LIST_FIRST ? 66 : 0, "CANONICAL ID",
               what != LIST_FIRST ? "ACCOUNT" : "");
    }
    for (; u != NULL; u = json_next(u)) {
        char *name = json_text(u, "name");
        if (what < LIST_ACCOUNTS ? strstr(name, "/" IAM_POLICY) == NULL
                                 : strchr(name, '/') == NULL) {
            print_user(u, name, what);
        }
        free(name);
    }
    buf_free(&json);
    return rc;
}

/* An older server ignores ?name and lists all users. */
static bool is_called(const char *user, const char *asked)
{
    char *name = json_text(user, "name");
    size_t len;
    bool is =
        strcmp(name, asked) == 0 || json_find(user, "account", &len) != NULL;

    free(name);
    return is;
}

static int show_user(const struct options *o, const char *name, struct err *err)
{
    const char *const pairs[] = {"name", name, NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", USERS, pairs, &json, err);
    const char *u = rc == 0 ? json_item((char *)json.data, "users", 0) : NULL;

    while (u != NULL && !is_called(u, name)) {
        u = json_next(u);
    }
    if (u != NULL) {
        char *policy = json_text(u, "policy");
        print_text("user", u, "name");
        print_text("canonical id", u, "canonical_id");
        printf("%s%s", policy, policy[0] != '\0' ? "\n" : "");
        free(policy);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no such user", name);
    }
    buf_free(&json);
    return rc;
}

static const char *time_or_dash(const char *key, const char *member,
                                char out[40])
{
    return json_u64(key, member) != 0 ? cli_time(json_u64(key, member), out)
                                      : "-";
}

#define KEY_COLUMNS "%-24s %-16s %-8s %-6s %-19s  %s\n"

/* Lists the keys of @user, or of all users if it is NULL. Without @details it
 * prints only each key and when it was created. */
static int list_keys(const struct options *o, const char *user, bool details,
                     struct err *err)
{
    const char *const pairs[] = {o->own         ? "own"
                                 : user != NULL ? "user"
                                                : "all",
                                 user != NULL ? user : "", NULL};
    struct buf json = {0};
    const char *k;
    int rc = ask_list(o, KEYS, pairs, "keys", &json, &k, err);

    if (rc == 0 && details && !o->json) {
        printf(KEY_COLUMNS, "ACCESS KEY", "USER", "STATE", "POLICY", "EXPIRES",
               "LAST USED");
    }
    for (; k != NULL; k = json_next(k)) {
        char *access = json_text(k, "access_key"), *of = json_text(k, "user");
        char *state = json_text(k, "state");
        char *policy = json_text(k, "key_policy");
        char one[40], two[40];
        if (details) {
            printf(KEY_COLUMNS, access, shown_name(of), state,
                   policy[0] != '\0' ? "own" : "-",
                   time_or_dash(k, "expires_ms", one),
                   time_or_dash(k, "used_ms", two));
        } else {
            printf("%-24s %s\n", access, time_or_dash(k, "created_ms", one));
        }
        free(access);
        free(of);
        free(state);
        free(policy);
    }
    buf_free(&json);
    return rc;
}

static int take_away(const struct options *o, const char *path,
                     const char *what, const char *value, struct err *err)
{
    const char *const pairs[] = {what, value, o->own ? "own" : NULL, "", NULL};

    return cli_order(&o->common, o->data, "DELETE", path, pairs, err);
}

/* ---- the commands ---- */

static bool is_either(const char *word, const char *one, const char *other)
{
    return strcmp(word, one) == 0 || strcmp(word, other) == 0;
}

static int act_user(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    if (strcmp(argv[1], "policy") == 0 &&
        ((o->attach != NULL && o->attach[0] == '\0') ||
         (o->detach != NULL && o->detach[0] == '\0'))) {
        /* The server would take such a request for --clear. */
        rc = err_set(err, ERR_BAD_INPUT,
                     "--attach and --detach need the name of a policy");
    } else if (strcmp(argv[1], "add") == 0 && rest == 2) {
        rc = add(o, USERS, NULL, "name", argv[2], err);
    } else if (is_either(argv[1], "list", "ls") && rest == 1) {
        rc = list_users(o, strcmp(argv[1], "ls") == 0 ? LIST_USERS : LIST_FIRST,
                        err);
    } else if (strcmp(argv[1], "show") == 0 && rest == 2) {
        rc = show_user(o, argv[2], err);
    } else if (strcmp(argv[1], "policy") == 0 && rest == 2) {
        rc =
            o->policy != NULL && o->clear
                ? err_set(err, ERR_BAD_INPUT, "give either --policy or --clear")
            : o->policy != NULL || o->clear || o->attach != NULL ||
                    o->detach != NULL
                ? set_policy(o, argv[2], err)
                : show_user(o, argv[2], err);
    } else if (is_either(argv[1], "remove", "rm") && rest == 2) {
        rc = take_away(o, USERS, "name", argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected list, or add, show, policy or remove NAME");
    }
    return rc;
}

/* No table has a row for every option, so each command starts with zeroes. */
static int run_user(int argc, char **argv)
{
    struct options o = {.policy = NULL};

    return cli_do(&cli_user, &o, argc, argv, 1, 2, act_user);
}

static int act_account(void *options, int rest, char **argv, struct err *err)
{
    static const char *const unique[] = {"unique", "", NULL};
    struct options *o = options;

    if (strcmp(argv[1], "add") == 0 && rest == 2) {
        o->kind = "tenant";
        return add(o, USERS, unique, "name", argv[2], err);
    }
    if (strcmp(argv[1], "kind") == 0 && rest == 1) {
        return list_users(o, LIST_KINDS, err);
    }
    if (strcmp(argv[1], "kind") == 0 && rest == 3) {
        o->kind = argv[3];
        return is_either(o->kind, "tenant", "colleague")
                   ? set_policy(o, argv[2], err)
                   : err_set(err, ERR_BAD_INPUT,
                             "kind: must be tenant or colleague");
    }
    if (is_either(argv[1], "remove", "rm") && rest == 2) {
        return take_away(o, USERS, "name", argv[2], err);
    }
    return is_either(argv[1], "list", "ls") && rest == 1
               ? list_users(o, LIST_ACCOUNTS, err)
               : err_set(err, ERR_BAD_INPUT,
                         "expected ls, add NAME, rm NAME, or kind NAME "
                         "tenant|colleague");
}

static int run_account(int argc, char **argv)
{
    struct options o = {.policy = NULL};

    return cli_do(&cli_account, &o, argc, argv, 1, 3, act_account);
}

static int act_key(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    const char *const own[] = {o->own ? "own" : NULL, "", NULL};
    int rc;

    if (o->own && rest == 2 &&
        (is_either(argv[1], "ls", "list") || strcmp(argv[1], "add") == 0)) {
        rc = err_set(err, ERR_BAD_INPUT, "give either USER or --own");
    } else if (strcmp(argv[1], "add") == 0 && (rest == 2 || o->own)) {
        rc = add(o, KEYS, own, "name", o->own ? "" : argv[2], err);
    } else if (strcmp(argv[1], "rotate") == 0 && rest == 2) {
        rc = add(o, KEYS, own, "rotate", argv[2], err);
    } else if (strcmp(argv[1], "ls") == 0) {
        rc = list_keys(o, rest == 2 ? argv[2] : NULL, true, err);
    } else if (strcmp(argv[1], "list") == 0 && rest == 2) {
        rc = list_keys(o, argv[2], false, err);
    } else if (is_either(argv[1], "remove", "rm") && rest == 2) {
        rc = take_away(o, KEYS, "access_key", argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected ls [USER], add USER, list USER, rotate "
                     "ACCESS-KEY or rm ACCESS-KEY");
    }
    return rc;
}

static int run_key(int argc, char **argv)
{
    struct options o = {.policy = NULL};

    return cli_do(&cli_key, &o, argc, argv, 1, 2, act_key);
}

const struct cli_command cli_account = {
    "account",
    "ls | add|rm NAME | kind [NAME tenant|colleague]",
    "create tenants, which own buckets",
    "An account owns buckets and can have users of its own. add creates a "
    "tenant, and prints its access key and secret once. A tenant's policy only "
    "restricts the tenant and its users. `godwit user add` creates a colleague "
    "instead, whose policy can grant access to the whole store. kind shows "
    "which is which, or turns one into the other. ls lists the accounts "
    "besides root's. rm removes an account that has no buckets, users or "
    "roles.",
    account_table,
    run_account,
};

const struct cli_command cli_user = {
    "user",
    "ls|list|add|show|policy|remove [NAME] [options]",
    "create and remove users",
    "add creates a user, and prints its access key and secret once. Without "
    "--account, the user gets its own account as a colleague: its policy can "
    "grant access to every bucket. For a tenant, use `godwit account add`. A "
    "user within an account is called ACCOUNT/NAME; a user in root's account "
    "is called /NAME. show and policy also find it as NAME, if no account has "
    "that name. ls works like list, but also shows each user's account. show "
    "prints a user's policy and canonical id; policies and ACLs refer to the "
    "user by that id. policy replaces the policy with --policy FILE, or "
    "removes it with --clear; attached policies stay in force until you name "
    "them in --detach. remove deletes a user and its keys; it fails if the "
    "user still owns buckets.",
    user_table,
    run_user,
};

const struct cli_command cli_key = {
    "key",
    "ls [USER] | add|list USER | rotate|rm|remove ACCESS-KEY",
    "create, rotate and remove access keys",
    "Access keys sign requests. add creates another key for a user, or for "
    "root, and prints it once. rotate creates a key with the same policy and "
    "lifetime, and makes the old one expire after --old-for. ls shows each "
    "key's state and last use; list shows only each key's creation time. rm "
    "invalidates a key at once on every server.",
    key_table,
    run_key,
};
