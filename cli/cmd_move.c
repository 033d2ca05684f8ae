/* godwit move: buckets of another store, with all that is in them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/cli.h"
#include "cli/move_settings.h"
#include "cli/move_users.h"
#include "cli/move_versions.h"
#include "cli/stores.h"
#include "cli/upload.h"
#include "client/s3_client.h"

#define MIB ((uint64_t)1 << 20)

struct options {
    struct cli_options common;
    char *from_profile, *from_endpoint, *users;
    uint64_t parallel, part_bytes;
    bool check;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "from-profile", STRING, from_profile, NULL, 0, 0,
            "NAME",
            "The other store, as a profile in the credentials file that has an "
            "endpoint_url."),
    CLI_ROW(struct options, "from-endpoint", STRING, from_endpoint, NULL, 0, 0,
            "URL", "The address of the other store."),
    CLI_ROW(struct options, "users", STRING, users, NULL, 0, 0, "DIR",
            "Create MinIO's users, groups and access keys here. DIR is what "
            "`mc admin cluster iam export` wrote, unzipped."),
    CLI_ROW(struct options, "parallel", UINT, parallel, "16", 1,
            UPLOAD_PARALLEL_MAX, "N", "Number of objects to copy in parallel."),
    CLI_ROW(struct options, "part-size", SIZE, part_bytes, "16MiB", 5 * MIB,
            5120 * MIB, "BYTES", "Size of the parts of large objects."),
    CLI_ROW(struct options, "check", BOOL, check, NULL, 0, 0, NULL,
            "Only count what is missing in this store, and exit with 1 if "
            "anything is."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* "godwit move: photos/2026/a.jpg: why" */
static void tell(const char *bucket, const char *what, int rc,
                 const struct err *why)
{
    struct err err = *why;

    err_wrap(&err, rc, "%s/%s", bucket, what);
    cli_fail(&cli_move, ERR_IO, &err);
}

static void print_counts(const char *bucket, const struct move_counts *c)
{
    char bytes[24];

    printf("%-24s %12llu %12llu %10s %12llu %8llu\n", bucket,
           (unsigned long long)c->same, (unsigned long long)c->copied,
           cli_size(c->bytes, true, bytes), (unsigned long long)c->changed_here,
           (unsigned long long)c->failed);
    fflush(stdout);
}

/* Gives whether all of it is here afterwards. */
static int move_one(const struct options *o, const struct cli_store *from,
                    const struct cli_store *to, const char *bucket, bool *whole,
                    struct err *err)
{
    struct move_source source = {.client = from->client,
                                 .bucket = bucket,
                                 .check = o->check,
                                 .tell = tell};
    const struct upload_options upload = {.client = to->client,
                                          .endpoint = to->endpoint,
                                          .parallel = (unsigned)o->parallel,
                                          .part_bytes = o->part_bytes,
                                          .multipart_min = 2 * o->part_bytes};
    struct move_counts counts = {0};
    int rc = move_bucket(from->client, to->client, bucket, !o->check,
                         &source.versioned, &source.locked, err);

    if (rc == 0) {
        rc = move_versions(&source, &upload, &counts, err);
        print_counts(bucket, &counts);
    }
    /* Last, as its rules count for what is put. */
    if (rc == 0 && !o->check &&
        move_settings(from->client, to->client, bucket, tell) > 0) {
        *whole = false;
    }
    if (counts.failed + counts.changed_here > 0 ||
        (o->check && counts.copied > 0)) {
        *whole = false;
    }
    return rc != 0 ? err_wrap(err, rc, "%s", bucket) : 0;
}

static int move_all(const struct options *o, const struct cli_store *from,
                    const struct cli_store *to, bool *whole, struct err *err)
{
    struct s3_buckets buckets;
    int rc = s3_client_list_buckets(from->client, &buckets, err);

    if (rc != 0) {
        return err_wrap(err, rc, "%s", from->endpoint);
    }
    for (size_t i = 0; i < buckets.count && rc == 0; i++) {
        rc = move_one(o, from, to, buckets.items[i].name, whole, err);
    }
    s3_buckets_free(&buckets);
    return rc;
}

/* The @count buckets of @names; all if there is none. */
static int move_buckets(const struct options *o, const struct cli_store *to,
                        char **names, int count, bool *whole, struct err *err)
{
    struct cli_store from = {0};
    int rc = cli_store_open(&o->common, o->from_profile, o->from_endpoint,
                            &from, err);

    if (rc == 0 && strcmp(from.endpoint, to->endpoint) == 0) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: source and target are the same store", from.endpoint);
    }
    if (rc == 0) {
        printf("%-24s %12s %12s %10s %12s %8s\n", "BUCKET", "HERE BEFORE",
               o->check ? "MISSING" : "COPIED", "BYTES", "CHANGED HERE",
               "FAILED");
        if (count == 0) {
            rc = move_all(o, &from, to, whole, err);
        }
        for (int i = 0; i < count && rc == 0; i++) {
            rc = move_one(o, &from, to, names[i], whole, err);
        }
    }
    cli_store_close(&from);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    bool has_store = o->from_profile != NULL || o->from_endpoint != NULL;
    struct cli_store to = {0};
    bool whole = true;
    int rc;

    if (!has_store && (o->users == NULL || rest > 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--from-profile or --from-endpoint is required");
    }
    rc = cli_store_open(&o->common, NULL, NULL, &to, err);
    if (rc == 0 && o->users != NULL) {
        rc = move_users(o->users, to.client, o->check, &whole, err);
    }
    if (rc == 0 && has_store) {
        rc = move_buckets(o, &to, argv + 1, rest, &whole, err);
    }
    cli_store_close(&to);
    return rc == 0 && !whole
               ? err_set(err, ERR_IO, "the move is incomplete: see above")
               : rc;
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_move, &o, argc, argv, 0, 1000, act);
}

const struct cli_command cli_move = {
    "move",
    "--from-profile NAME [BUCKET ...] | --users DIR",
    "import buckets and users from another store",
    "Copy the named buckets, or all buckets, from another S3 store to this "
    "one. This includes bucket settings, and all versions and delete markers "
    "in their order, with metadata, tags, retention and legal holds. The other "
    "store is not changed.\n\n"
    "Each run copies only what is missing. So run it while clients still use "
    "the other store, switch them over, and run it again for the last changes. "
    "Objects that were changed in this store are reported and not overwritten. "
    "--check compares without copying.",
    table,
    run,
};
