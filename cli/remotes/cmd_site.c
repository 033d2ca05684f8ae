/* godwit site: clusters that keep their users, buckets and objects alike. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"
#include "cli/remotes/remote_ca.h"
#include "cli/remotes/remote_secret.h"
#include "store/remotes/sites/site_group.h"

/* A site that returns goes through all versions of the buckets with erasures.
 */
#define JOIN_TIMEOUT_MS 3600000

struct options {
    struct cli_options common;
    char *region;
    char *access_key;
    char *secret_file;
    char *own_url;
    char *remote_ca;
    char *own_ca;
    bool force;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_TEXT("access-key", access_key, "KEY",
             "join: root's access key at the other cluster."),
    CLI_TEXT("secret-key-file", secret_file, "FILE",
             "join: the file with the secret key for --access-key. By default "
             "the command prompts for it."),
    CLI_ROW(struct options, "remote-region", STRING, region, "us-east-1", 0, 0,
            "NAME",
            "join: the region of the other cluster, if that names none."),
    CLI_TEXT("own-url", own_url, "URL",
             "join: the URL at which the other sites reach this cluster. "
             "Default: the endpoint that this command uses."),
    CLI_TEXT("remote-ca", remote_ca, "FILE",
             "join: the CA certificates (PEM) that the sites trust for the "
             "other cluster, instead of the system's. With --tls auto, this is "
             "that cluster's DATA/identity/ca.crt."),
    CLI_TEXT("own-ca", own_ca, "FILE",
             "join: the CA certificates (PEM) that the other sites trust for "
             "--own-url. Default: the CA of --tls auto if it fits, or else the "
             "system's."),
    CLI_FLAG("force", force,
             "leave: proceed even if a site is behind or unreachable."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_sites(const struct json_node *json)
{
    static const struct column columns[] = {{"SITE", -17, NULL},
                                            {"URL", -36, "{url}"},
                                            {"STATE", -12, "{state}"},
                                            {"OWED", 8, "{owed:n}"},
                                            COLUMNS_END};

    if (answer_list(json, "sites")->count == 0) {
        puts("This cluster is in no site group.");
        return;
    }
    table_head(columns);
    ANSWER_EACH (item, json, "sites") {
        char *id = mem_printf("%-16s%c", answer_text(item, "id"),
                              answer_bool(item, "own") ? '*' : ' ');
        table_cells(columns, item, STRINGS(id));
        answer_print(item, "  {trouble}\n");
        free(id);
    }
}

static void print_joined(const struct json_node *json)
{
    if (json_at(json, "address") != NULL) {
        answer_print(json, "This site's address is now {address}.\n");
        return;
    }
    JSON_EACH (item, json, "revoked") {
        printf("Revoked while the sites were apart, and now at all sites: %s\n",
               item->text);
    }
    puts(
        "This cluster has joined. godwit site ls shows when all sites are "
        "synced.");
}

static void print_rotating(const struct json_node *json)
{
    (void)json;
    puts(
        "The sites are replacing their keys. The old keys have ended when "
        "godwit site ls shows all sites as synced.");
}

static int join(const struct options *o, const char *url, struct err *err)
{
    struct cli_options patient = o->common;
    struct buf secret = {0}, body = {0};
    struct json_writer w;
    char *endpoint;
    int rc;

    if (o->access_key == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--access-key is needed");
    }
    if (patient.answer_timeout_ms == 0) {
        patient.answer_timeout_ms = JOIN_TIMEOUT_MS;
    }
    endpoint = cli_admin_endpoint(&o->common);
    w = json_write_start(&body);
    rc = remote_ca_put(&w, "ca", "--remote-ca", o->remote_ca, err);
    rc = rc == 0 ? remote_ca_put(&w, "own_ca", "--own-ca", o->own_ca, err) : rc;
    rc = rc == 0 ? remote_secret_read(o->secret_file, &secret, err) : rc;
    if (rc == 0) {
        cli_write_texts(
            &w, STRINGS("url", url, "region", o->region, "access_key",
                        o->access_key, "secret", (const char *)secret.data,
                        "own_url", o->own_url != NULL ? o->own_url : endpoint));
        json_write_finish(&w);
        /* Without "report", release 0.8.0 answers with no members. */
        rc = cli_show_post(&patient, SITE_PATH,
                           STRINGS("report", "true", "erasures_timeout_ms",
                                   DECIMAL(patient.answer_timeout_ms / 2)),
                           &body, print_joined, err);
    }
    buf_wipe(&secret);
    buf_wipe(&body);
    free(endpoint);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return cli_show(&o->common, "GET", SITE_PATH, NULL, print_sites, err);
    }
    if (rest == 2 && strcmp(argv[1], "join") == 0) {
        return join(o, argv[2], err);
    }
    if (rest == 1 && strcmp(argv[1], "rotate") == 0) {
        return cli_show(&o->common, "POST", SITE_ROTATE_PATH, NULL,
                        print_rotating, err);
    }
    if (strcmp(argv[1], "leave") == 0) {
        return cli_show(&o->common, "DELETE", SITE_PATH,
                        STRINGS("id", rest == 2 ? argv[2] : NULL, "force",
                                o->force ? "true" : NULL),
                        NULL, err);
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "expected ls, join URL --access-key KEY, rotate, or leave [SITE]");
}

static const struct cli_verb verbs[] = {
    {"ls",
     "Show each site, and the changes that it has yet to send or apply. A star "
     "marks this cluster."},
    {"join URL --access-key KEY",
     "Join the group of the cluster at URL, or form one with it. This enables "
     "versioning in all buckets. If a bucket has different owners in the two "
     "clusters, join fails and changes nothing. Repeat it with another "
     "--own-url to change this site's address."},
    {"rotate", "Replace the secret keys that the sites use with each other."},
    {"leave [SITE]",
     "Remove this cluster, or the one with the id SITE, from the group. Every "
     "cluster keeps its data."},
    {NULL, NULL},
};

const struct cli_command cli_site = {
    "site",
    NULL,
    "keep users, buckets and objects in sync across several clusters",
    "A site group consists of up to three clusters, called sites. They share "
    "their buckets, objects, bucket settings and rules, users, groups, "
    "policies and access keys. Clients can write to any site, and the later "
    "change wins.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    CLI_OTHER_NAMES("secret-file", "secret-key-file"),
    .verbs = verbs,
};
