/* godwit bucket: how a bucket stores its bytes. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "cli/answer.h"
#include "cli/cli.h"

struct options {
    struct cli_options common;
    char *compression;
    char *ec;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "compression", STRING, compression, NULL, 0, 0,
            "zstd|off",
            "set: compress what is put from now on, where it pays, or do not. "
            "\"default\": as buckets that nothing was said of."),
    CLI_ROW(struct options, "ec", STRING, ec, NULL, 0, 0, "K+M",
            "set: the bucket's erasure code, K+M or K+L+G, such as 1+2, 4+2 or "
            "6+2+2; or \"default\"."),
    CLI_ROW_JSON(struct options),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_setting(const struct json_node *json, const char *name,
                          const char *set)
{
    printf("%-12s %s%s\n", name, answer_text(json, name),
           answer_bool(json, set) ? "" : " (default)");
}

static void print_bucket(const struct json_node *json)
{
    print_setting(json, "ec", "ec_set");
    print_setting(json, "compression", "compression_set");
    if (!answer_bool(json, "recoding.wanted")) {
        return;
    }
    if (!answer_bool(json, "recoding.here")) {
        printf(
            "recoding     pending; run this command on the catalogue's leader "
            "to see the progress\n");
        return;
    }
    answer_print(json,
                 "recoding     {recoding.objects_done:n} of "
                 "{recoding.objects:n} objects, "
                 "{recoding.bytes_done:n} of {recoding.bytes:n} bytes, about "
                 "{recoding.eta_s:n} s left");
    answer_print_if(json, "recoding.failed",
                    "; {recoding.failed:n} failed and will be retried");
    putchar('\n');
}

/* "name" or "s3://name". */
static int bucket_of(const char *text, struct cli_target *out, struct err *err)
{
    int rc = cli_target(text, false, out, err);

    if (rc == 0 && (out->bucket[0] == '\0' || out->key[0] != '\0')) {
        cli_target_free(out);
        rc =
            err_set(err, ERR_BAD_INPUT, "%s is not the name of a bucket", text);
    }
    return rc;
}

static int ask(const struct options *o, bool set, const char *name,
               struct err *err)
{
    struct cli_target t;
    int rc = bucket_of(name, &t, err);

    if (rc == 0) {
        rc = cli_show(
            &o->common, set ? "POST" : "GET", "/-/buckets",
            STRINGS("bucket", t.bucket, "compression",
                    set ? o->compression : NULL, "ec", set ? o->ec : NULL),
            print_bucket, err);
        cli_target_free(&t);
    }
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    (void)rest;
    if (strcmp(argv[1], "show") == 0) {
        rc = ask(o, false, argv[2], err);
    } else if (strcmp(argv[1], "set") == 0 &&
               (o->compression != NULL || o->ec != NULL)) {
        rc = ask(o, true, argv[2], err);
    } else {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "expected show BUCKET, or set BUCKET with at least one option");
    }
    return rc;
}

const struct cli_command cli_bucket = {
    "bucket",
    "show|set [options] BUCKET",
    "show and set a bucket's erasure code and compression",
    "show prints a bucket's erasure code and compression. set changes them for "
    "new objects. Existing objects are rewritten in the background, and show "
    "reports the progress.",
    table,
    CLI_ACT(act, struct options, 2, 2),
};
