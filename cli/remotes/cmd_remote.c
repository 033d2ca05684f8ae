/* godwit remote: other stores, to which buckets may be linked. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "cli/frame/table.h"
#include "cli/frame/warnings.h"
#include "cli/remotes/remote_ca.h"
#include "cli/remotes/remote_secret.h"

struct options {
    struct cli_options common;
    char *url;
    char *region;
    char *access_key;
    char *secret_file;
    char *remote_ca;
    bool system_ca;
    char *users;
    char *accept;
    char *assume;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_TEXT("url", url, "URL", "add: the store, https://HOST[:PORT]."),
    CLI_TEXT("remote-region", region, "NAME",
             "add: the region used to sign requests to the other store. By "
             "default it is the one that the store names, or else us-east-1."),
    CLI_TEXT("access-key", access_key, "KEY",
             "add: the access key for the other store."),
    CLI_TEXT("secret-key-file", secret_file, "FILE",
             "add: the file with the secret key for --access-key. By default "
             "the command prompts for it."),
    CLI_TEXT(
        "remote-ca", remote_ca, "FILE",
        "add, trust: the CA certificates (PEM) that the servers trust for "
        "the other store, instead of the system's. For a Godwit with --tls "
        "auto, this is its DATA/identity/ca.crt."),
    CLI_FLAG("system-ca", system_ca,
             "add, trust: drop the remote's CA, and trust the system's CAs."),
    CLI_NAMES("users", users, "LIST",
              "add: the accounts and users (ACCOUNT/NAME, or /NAME in root's "
              "account) who may replicate to this remote, separated by commas, "
              "or *. Administrators always may."),
    CLI_ROW(
        struct options, "accept", NAMES, accept, "", 0, 0, "LIST",
        "add: what replicas are allowed to lose: ids,times in a store other "
        "than Godwit and MinIO, and locks in a bucket without Object Lock."),
    CLI_TEXT("assume", assume, "ABILITY",
             "add: what to assume where it cannot be tested. literal-keys says "
             "that the store keeps keys such as a//b as they are. An empty "
             "value takes that back."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_remotes(const struct json_node *json)
{
    static const struct column columns[] = {{"REMOTE", -16, "{name}"},
                                            {"URL", -40, "{url}"},
                                            {"ACCESS KEY", -20, "{access_key}"},
                                            COLUMN_GAP,
                                            {"USERS", 0, "{users}"},
                                            COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (item, json, "remotes") {
        table_row(columns, item, NULL);
        remote_ca_show(item);
    }
}

static void show_ca(const struct options *o, const char *name,
                    const struct json_node *json)
{
    if (answer_list(json, "ca?")->count > 0 && !o->common.json) {
        printf("For %s, the servers %s only this CA:\n", name,
               o->remote_ca != NULL ? "trust" : "still trust");
        remote_ca_show(json);
    }
}

static int post(const struct options *o, const char *name,
                const struct buf *secret, struct answer *a, struct err *err)
{
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    int rc = remote_ca_put(&w, "ca", "--remote-ca", o->remote_ca, err);

    if (rc == 0) {
        cli_write_texts(
            &w,
            STRINGS("ca", o->system_ca ? "" : NULL, "name", name, "url", o->url,
                    "region", o->region, "access_key", o->access_key, "secret",
                    (const char *)secret->data, "users", o->users, "accept",
                    o->accept, "assume", o->assume));
        json_write_finish(&w);
        rc = cli_post(&o->common, "/-/remotes", NULL, &body, a, err);
    }
    buf_wipe(&body);
    return rc;
}

static int add(const struct options *o, const char *name, struct err *err)
{
    struct buf secret = {0};
    struct answer a = {0};
    int rc = 0;

    cli_tidy_list(o->users);
    if (o->access_key != NULL || o->secret_file != NULL) {
        rc = remote_secret_read(o->secret_file, &secret, err);
    }
    if (rc == 0) {
        rc = post(o, name, &secret, &a, err);
    }
    if (rc != 0 &&
        ((o->url == NULL && strstr(err->text, "url: must have") != NULL) ||
         (o->access_key == NULL &&
          strstr(err->text, "access_key: must have") != NULL))) {
        rc = err_set(err, ERR_BAD_INPUT, "--url and --access-key are needed");
    }
    if (rc == 0) {
        show_ca(o, name, a.root);
    }
    if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        const char *store = answer_text(a.root, "store");
        const char *users = answer_text(a.root, "users?");
        /* Only a server of release 0.8.0 does this. */
        const char *removed = answer_text(a.root, "users_removed?");
        if (removed[0] != '\0') {
            printf(
                "It was repeated without --users, so %s may no longer use "
                "it.\n",
                removed);
        }
        if (o->users == NULL && users[0] != '\0') {
            printf("Its users are still %s; --users \"\" removes them.\n",
                   users);
        }
        if (strcmp(store, "Godwit") == 0 || strcmp(store, "MinIO") == 0) {
            printf(
                "The remote %s runs %s, so replicas keep their version ids, "
                "times and ETags.\n",
                name, store);
        }
        printf(
            "In replication rules, use the destination arn:aws:s3:%s::BUCKET\n",
            name);
    }
    if (rc == 0) {
        ANSWER_EACH (denial, a.root, "denied_rights?") {
            warnings_print_as("remote", "%s", answer_text(denial, ""));
        }
        misspelt_users(&o->common, o->users);
    }
    buf_wipe(&secret);
    answer_free(&a);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return cli_show(&o->common, "GET", "/-/remotes", NULL, print_remotes,
                        err);
    }
    if (o->remote_ca != NULL && o->system_ca) {
        return err_set(err, ERR_BAD_INPUT,
                       "--remote-ca and --system-ca exclude each other");
    }
    if (rest == 2 && strcmp(argv[1], "trust") == 0) {
        return o->remote_ca != NULL || o->system_ca
                   ? remote_ca_replace(&o->common, argv[2], o->remote_ca, err)
                   : err_set(err, ERR_BAD_INPUT,
                             "--remote-ca or --system-ca is needed");
    }
    if (rest == 2 && strcmp(argv[1], "add") == 0) {
        return add(o, argv[2], err);
    }
    if (rest == 2 && strcmp(argv[1], "accept") == 0) {
        return cli_show(&o->common, "POST", "/-/remotes/accept",
                        STRINGS("name", argv[2]), NULL, err);
    }
    if (rest == 2 && strcmp(argv[1], "rm") == 0) {
        return cli_show(&o->common, "DELETE", "/-/remotes",
                        STRINGS("name", argv[2]), NULL, err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, add NAME --url URL --access-key KEY, trust "
                   "NAME, accept NAME, or rm NAME");
}

static const struct cli_verb verbs[] = {
    {"ls", "List the remotes."},
    {"add NAME --url URL --access-key KEY",
     "Create a remote, or change the settings that you name. It tests the key "
     "and lists what the other store does not preserve."},
    {"trust NAME",
     "Test and replace only the CA of a remote. For a site of a site group, "
     "the other sites follow."},
    {"accept NAME",
     "Confirm that the store at the remote's address is the right one. Use it "
     "after the remote's store or bucket was replaced. Its links then send "
     "what it lacks."},
    {"rm NAME", "Remove a remote that no bucket is linked to."},
    {NULL, NULL},
};

const struct cli_command cli_remote = {
    "remote",
    NULL,
    "register other S3 stores, for replication, migration or tiering",
    "A remote is another S3 store, together with an access key for that store. "
    "To link a bucket, use godwit link, or call PutBucketReplication with the "
    "destination arn:aws:s3:NAME::BUCKET.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    CLI_OTHER_NAMES("secret-file", "secret-key-file"),
    .verbs = verbs,
};
