/* godwit remote: other stores, to which buckets may be linked. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"
#include "cli/misspelt.h"
#include "cli/remote_ca.h"
#include "cli/remote_secret.h"

struct options {
    struct cli_options common;
    char *data;
    bool json;
    char *url;
    char *region;
    char *access_key;
    char *secret_file;
    char *remote_ca;
    bool system_ca;
    char *users;
    char *accept;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_ROW(struct options, "url", STRING, url, NULL, 0, 0, "URL",
            "add: the store, https://HOST[:PORT]."),
    CLI_ROW(struct options, "remote-region", STRING, region, "us-east-1", 0, 0,
            "NAME",
            "add: the region used to sign requests to the other store."),
    CLI_ROW(struct options, "access-key", STRING, access_key, NULL, 0, 0, "KEY",
            "add: the access key for the other store."),
    CLI_ROW(struct options, "secret-file", STRING, secret_file, NULL, 0, 0,
            "FILE",
            "add: the file with the secret key for --access-key. By default "
            "the command prompts for it."),
    CLI_ROW(struct options, "remote-ca", STRING, remote_ca, NULL, 0, 0, "FILE",
            "add, trust: the CA certificates (PEM) that the servers trust for "
            "the other store, instead of the system's. For a Godwit with --tls "
            "auto, this is its DATA/identity/ca.crt."),
    CLI_ROW(struct options, "system-ca", BOOL, system_ca, NULL, 0, 0, NULL,
            "add, trust: drop the remote's CA, and trust the system's CAs."),
    CLI_ROW(struct options, "users", STRING, users, "", 0, 0, "LIST",
            "add: the accounts and users (ACCOUNT/NAME, or /NAME in root's "
            "account) who may replicate to this remote, separated by commas, "
            "or *. Administrators always may."),
    CLI_ROW(
        struct options, "accept", STRING, accept, "", 0, 0, "LIST",
        "add: the object properties that replicas are allowed to lose. Stores "
        "other than Godwit and MinIO cannot preserve all properties. Run add "
        "without this option to see which ones would be lost."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "ls: print all details as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc =
        cli_ask(&o->common, o->data, "GET", "/-/remotes", NULL, &json, err);
    const char *item;

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-16s %-40s %-20s  %s\n", "REMOTE", "URL", "ACCESS KEY",
               "USERS");
        item = json_item((const char *)json.data, "remotes", 0);
        for (; item != NULL; item = json_next(item)) {
            char *name = json_text(item, "name");
            char *url = json_text(item, "url");
            char *key = json_text(item, "access_key");
            char *users = json_text(item, "users");
            printf("%-16s %-40s %-20s  %s\n", name, url, key, users);
            remote_ca_show(item);
            free(name);
            free(url);
            free(key);
            free(users);
        }
    }
    buf_free(&json);
    return rc;
}

static int show_ca(const struct options *o, const char *name, const char *json,
                   struct err *err)
{
    if (json_count(json, "ca") > 0) {
        printf("For %s, the servers %s only this CA:\n", name,
               o->remote_ca != NULL ? "trust" : "still trust");
        remote_ca_show(json);
    } else if (o->remote_ca != NULL) {
        return err_set(err, ERR_UNSUPPORTED,
                       "--remote-ca: the server has stored the remote without "
                       "its CA; upgrade the server, and repeat the command");
    }
    return 0;
}

static int add(const struct options *o, const char *name, struct err *err)
{
    struct buf json = {0}, secret = {0}, body = {0};
    int rc;

    if (o->url == NULL || o->access_key == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--url and --access-key are needed");
    }
    buf_str(&body, o->system_ca ? "{\"ca\":\"\"," : "{");
    rc = remote_ca_put(&body, "ca", "--remote-ca", o->remote_ca, err);
    rc = rc == 0 ? remote_secret_read(o->secret_file, &secret, err) : rc;
    if (rc == 0) {
        put_json_member(&body, "name", name, false);
        put_json_member(&body, "url", o->url, false);
        put_json_member(&body, "region", o->region, false);
        put_json_member(&body, "access_key", o->access_key, false);
        put_json_member(&body, "secret", (const char *)secret.data, false);
        put_json_member(&body, "users", o->users, false);
        put_json_member(&body, "accept", o->accept, true);
        buf_char(&body, '}');
        rc = cli_tell(&o->common, o->data, "/-/remotes", NULL, body.data,
                      body.len, &json, err);
    }
    rc = rc == 0 ? show_ca(o, name, (const char *)json.data, err) : rc;
    if (rc == 0) {
        char *store = json_text((const char *)json.data, "store");
        if (strcmp(store, "Godwit") == 0 || strcmp(store, "MinIO") == 0) {
            printf(
                "The remote %s runs %s, so replicas keep their version ids, "
                "times and ETags.\n",
                name, store);
        }
        printf(
            "In replication rules, use the destination arn:aws:s3:%s::BUCKET\n",
            name);
        free(store);
        misspelt_users(&o->common, o->data, o->users);
    }
    buf_wipe(&secret);
    buf_wipe(&body);
    buf_free(&json);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(o, err);
    }
    if (o->remote_ca != NULL && o->system_ca) {
        return err_set(err, ERR_BAD_INPUT,
                       "--remote-ca and --system-ca exclude each other");
    }
    if (rest == 2 && strcmp(argv[1], "trust") == 0) {
        return o->remote_ca != NULL || o->system_ca
                   ? remote_ca_replace(&o->common, o->data, argv[2],
                                       o->remote_ca, err)
                   : err_set(err, ERR_BAD_INPUT,
                             "--remote-ca or --system-ca is needed");
    }
    if (rest == 2 && strcmp(argv[1], "add") == 0) {
        return add(o, argv[2], err);
    }
    if (rest == 2 && strcmp(argv[1], "rm") == 0) {
        const char *const pairs[] = {"name", argv[2], NULL};
        return cli_order(&o->common, o->data, "DELETE", "/-/remotes", pairs,
                         err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, add NAME --url URL --access-key KEY, trust "
                   "NAME, or rm NAME");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_remote, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_remote = {
    "remote",
    "ls | add NAME --url URL --access-key KEY | trust NAME | rm NAME",
    "manage other stores that buckets replicate to",
    "A remote is another S3 store, together with an access key for that store. "
    "add prompts for the secret, tests the key, and lists what the other store "
    "does not preserve. Repeat add to change a remote; it keeps its CA unless "
    "you give --remote-ca or --system-ca. To link a bucket, use "
    "godwit link, or call PutBucketReplication with the destination "
    "arn:aws:s3:NAME::BUCKET.\n\n"
    "trust tests and replaces only the CA of a remote. For a site of a site "
    "group, the other sites follow.\n\n"
    "rm removes a remote that no bucket is linked to.",
    table,
    run,
};
