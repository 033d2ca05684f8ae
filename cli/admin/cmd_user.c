/* godwit account, godwit user, godwit key: who may use the store. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/admin/ready_policy.h"
#include "cli/admin/user_record.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"
#include "cli/frame/warnings.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam.h"
#include "policy/iam_record.h"

#define SECRET_FILE_MAX 4096
#define USERS "/-/users"
#define KEYS "/-/keys"

struct options {
    struct cli_options common;
    char *access_key, *secret_key, *secret_key_file, *policy;
    char *account, *attach, *detach, *expires, *old_for;
    const char *kind;
    bool clear, own;
};

#define KEY_ROWS(verbs)                                                    \
    CLI_TEXT("access-key", access_key, "KEY",                              \
             verbs ": use this access key instead of a random one."),      \
        CLI_TEXT("secret-key", secret_key, "KEY",                          \
                 verbs                                                     \
                 ": the secret key for --access-key. Other users of this " \
                 "machine can see it while the command runs."),            \
        CLI_TEXT("secret-key-file", secret_key_file, "FILE",               \
                 verbs ": read the secret key from FILE.")

#define KEY_NAMES CLI_OTHER_NAMES("secret-file", "secret-key-file")

static const struct config_row user_table[] = {
    KEY_ROWS("add"),
    CLI_TEXT(
        "policy", policy, "FILE",
        "add, policy: an IAM policy in JSON, or " READY_POLICY_NAMES
        ". Without a policy, a user can create buckets and has full access "
        "to them."),
    CLI_TEXT("account", account, "NAME",
             "add: create the user within this account, such as root. The user "
             "may do only what its policies allow."),
    CLI_NAMES("attach", attach, "NAMES",
              "add: with --account, attach these managed or ready-made "
              "policies, separated by commas.\n"
              "policy: attach these managed or ready-made policies, separated "
              "by commas."),
    CLI_NAMES("detach", detach, "NAMES",
              "policy: detach these policies, separated by commas."),
    CLI_FLAG("clear", clear,
             "policy: remove the policy that --policy has set."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row account_table[] = {
    KEY_ROWS("add"),
    CLI_TEXT("policy", policy, "FILE",
             "add: an IAM policy in JSON, or " READY_POLICY_NAMES
             ". It restricts the account and its users, and grants nothing. "
             "Without a policy, the account can create buckets and has full "
             "access to them."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row key_table[] = {
    KEY_ROWS("add, rotate"),
    CLI_TEXT("policy", policy, "FILE",
             "add: an IAM policy in JSON, or " READY_POLICY_NAMES
             ". The key may do only what both this policy and the user's "
             "policies allow."),
    CLI_TEXT("expires", expires, "TIME",
             "add, rotate: when the new key expires, such as 90d, 2030-06-01 "
             "(at midnight UTC) or "
             "2030-06-01T12:00:00+02:00."),
    CLI_TEXT("old-for", old_for, "TIME",
             "rotate: how long the old key stays valid. Default: 7d."),
    CLI_FLAG("own", own,
             "Manage your own access keys instead of those of USER. Use this "
             "option if you signed in through an identity provider and have "
             "temporary credentials."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- making ---- */

static int read_policy(const struct options *o, struct buf *out,
                       struct err *err)
{
    int rc = 0;

