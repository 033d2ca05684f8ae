/* godwit link: links buckets to other stores, and shows their backlog. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli.h"
#include "client/s3_client.h"
#include "store/documents/s3_replication.h"

struct options {
    struct cli_options common;
    char *data;
    bool json;
    char *prefix;
    bool removals;
    bool both;
    uint64_t rate;
    char *hours;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_ROW(struct options, "prefix", STRING, prefix, "", 0, 0, "PREFIX",
            "add: replicate only the keys with this prefix."),
    CLI_ROW(struct options, "removals", BOOL, removals, NULL, 0, 0, NULL,
            "add: also replicate the permanent deletion of versions."),
    CLI_ROW(
        struct options, "both", BOOL, both, NULL, 0, 0, NULL,
        "add: replicate in both directions, including permanent deletions. The "
        "other store must run Godwit, and must have this store as a remote."),
    CLI_ROW(struct options, "rate", SIZE, rate, NULL, 0, INT64_MAX, "SIZE",
            "add: send at most this many bytes a second, such as 10MiB."),
    CLI_ROW(
        struct options, "hours", STRING, hours, NULL, 0, 0, "FROM-TO",
        "add: start transfers only between these hours (UTC), such as 22-6."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "ls: print all details as JSON."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void show(const char *item)
{
    uint64_t oldest = json_u64(item, "oldest_ms"), now = clock_real_ms();
    char *bucket = json_text(item, "bucket");
    char *remote = json_text(item, "remote");
    char *target = json_text(item, "target");
    char *existing = json_text(item, "existing");
    char *trouble = json_text(item, "trouble");
    char *forbidden = json_text(item, "forbidden");
    char *to = mem_printf("%s/%s", remote, target);
    char size[24], age[24] = "-";

    if (oldest != 0) {
        snprintf(age, sizeof age, "%llus",
                 (unsigned long long)(now > oldest ? now - oldest : 0) / 1000);
    }
    printf("%-24s %-32s %10llu %10s %8s %8llu  %-8s  %s\n", bucket, to,
           (unsigned long long)json_u64(item, "owed"),
           cli_size(json_u64(item, "owed_bytes"), true, size), age,
           (unsigned long long)json_u64(item, "failed"), existing,
           forbidden[0] != '\0'        ? forbidden
           : json_true(item, "paused") ? "outside its hours"
                                       : trouble);
    free(forbidden);
    free(bucket);
    free(remote);
    free(target);
    free(existing);
    free(trouble);
    free(to);
}

static int list(const struct options *o, struct err *err)
{
    struct buf json = {0};
    const char *item;
    int rc = cli_ask(&o->common, o->data, "GET", "/-/links", NULL, &json, err);

    if (rc == 0 && o->json) {
        fputs((const char *)json.data, stdout);
    } else if (rc == 0) {
        printf("%-24s %-32s %10s %10s %8s %8s  %-8s  %s\n", "BUCKET", "TO",
               "OWED", "BYTES", "OLDEST", "FAILED", "EXISTING", "");
        item = json_item((const char *)json.data, "links", 0);
        for (; item != NULL; item = json_next(item)) {
            show(item);
        }
    }
    buf_free(&json);
    return rc;
}

/* @to is REMOTE/BUCKET, or REMOTE for a bucket of the same name. */
static int write_rules(const struct options *o, const char *bucket,
                       const char *to, struct buf *b, struct err *err)
{
    size_t len = strcspn(to, "/");
    struct s3_link_plan plan = {
        .bucket = to[len] == '/' ? to + len + 1 : bucket,
        .prefix = o->prefix,
        .removals = o->removals || o->both,
        .options = {.both = o->both, .rate = o->rate}};
    char *remote;

    if (o->hours != NULL && !s3_link_hours_parse(o->hours, &plan.options)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--hours: must be two different hours, such as 22-6");
    }
    plan.remote = remote = mem_strndup(to, len);
    s3_replication_write(&plan, b);
    buf_char(b, '\0');
    free(remote);
    return 0;
}

/* Links @bucket to @to, or unlinks it if that is NULL. */
static int set_link(const struct options *o, const char *bucket, const char *to,
                    struct err *err)
{
    struct s3_client *client;
    struct buf rules = {0};
    int rc = cli_open_admin(&o->common, o->data, &client, err);

    if (rc != 0) {
        return rc;
    }
    bucket += text_starts(bucket, "s3://") ? strlen("s3://") : 0;
    if (to != NULL) {
        rc = write_rules(o, bucket, to, &rules, err);
    } else {
        rc = s3_client_delete_document(client, bucket, "replication", err);
    }
    if (rc == 0 && to != NULL) {
        rc = s3_client_put_document(client, bucket, NULL, NULL, "replication",
                                    (const char *)rules.data, err);
    }
    buf_free(&rules);
    s3_client_free(client);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return list(options, err);
    }
    if (rest == 3 && strcmp(argv[1], "add") == 0) {
        return set_link(options, argv[2], argv[3], err);
    }
    if (rest == 2 && strcmp(argv[1], "rm") == 0) {
        return set_link(options, argv[2], NULL, err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, add BUCKET REMOTE[/BUCKET], or rm BUCKET");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_link, &o, argc, argv, 1, 3, act);
}

const struct cli_command cli_link = {
    "link",
    "ls | add BUCKET REMOTE[/BUCKET] | rm BUCKET",
    "replicate buckets to other stores",
    "add replicates a bucket to a bucket in another store (see godwit remote), "
    "including existing objects and all later changes. Both buckets must be "
    "versioned. add replaces the bucket's replication rules.\n\n"
    "rm ends the replication and discards its backlog. It deletes no object. "
    "If the link was made with --both, rm ends both directions.\n\n"
    "ls shows for each linked bucket how many changes are waiting, the age of "
    "the oldest, how many have failed, and one reason for a failure. The "
    "column EXISTING says \"walking\" while the objects that predate the link "
    "are being scanned, and \"done\" afterwards.",
    table,
    run,
};
