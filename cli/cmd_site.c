/* godwit site: clusters that keep their users, buckets and objects alike. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"
#include "cli/remote_ca.h"
#include "cli/remote_secret.h"
#include "store/sites/site_group.h"

struct options {
    struct cli_options common;
    char *data;
    char *region;
    char *access_key;
    char *secret_file;
    char *own_url;
    char *remote_ca;
    char *own_ca;
    bool force;
    bool json;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_ROW(struct options, "access-key", STRING, access_key, NULL, 0, 0, "KEY",
            "join: root's access key at the other cluster."),
    CLI_ROW(struct options, "secret-file", STRING, secret_file, NULL, 0, 0,
            "FILE",
            "join: the file with the secret key for --access-key. By default "
            "the command prompts for it."),
    CLI_ROW(struct options, "remote-region", STRING, region, "us-east-1", 0, 0,
            "NAME", "join: the region of the other cluster."),
    CLI_ROW(struct options, "own-url", STRING, own_url, NULL, 0, 0, "URL",
            "join: the URL at which the other sites reach this cluster. "
            "Default: the endpoint that this command uses."),
    CLI_ROW(struct options, "remote-ca", STRING, remote_ca, NULL, 0, 0, "FILE",
            "join: the CA certificates (PEM) that the sites trust for the "
            "other cluster, instead of the system's. With --tls auto, this is "
            "that cluster's DATA/identity/ca.crt."),
    CLI_ROW(struct options, "own-ca", STRING, own_ca, NULL, 0, 0, "FILE",
            "join: the CA certificates (PEM) that the other sites trust for "
            "--own-url. Default: the CA of --tls auto if it fits, or else the "
            "system's."),
    CLI_ROW(struct options, "force", BOOL, force, NULL, 0, 0, NULL,
            "leave: proceed even if a site is behind or unreachable."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "ls: print all details as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void show(const char *item)
{
    char *id = json_text(item, "id");
    char *url = json_text(item, "url");
    char *state = json_text(item, "state");
    char *trouble = json_text(item, "trouble");

    printf("%-16s%c %-36s %-12s %8llu  %s\n", id,
           json_true(item, "own") ? '*' : ' ', url, state,
           (unsigned long long)json_u64(item, "owed"), trouble);
    free(id);
    free(url);
    free(state);
    free(trouble);
}

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", SITE_PATH, NULL, &json, err);
    const char *item =
        rc == 0 ? json_item((const char *)json.data, "sites", 0) : NULL;

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0 && item == NULL) {
        puts("This cluster is in no site group.");
    } else if (rc == 0) {
        printf("%-17s %-36s %-12s %8s\n", "SITE", "URL", "STATE", "OWED");
        for (; item != NULL; item = json_next(item)) {
            show(item);
        }
    }
    buf_free(&json);
    return rc;
}

static int join(const struct options *o, const char *url, struct err *err)
{
    struct buf json = {0}, secret = {0}, body = {0};
    char *endpoint;
    int rc;

    if (o->access_key == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--access-key is needed");
    }
    endpoint = cli_admin_endpoint(&o->common, o->data);
    buf_char(&body, '{');
    rc = remote_ca_put(&body, "ca", "--remote-ca", o->remote_ca, err);
    rc = rc == 0 ? remote_ca_put(&body, "own_ca", "--own-ca", o->own_ca, err)
                 : rc;
    rc = rc == 0 ? remote_secret_read(o->secret_file, &secret, err) : rc;
    if (rc == 0) {
        put_json_member(&body, "url", url, false);
        put_json_member(&body, "region", o->region, false);
        put_json_member(&body, "access_key", o->access_key, false);
        put_json_member(&body, "secret", (const char *)secret.data, false);
        put_json_member(&body, "own_url",
                        o->own_url != NULL ? o->own_url
                        : endpoint != NULL ? endpoint
                                           : "",
                        true);
        buf_char(&body, '}');
        rc = cli_tell(&o->common, o->data, SITE_PATH, NULL, body.data, body.len,
                      &json, err);
    }
    if (rc == 0) {
        puts(
            "This cluster has joined. godwit site ls shows when all sites are "
            "synced.");
    }
    buf_wipe(&secret);
    buf_wipe(&body);
    buf_free(&json);
    free(endpoint);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(o, err);
    }
    if (rest == 2 && strcmp(argv[1], "join") == 0) {
        return join(o, argv[2], err);
    }
    if (strcmp(argv[1], "leave") == 0) {
        const char *const pairs[] = {"id", rest == 2 ? argv[2] : NULL, "force",
                                     o->force ? "true" : NULL, NULL};
        return cli_order(&o->common, o->data, "DELETE", SITE_PATH, pairs, err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, join URL --access-key KEY, or leave [SITE]");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_site, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_site = {
    "site",
    "ls | join URL --access-key KEY | leave [SITE]",
    "keep users, buckets and objects in sync across several clusters",
    "A site group consists of up to three clusters, called sites. They share "
    "their buckets, objects, bucket settings, users, groups, policies and "
    "access keys. Clients can write to any site, and the later change wins.\n\n"
    "join adds this cluster to the group that the cluster at URL belongs to, "
    "or forms a new group with that cluster. It enables versioning in all "
    "buckets. If a bucket has different owners in the two clusters, join fails "
    "and changes nothing.\n\n"
    "ls shows each site, how many changes it has yet to send or apply, and one "
    "reason for a failure. A star marks this cluster.\n\n"
    "leave removes this cluster, or the one with the id SITE, from the group. "
    "Every cluster keeps its data.",
    table,
    run,
};