    if (o->policy != NULL) {
        rc = ready_policy_read(&o->common, o->policy, out, err);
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

/* The server takes "" for no limit. Here it comes from a variable that is not
 * set. */
static int check_limits(const struct options *o, struct err *err)
{
    const char *name = o->expires != NULL && o->expires[0] == '\0'   ? "expires"
                       : o->old_for != NULL && o->old_for[0] == '\0' ? "old-for"
                       : o->account != NULL && o->account[0] == '\0' ? "account"
                                                                     : NULL;

    return name == NULL
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "--%s: is empty; give %s, or leave the option out",
                         name,
                         strcmp(name, "account") == 0 ? "its name"
                                                      : "a time such as 90d");
}

/* A tenant that may create no bucket has nothing of its own to use. */
static void warn_of_tenant(const char *text)
{
    struct iam_request create = {"",
                                 "",
                                 "",
                                 "s3:createbucket",
                                 "arn:aws:s3:::",
                                 .any_key = true,
                                 .open_keys = STRINGS(""),
                                 .hopeful = true};
    struct iam_request status = {"", "", "", "godwit:status", .resource = "*"};
    struct iam_policy *p = NULL;

    if (iam_read(IAM_IDENTITY, NULL, text, strlen(text), &p, NULL) == 0 &&
        (iam_explain(p, &create).effect != IAM_ALLOW ||
         iam_explain(p, &status).effect == IAM_ALLOW)) {
        warnings_print(
            "a tenant's policy only restricts it: it grants "
            "nothing in the admin API or in "
            "other accounts' buckets. For that, use godwit user add");
    }
    iam_free(p);
}

/* Posts the options, and @value as the member @subject. */
static int tell(const struct options *o, const char *path,
                const char *const *pairs, const char *subject,
                const char *value, struct answer *out, struct err *err)
{
    struct buf policy = {0}, secret = {0}, body = {0};
    int rc = check_limits(o, err);

    if (rc == 0) {
        rc = read_policy(o, &policy, err);
    }
    if (rc == 0) {
        rc = read_secret(o, &secret, err);
    }
    if (rc == 0) {
        struct json_writer w = json_write_start(&body);
        cli_write_texts(
            &w,
            STRINGS("access_key", o->access_key, "secret_key",
                    (char *)secret.data,
                    strcmp(path, KEYS) == 0 ? "key_policy" : "policy",
                    o->policy != NULL || o->clear ? (char *)policy.data : NULL,
                    "account", o->account, "attach", o->attach, "detach",
                    o->detach, "kind", o->kind, "expires", o->expires,
                    "old_for", o->old_for, subject, value));
        json_write_finish(&w);
        rc = cli_post(&o->common, path, pairs, &body, out, err);
    }
    if (rc == 0 && o->kind != NULL && strcmp(o->kind, "tenant") == 0 &&
        o->policy != NULL) {
        warn_of_tenant((char *)policy.data);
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

static void print_names(const struct json_node *json)
{
    printf("user          %s\n", shown_name(answer_text(json, "name")));
    answer_print(json, "canonical id  {canonical_id}\n");
}

static void print_new_key(const struct json_node *json)
{
    print_names(json);
    answer_print(json,
                 "access key    {access_key}\nsecret key    {secret_key}\n");
    answer_print_set(json, "expires       {expires_ms?:time} UTC\n");
    answer_print_set(json, "old key ends  {old_expires_ms?:time} UTC\n");
}

/* Creates a user or a key, and prints the key. */
static int add(const struct options *o, const char *path,
               const char *const *pairs, const char *subject, const char *value,
               struct err *err)
{
    struct answer a = {0};
    int rc = tell(o, path, pairs, subject, value, &a, err);

    return answer_end(&o->common, &a, print_new_key, rc);
}

/* Returns true if the lists @a and @b, which may be NULL, share a name. */
static bool share_name(const char *a, const char *b)
{
    char *names = mem_strdup(a != nullptr ? a : ""), *rest = names;
    char *others = mem_printf(",%s,", b != nullptr ? b : "");
    bool shared = false;

    cli_tidy_list(names);
    cli_tidy_list(others);
    while (rest != nullptr && !shared) {
        const char *name = strsep(&rest, ",");
        char *item = mem_printf(",%s,", name);

        shared = *name != '\0' && strstr(others, item) != nullptr;
        free(item);
    }
    free(names);
    free(others);
    return shared;
}

static int set_policy(const struct options *o, const char *name,
                      struct err *err)
{
    struct answer a = {0};
    int rc = tell(o, USERS, STRINGS("update", ""), "name", name, &a, err);

    answer_warn(&a);
    return answer_end(&o->common, &a, NULL, rc);
}

/* ---- showing ---- */

enum listing {
    LIST_FIRST, /* the four columns of release 0.1.0 */
    LIST_USERS,
    LIST_ACCOUNTS,
    LIST_KINDS
};

/* The server also lists roles, managed policies and identity providers. */
static bool is_user(const char *name)
{
    return strstr(name, "/" IAM_POLICY) == NULL &&
           strstr(name, "/" IAM_ROLE) == NULL &&
           strstr(name, "/" IAM_PROVIDER) == NULL;
}

static void print_users(const struct json_node *json, enum listing what)
{
    static const struct column kinds[] = {
        {"ACCOUNT", -24, "{name}"}, {"KIND", 0, "{kind?}"}, COLUMNS_END};
    struct column users[] = {{"USER", -24, "{name}"},
                             {"CREATED", -19, "{created_ms:time}"},
                             {"POLICY", -6, NULL},
                             COLUMN_GAP,
                             {"CANONICAL ID", -65, "{canonical_id}"},
                             {"ACCOUNT", 0, "{account?}"},
                             COLUMNS_END};
    const struct column *columns = what == LIST_KINDS ? kinds : users;

    if (what == LIST_FIRST) {
        users[4].width = 0;
        users[5].head = NULL;
    }
    table_head(columns);
    ANSWER_EACH (u, json, "users") {
        const char *name = answer_text(u, "name");
        if (what < LIST_ACCOUNTS ? is_user(name) : user_row_is_account(name)) {
            if (!summary_shows(what < LIST_ACCOUNTS ? "users" : "accounts")) {
                continue;
            }
            table_cells(columns, u,
                        STRINGS(answer_is(u, "policy", "") ? "-" : "own"));
            puts(what != LIST_KINDS && answer_is(u, "state?", "disabled")
                     ? "  disabled"
                     : "");
        }
    }
    summary_end();
}

static int list_users(const struct options *o, enum listing what,
                      struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, "GET", USERS, NULL, &a, err);

    if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        print_users(a.root, what);
    }
    answer_free(&a);
    return rc;
}

static int show_user(const struct options *o, const char *name, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, "GET", USERS, STRINGS("name", name), &a, err);
    const struct json_node *u =
        rc == 0 ? answer_list(a.root, "users")->first : NULL;

