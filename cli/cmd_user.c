/* godwit user, godwit key: who may use the store. */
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

#define SECRET_FILE_MAX 4096

struct options {
    struct cli_options common;
    char *data;
    char *access_key, *secret_key, *secret_key_file, *policy;
    bool json, clear;
};

#define KEY_ROWS                                                               \
    CLI_ROW(struct options, "access-key", STRING, access_key, NULL, 0, 0,      \
            "KEY", "add: use this access key instead of a random one."),       \
        CLI_ROW(struct options, "secret-key", STRING, secret_key, NULL, 0, 0,  \
                "KEY",                                                         \
                "add: its secret key; while the command runs, others on this " \
                "machine can read it."),                                       \
        CLI_ROW(struct options, "secret-key-file", STRING, secret_key_file,    \
                NULL, 0, 0, "FILE", "add: read the secret key from FILE.")

static const struct config_row user_table[] = {
    KEY_ROWS,
    CLI_ROW(struct options, "policy", STRING, policy, NULL, 0, 0, "FILE",
            "add, policy: an IAM policy in JSON, or " READY_POLICY_NAMES
            ". Without one a user can create buckets and has full access to "
            "these."),
    CLI_ROW(struct options, "clear", BOOL, clear, NULL, 0, 0, NULL,
            "policy: remove the policy."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row key_table[] = {
    KEY_ROWS,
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

static int tell(const struct options *o, const char *path,
                const char *const *pairs, const char *name, struct buf *json,
                struct err *err)
{
    struct buf policy = {0}, secret = {0}, body = {0};
    int rc = read_policy(o, &policy, err);

    if (rc == 0) {
        rc = read_secret(o, &secret, err);
    }
    if (rc == 0) {
        buf_str(&body, "{\"name\":");
        put_json_text(&body, name);
        if (o->access_key != NULL) {
            buf_str(&body, ",\"access_key\":");
            put_json_text(&body, o->access_key);
        }
        if (secret.data != NULL) {
            buf_str(&body, ",\"secret_key\":");
            put_json_text(&body, (char *)secret.data);
        }
        if (o->policy != NULL) {
            buf_str(&body, ",\"policy\":");
            put_json_text(&body, (char *)policy.data);
        }
        buf_char(&body, '}');
        rc = cli_tell(&o->common, o->data, path, pairs, body.data, body.len,
                      json, err);
    }
    buf_free(&policy);
    buf_wipe(&secret);
    buf_wipe(&body);
    return rc;
}

static int add(const struct options *o, const char *path, const char *name,
               struct err *err)
{
    struct buf json = {0};
    int rc = tell(o, path, NULL, name, &json, err);

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0) {
        char *id = json_text((char *)json.data, "canonical_id");
        char *access = json_text((char *)json.data, "access_key");
        char *secret = json_text((char *)json.data, "secret_key");
        printf(
            "user          %s\ncanonical id  %s\naccess key    %s\n"
            "secret key    %s\n",
            name, id, access, secret);
        mem_wipe(secret, strlen(secret));
        free(id);
        free(access);
        free(secret);
    }
    buf_wipe(&json);
    return rc;
}

static int set_policy(const struct options *o, const char *name,
                      struct err *err)
{
    static const char *const update[] = {"update", "", NULL};
    struct buf json = {0};
    int rc = tell(o, "/-/users", update, name, &json, err);

    buf_free(&json);
    return rc;
}

/* ---- showing ---- */

static int list_users(const struct options *o, const char *only,
                      struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", "/-/users", NULL, &json, err);
    size_t count = rc == 0 ? json_count((char *)json.data, "users") : 0;
    bool found = only == NULL;

    if (rc == 0 && o->json && only == NULL) {
        fputs((char *)json.data, stdout);
        count = 0;
    } else if (rc == 0 && only == NULL) {
        printf("%-24s %-19s %-6s  %s\n", "USER", "CREATED", "POLICY",
               "CANONICAL ID");
    }
    for (size_t i = 0; i < count; i++) {
        const char *u = json_item((char *)json.data, "users", i);
        char *name = json_text(u, "name"), *id = json_text(u, "canonical_id");
        char *policy = json_text(u, "policy");
        char created[40];
        if (only == NULL) {
            printf("%-24s %-19s %-6s  %s\n", name,
                   cli_time(json_u64(u, "created_ms"), created),
                   policy[0] != '\0' ? "own" : "-", id);
        } else if (strcmp(only, name) == 0) {
            found = true;
            printf("user          %s\ncanonical id  %s\n%s%s", name, id, policy,
                   policy[0] != '\0' ? "\n" : "");
        }
        free(name);
        free(id);
        free(policy);
    }
    if (rc == 0 && !found) {
        rc = err_set(err, ERR_NOT_FOUND, "%s: there is no such user", only);
    }
    buf_free(&json);
    return rc;
}

static int list_keys(const struct options *o, const char *user, struct err *err)
{
    const char *const pairs[] = {"user", user, NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", "/-/keys", pairs, &json, err);
    size_t count = rc == 0 ? json_count((char *)json.data, "keys") : 0;

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
        count = 0;
    }
    for (size_t i = 0; i < count; i++) {
        const char *k = json_item((char *)json.data, "keys", i);
        char *access = json_text(k, "access_key");
        char created[40];
        printf("%-24s %s\n", access,
               cli_time(json_u64(k, "created_ms"), created));
        free(access);
    }
    buf_free(&json);
    return rc;
}

static int take_away(const struct options *o, const char *path,
                     const char *what, const char *value, struct err *err)
{
    const char *const pairs[] = {what, value, NULL};

    return cli_order(&o->common, o->data, "DELETE", path, pairs, err);
}

/* ---- the commands ---- */

static int act_user(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    if (strcmp(argv[1], "add") == 0 && rest == 2) {
        rc = add(o, "/-/users", argv[2], err);
    } else if (strcmp(argv[1], "list") == 0 && rest == 1) {
        rc = list_users(o, NULL, err);
    } else if (strcmp(argv[1], "show") == 0 && rest == 2) {
        rc = list_users(o, argv[2], err);
    } else if (strcmp(argv[1], "policy") == 0 && rest == 2) {
        rc =
            o->policy != NULL && o->clear
                ? err_set(err, ERR_BAD_INPUT, "give either --policy or --clear")
            : o->policy != NULL || o->clear ? set_policy(o, argv[2], err)
                                            : list_users(o, argv[2], err);
    } else if (strcmp(argv[1], "remove") == 0 && rest == 2) {
        rc = take_away(o, "/-/users", "name", argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected list, or add, show, policy or remove NAME");
    }
    return rc;
}

static int run_user(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_user, &o, argc, argv, 1, 2, act_user);
}

static int act_key(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    (void)rest;
    if (strcmp(argv[1], "add") == 0) {
        rc = add(o, "/-/keys", argv[2], err);
    } else if (strcmp(argv[1], "list") == 0) {
        rc = list_keys(o, argv[2], err);
    } else if (strcmp(argv[1], "remove") == 0) {
        rc = take_away(o, "/-/keys", "access_key", argv[2], err);
    } else {
        rc = err_set(err, ERR_BAD_INPUT,
                     "expected add or list USER, or remove ACCESS-KEY");
    }
    return rc;
}

static int run_key(int argc, char **argv)
{
    struct options o = {.policy = NULL}; /* has no row in its table */

    return cli_do(&cli_key, &o, argc, argv, 2, 2, act_key);
}

const struct cli_command cli_user = {
    "user",
    "list|add|show|policy|remove [NAME] [options]",
    "create and remove users",
    "Users have access keys and own the buckets that they create. add creates "
    "a user, and prints its access key and secret once. show prints its policy "
    "and its canonical id, which policies and ACLs use. policy replaces the "
    "policy with --policy FILE, or removes it with --clear. remove deletes a "
    "user and its keys, once it owns no buckets.",
    user_table,
    run_user,
};

const struct cli_command cli_key = {
    "key",
    "add|list USER | remove ACCESS-KEY [options]",
    "create and remove a user's access keys",
    "Access keys sign requests. add creates another key for a user and prints "
    "it once. remove invalidates a key at once on every server.",
    key_table,
    run_key,
};
