/* godwit mb: make a bucket. */

#include "base/err.h"
#include "base/names.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/transfer/buckets.h"
#include "client/s3_client.h"

struct options {
    struct cli_options common;
    bool ignore_existing;
};

static const struct config_row table[] = {
    CLI_FLAG("ignore-existing", ignore_existing,
             "Succeed even if the bucket already exists."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct cli_target t = {NULL, NULL};
    struct s3_client *c = NULL;
    int rc = buckets_name(argv[rest], &t, err);

    rc = rc == 0 ? cli_open(&o->common, &c, err) : rc;
    if (rc == 0 && (rc = buckets_make(c, t.bucket, err)) != 0) {
        err_wrap(err, rc, "%s", argv[rest]);
    }
    if (rc == 0 || (rc == ERR_BUCKET_EXISTS && o->ignore_existing)) {
        struct result r;

        json_write_bool(result_start(&r, STRINGS("bucket", t.bucket)),
                        "created", rc == 0);
        result_finish(&r, o->common.json);
        rc = 0;
    }
    s3_client_free(c);
    cli_target_free(&t);
    return rc;
}

const struct cli_command cli_mb = {
    "mb",
    "[options] s3://BUCKET",
    "make a bucket",
    "Make a bucket.",
    table,
    CLI_ACT(act, struct options, 1, 1),
};