    if (u != NULL && o->common.json) {
        answer_print_raw(u);
    } else if (u != NULL) {
        print_names(u);
        user_record_print(u);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no such user", name);
    }
    answer_free(&a);
    return rc;
}

static void print_keys(const struct json_node *json)
{
    static const struct column columns[] = {
        {"ACCESS KEY", -24, "{access_key}"},
        {"USER", -16, NULL},
        {"STATE", -8, "{state?}"},
        {"POLICY", -6, NULL},
        {"EXPIRES", -19, "{expires_ms?:time|-}"},
        COLUMN_GAP,
        {"LAST USED", 0, "{used_ms?:time|-}"},
        COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (k, json, "keys") {
        if (!summary_shows("keys")) {
            continue;
        }
        table_row(columns, k,
                  STRINGS(shown_name(answer_text(k, "user?")),
                          answer_is(k, "key_policy?", "") ? "-" : "own"));
    }
    summary_end();
}

static void print_key_times(const struct json_node *json)
{
    ANSWER_EACH (k, json, "keys") {
        printf("%-24s ", answer_text(k, "access_key"));
        answer_print(k, "{created_ms:time|-}\n");
    }
}

/* Lists the keys of @user, or of all users if it is NULL. Without @details it
 * prints only each key and when it was created. */
static int list_keys(const struct options *o, const char *user, bool details,
                     struct err *err)
{
    return cli_show(&o->common, "GET", KEYS,
                    STRINGS(o->own         ? "own"
                            : user != NULL ? "user"
                                           : "all",
                            user != NULL ? user : ""),
                    details ? print_keys : print_key_times, err);
}

static int take_away(const struct options *o, const char *path,
                     const char *what, const char *value, struct err *err)
{
    return cli_show(&o->common, "DELETE", path,
                    STRINGS(what, value, o->own ? "own" : NULL, ""), NULL, err);
}

/* ---- the commands ---- */

/* A server of release 0.8.0 compares names without case only with ?unique. */
[[nodiscard]] static int add_name(const struct options *o, const char *name,
                                  struct err *err)
{
    if (o->account == nullptr && strcmp(name, "root") == 0) {
        return err_set(err, ERR_BAD_INPUT, "name: is reserved for root");
    }
    return add(o, USERS, STRINGS("unique", ""), "name", name, err);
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
    } else if (share_name(o->attach, o->detach)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--attach and --detach name the same policy");
    } else if (strcmp(argv[1], "add") == 0 && rest == 2) {
        o->kind = o->account == NULL ? "colleague" : NULL;
        rc = add_name(o, argv[2], err);
    } else if (names_have(STRINGS("list", "ls"), argv[1]) && rest == 1) {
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
    } else if (strcmp(argv[1], "rm") == 0 && rest == 2) {
        rc = take_away(o, USERS, "name", argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected ls, or add, show, policy or rm NAME");
    }
    return rc;
}

static int act_account(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;

    if (strcmp(argv[1], "add") == 0 && rest == 2) {
        o->kind = "tenant";
        return add_name(o, argv[2], err);
    }
    if (strcmp(argv[1], "kind") == 0 && rest == 1) {
        return list_users(o, LIST_KINDS, err);
    }
    if (strcmp(argv[1], "kind") == 0 && rest == 3) {
        o->kind = argv[3];
        return names_have(STRINGS("tenant", "colleague"), o->kind)
                   ? set_policy(o, argv[2], err)
                   : err_set(err, ERR_BAD_INPUT,
                             "kind: must be tenant or colleague");
    }
    if (strcmp(argv[1], "rm") == 0 && rest == 2) {
        return take_away(o, USERS, "name", argv[2], err);
    }
    return strcmp(argv[1], "ls") == 0 && rest == 1
               ? list_users(o, LIST_ACCOUNTS, err)
               : err_set(err, ERR_BAD_INPUT,
                         "expected ls, add NAME, rm NAME, or kind NAME "
                         "tenant|colleague");
}

static int act_key(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    const char *const own[] = {o->own ? "own" : NULL, "", NULL};
    int rc;

    if (o->own && rest == 2 &&
        (names_have(STRINGS("ls", "list"), argv[1]) ||
         strcmp(argv[1], "add") == 0)) {
        rc = err_set(err, ERR_BAD_INPUT, "give either USER or --own");
    } else if (strcmp(argv[1], "add") == 0 && (rest == 2 || o->own)) {
        rc = add(o, KEYS, own, "name", o->own ? "" : argv[2], err);
    } else if (strcmp(argv[1], "rotate") == 0 && rest == 2) {
        rc = add(o, KEYS, own, "rotate", argv[2], err);
    } else if (strcmp(argv[1], "list") == 0 && rest == 2) {
        rc = list_keys(o, argv[2], false, err);
    } else if (names_have(STRINGS("ls", "list"), argv[1])) {
        rc = list_keys(o, rest == 2 ? argv[2] : NULL, true, err);
    } else if (strcmp(argv[1], "rm") == 0 && rest == 2) {
        rc = take_away(o, KEYS, "access_key", argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected ls [USER], add USER, rotate "
                     "ACCESS-KEY or rm ACCESS-KEY");
    }
    return rc;
}

static const struct cli_verb account_verbs[] = {
    {"ls", "List the accounts besides root's."},
    {"add NAME",
     "Create a tenant, and print its access key and secret once. For a "
     "colleague, use `godwit user add`."},
    {"rm NAME", "Remove an account that has no buckets, users or roles."},
    {"kind [NAME tenant|colleague]",
     "Show each account's kind, or change that of one."},
    {NULL, NULL},
};

const struct cli_command cli_account = {
    "account",
    NULL,
    "create tenants, which own buckets",
    "An account owns buckets and can have users of its own. A tenant's policy "
    "only restricts the tenant and its users, whereas a colleague's policy can "
    "grant access to the buckets of others, but to a tenant's only by name.",
    account_table,
    CLI_ACT(act_account, struct options, 1, 3),
    KEY_NAMES,
    .verbs = account_verbs,
};

static const struct cli_verb user_verbs[] = {
    {"ls", "List the accounts and their users."},
    {"add NAME",
     "Create a user, and print its access key and secret once. Give --account "
     "root for the kind of user that IAM, MinIO and the console make. Without "
     "--account, the user gets its own account as a colleague: its policy can "
     "grant access to every bucket. For a tenant, use `godwit account add`."},
    {"show NAME",
     "Describe a user, with its canonical id and its policy. In policies and "
     "ACLs, that id stands for the user's whole account. To name one user of "
     "an account in a policy, use its ARN."},
    {"policy NAME",
     "Change a user's policies. --policy replaces its own policy. Attached "
     "policies stay in force until you name them in --detach."},
    {"rm NAME",
     "Delete a user and its keys. This fails if the user still owns buckets."},
    {NULL, NULL},
};

const struct cli_command cli_user = {
    "user",
    NULL,
    "create and remove users",
    "A user within an account is called ACCOUNT/NAME; a user in root's account "
    "is called /NAME. show and policy also find it as NAME, if no account has "
    "that name.",
    user_table,
    CLI_ACT(act_user, struct options, 1, 2),
    .unlisted = "list", /* scripts may read its released columns */
    KEY_NAMES,
    .verbs = user_verbs,
};

static const struct cli_verb key_verbs[] = {
    {"ls [USER]", "Show each key's state and last use."},
    {"add USER",
     "Create another key for a user or for root, and print it once."},
    {"rotate ACCESS-KEY",
     "Replace a key by one with the same policy and lifetime."},
    {"rm ACCESS-KEY", "Invalidate a key at once on every server."},
    {NULL, NULL},
};

const struct cli_command cli_key = {
    "key",
    NULL,
    "create, rotate and remove access keys",
    "Access keys sign requests.",
    key_table,
    CLI_ACT(act_key, struct options, 1, 2),
    .unlisted = "list", /* scripts may read its released columns */
    KEY_NAMES,
    .verbs = key_verbs,
};
