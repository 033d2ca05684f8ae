#include "cli/devices/edge_update.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "cli/devices/edge_groups.h"
#include "cli/devices/edge_rollouts.h"
#include "cli/frame/answer.h"
#include "cli/frame/result.h"
#include "cli/frame/table.h"
#include "fleet/release.h"

/* ---- keys and signatures ---- */

/* Creates @path, so that no existing file is ever replaced, and fills it. */
static int write_new(const char *path, const struct buf *b, mode_t mode,
                     struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    int rc;

    if (fd < 0) {
        return err_errno(err, "%s", path);
    }
    close(fd);
    rc = fs_write(path, b->data, b->len, mode, err);
    if (rc != 0) {
        unlink(path);
    }
    return rc;
}

int edge_update_keygen(const struct edge_options *o, const char *path,
                       struct err *err)
{
    struct buf key = {0}, text = {0};
    uint8_t point[PKI_POINT];
    int rc;

    pki_key_new(&key, point);
    rc = write_new(path, &key, 0600, err);
    release_key_format(point, &text);
    if (rc == 0 && result_texts(o->common.json, STRINGS("file", path, "key",
                                                        (char *)text.data))) {
        printf("%s\n", (char *)text.data);
    }
    buf_wipe(&key);
    buf_free(&text);
    return rc;
}

static int sign_release(const char *key_path, struct release *r,
                        struct err *err)
{
    struct buf key = {0}, statement = {0}, signature = {0};
    int rc = text_file_value(key_path, PKI_PEM_MAX, &key, err);

    release_statement(r, &statement);
    if (rc == 0) {
        rc = pki_sign(&key, statement.data, statement.len, &signature, err);
    }
    if (rc == 0) {
        memcpy(r->signature, signature.data, signature.len);
        r->signature_len = signature.len;
    }
    buf_wipe(&key);
    buf_free(&statement);
    buf_free(&signature);
    return rc == 0 ? 0 : err_wrap(err, rc, "--key");
}

int edge_update_sign(const struct edge_options *o, const char *program,
                     struct err *err)
{
    struct buf bytes = {0}, file = {0};
    struct release r = {.arch = NULL};
    int rc;

    if (o->key == NULL || o->version == NULL || o->output == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "sign needs --key, --version and --output");
    }
    if (!release_version_ok(o->version)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--version: must be up to four numbers with dots "
                       "between them, such as 0.2.0");
    }
    rc = fs_read(program, RELEASE_SIZE_MAX, &bytes, err);
    r.arch = release_arch_of(bytes.data, bytes.len);
    if (rc == 0 && r.arch == NULL) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: not a program for x86_64, arm64 or armhf", program);
    }
    if (rc == 0) {
        snprintf(r.version, sizeof r.version, "%s", o->version);
        r.size = bytes.len;
        prim_sha256(bytes.data, bytes.len, r.sha256);
        rc = sign_release(o->key, &r, err);
    }
    if (rc == 0) {
        release_format(&r, &file);
        buf_char(&file, '\n');
        buf_append(&file, bytes.data, bytes.len);
        rc = write_new(o->output, &file, 0644, err);
    }
    if (rc == 0 &&
        result_texts(o->common.json, STRINGS("file", o->output, "version",
                                             r.version, "arch", r.arch))) {
        printf("%s: version %s for %s\n", o->output, r.version, r.arch);
    }
    buf_free(&bytes);
    buf_free(&file);
    return rc;
}

/* ---- offers ---- */

static void print_unreached(const struct json_node *json)
{
    unsigned long long left = answer_u64(json, "unreached?");

    ANSWER_EACH (d, json, "unreached_devices?") {
        answer_print(d, "{name} cannot take the update: {reason}\n");
        left--;
    }
    if (left > 0) {
        printf("%llu more devices cannot take it\n", left);
    }
}

static void print_offers(const struct edge_options *o,
                         const struct json_node *json)
{
    static const struct column columns[] = {
        {"ARCH", -7, "{arch}"},
        {"VERSION", -10, "{version}"},
        {"SHARE", 5, "{share:n}%"},
        {"DEVICES", 8, "{devices:n}"},
        {"SELECTED", 8, "{selected:n}"},
        {"UPDATED", 8, "{updated:n}"},
        {"FAILED", 8, "{failed:n}"},
        COLUMN_GAP,
        {"RELEASE", 0, "s3://{bucket}/{key}"},
        COLUMNS_END};

    if (answer_list(json, "updates")->count == 0) {
        printf("no update is offered to the group %s\n", o->group);
    } else {
        table_print(columns, json, "updates");
        ANSWER_EACH (u, json, "updates") {
            if (answer_u64(u, "halted_ms?") != 0) {
                answer_print(u,
                             "the rollout for {arch} has halted; see godwit "
                             "edge rollouts\n");
            }
        }
        print_unreached(json);
    }
}

int edge_update_offer(const struct edge_options *o, struct err *err)
{
    struct cli_target t = {NULL, NULL};
    struct answer a = {0};
    int rc = 0;

    if (o->group == NULL ||
        (o->release != NULL ? o->share == NULL
                            : o->share != NULL && strcmp(o->share, "0") != 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "usage: godwit edge update --group NAME [--release "
                       "s3://BUCKET/KEY --share PERCENT | --share 0]");
    }
    if (o->tolerate != nullptr) {
        rc = edge_rollout_validate_servers(o, "--tolerate", err);
    }
    if (rc == 0 && o->release != NULL) {
        rc = cli_object(o->release, true, &t, err);
    }
    if (rc == 0) {
        rc = cli_ask(&o->common, o->share != NULL ? "POST" : "GET",
                     "/-/devices/groups/updates",
                     STRINGS("name", o->group, "share", o->share, "tolerate",
                             o->tolerate, "bucket", t.bucket, "key", t.key),
                     &a, err);
    }
    if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        print_offers(o, a.root);
    }
    cli_target_free(&t);
    answer_free(&a);
    return rc;
}
