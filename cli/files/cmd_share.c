/* godwit share: prints a presigned URL for one object. */
#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/link.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/unseal.h"
#include "client/credentials.h"
#include "client/http_endpoint.h"
#include "client/s3_client.h"
#include "crypto/requests/sigv4.h"

struct options {
    struct cli_options common;
    uint64_t expires_ms;
    char *version;
    bool upload;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "expires", DURATION, expires_ms, "1h", 1000,
            (uint64_t)SIGV4_EXPIRES_MAX_S * 1000, "TIME",
            "How long the link is valid; at most 7d."),
    CLI_TEXT("version-id", version, "ID",
             "Link to this version instead of the current one."),
    CLI_FLAG("upload", upload,
             "Make a link that accepts a PUT of this key instead of a GET."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_link(const struct options *o, const struct cli_target *t,
                       const struct http_endpoint *e,
                       const struct credentials *keys)
{
    const struct link l = {.method = o->upload ? "PUT" : "GET",
                           .bucket = t->bucket,
                           .key = t->key,
                           .version = o->version,
                           .now_ms = clock_real_ms() / 1000 * 1000,
                           .expires_ms = o->expires_ms / 1000 * 1000};
    char *url = link_sign(&l, e, keys), expires[TEXT_TIME_MAX];

    text_iso8601(l.now_ms + l.expires_ms, expires);
    if (result_texts(o->common.json, STRINGS("url", url, "method", l.method,
                                             "expires", expires))) {
        puts(url);
    }
    free(url);
}

/* An empty or archived object has no bytes to show, and gets no warning. */
static void warn_if_sealed(struct s3_client *c, const struct cli_target *t,
                           const char *version)
{
    struct buf first = {0};
    const struct s3_get g = {.bucket = t->bucket,
                             .key = t->key,
                             .version = version,
                             .length = UNSEAL_SNIFF,
                             .into = &first};
    struct err ignored;

    if (s3_client_get_object(c, &g, &ignored) == 0 &&
        unseal_is_sealed(first.data, first.len)) {
        warnings_print(
            "the object is sealed, so the link gives ciphertext; for "
            "plaintext, use the endpoint of godwit proxy");
    }
    buf_free(&first);
}

/* Signing needs no server. Asking it keeps a mistyped name from becoming a link
 * that fails only for its recipient. */
static int check_readable(const struct options *o, const struct cli_target *t,
                          struct err *err)
{
    struct s3_client *c;
    int rc = cli_open(&o->common, &c, err);

    if (rc != 0) {
        return rc;
    }
    rc = s3_client_head_version(c, t->bucket, t->key, o->version, NULL, err);
    if (rc == 0) {
        warn_if_sealed(c, t, o->version);
    }
    s3_client_free(c);
    return rc != 0 ? err_wrap(err, rc, "s3://%s/%s", t->bucket, t->key) : 0;
}

static int share(const struct options *o, const struct cli_target *t,
                 struct err *err)
{
    struct credentials keys;
    struct http_endpoint e;
    int rc = cli_credentials(&o->common, &keys, err);

    if (rc != 0) {
        return rc;
    }
    rc = http_endpoint_parse(keys.endpoint, &e, err);
    if (rc == 0) {
        print_link(o, t, &e, &keys);
        if (keys.session_token != NULL) {
            warnings_print("the link ends with your session");
        }
        http_endpoint_free(&e);
    }
    credentials_free(&keys);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct cli_target t;
    int rc;

    if (o->upload && o->version != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--version-id cannot be combined with --upload");
    }
    rc = cli_object(argv[rest], false, &t, err);
    if (rc != 0) {
        return rc;
    }
    if (!o->upload) {
        rc = check_readable(o, &t, err);
    } else if (text_ends(t.key, "/")) {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "%s: names a folder, but a link takes one object; add its name",
            argv[rest]);
    }
    if (rc == 0) {
        rc = share(o, &t, err);
    }
    cli_target_free(&t);
    return rc;
}

const struct cli_command cli_share = {
    "share",
    "[options] s3://BUCKET/KEY",
    "print a presigned link to an object",
    "Print a presigned URL. Anyone who has it can download the object (or, "
    "with --upload, write it) with your permissions until the link expires. "
    "The link contains the address of --endpoint, so use one that the "
    "recipient can reach. A link ends early if the access key that signed it "
    "expires or is removed.",
    table,
    CLI_ACT(act, struct options, 1, 1),
};
