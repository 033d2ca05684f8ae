#include "cli/edge_update.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/fs.h"
#include "base/json.h"
#include "base/text_file.h"
#include "cli/edge_groups.h"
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

int edge_update_keygen(const char *path, struct err *err)
{
    struct buf key = {0}, text = {0};
    uint8_t point[PKI_POINT];
    int rc;

    pki_key_new(&key, point);
    rc = write_new(path, &key, 0600, err);
    if (rc == 0) {
        release_key_format(point, &text);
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
    if (rc == 0) {
        printf("%s: version %s for %s\n", o->output, r.version, r.arch);
    }
    buf_free(&bytes);
    buf_free(&file);
    return rc;
}

/* ---- offers ---- */

static void print_offer(const char *offer)
{
    char *arch = json_text(offer, "arch");
    char *version = json_text(offer, "version");
    char *bucket = json_text(offer, "bucket"), *key = json_text(offer, "key");

    printf("%-7s %-10s %4llu%% %8llu %8llu %8llu %8llu  s3://%s/", arch,
           version, (unsigned long long)json_u64(offer, "share"),
           (unsigned long long)json_u64(offer, "devices"),
           (unsigned long long)json_u64(offer, "selected"),
           (unsigned long long)json_u64(offer, "updated"),
           (unsigned long long)json_u64(offer, "failed"), bucket);
    cli_print_name(key);
    printf("\n");
    free(arch);
    free(version);
    free(bucket);
    free(key);
}

static void print_unreached(const char *json)
{
    uint64_t left = json_u64(json, "unreached");

    for (const char *d = json_item(json, "unreached_devices", 0); d != NULL;
         d = json_next(d), left--) {
        char *name = json_text(d, "name"), *reason = json_text(d, "reason");
        printf("%s cannot take the update: %s\n", name, reason);
        free(name);
        free(reason);
    }
    if (left > 0) {
        printf("%llu more devices cannot take it\n", (unsigned long long)left);
    }
}

static void print_offers(const struct edge_options *o, const char *json)
{
    const char *offer = json_item(json, "updates", 0);

    if (o->json) {
        fputs(json, stdout);
    } else if (offer == NULL) {
        printf("no update is offered to the group %s\n", o->group);
    } else {
        printf("%-7s %-10s %5s %8s %8s %8s %8s  %s\n", "ARCH", "VERSION",
               "SHARE", "DEVICES", "SELECTED", "UPDATED", "FAILED", "RELEASE");
        for (; offer != NULL; offer = json_next(offer)) {
            print_offer(offer);
        }
        print_unreached(json);
    }
}

int edge_update_offer(const struct edge_options *o, struct err *err)
{
    struct cli_target t = {NULL, NULL};
    struct buf json = {0};
    int rc = 0;

    if (o->group == NULL ||
        (o->release != NULL ? o->share == NULL
                            : o->share != NULL && strcmp(o->share, "0") != 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "usage: godwit edge update --group NAME [--release "
                       "s3://BUCKET/KEY --share PERCENT | --share 0]");
    }
    if (o->release != NULL) {
        rc = cli_object(o->release, true, &t, err);
    }
    if (rc == 0) {
        /* The list ends at the first name that is NULL. */
        const char *const pairs[] = {"name",
                                     o->group,
                                     o->share != NULL ? "share" : NULL,
                                     o->share,
                                     t.bucket != NULL ? "bucket" : NULL,
                                     t.bucket,
                                     "key",
                                     t.key,
                                     NULL};
        rc = cli_ask(&o->common, o->data, o->share != NULL ? "POST" : "GET",
                     "/-/devices/groups/updates", pairs, &json, err);
    }
    if (rc == 0) {
        print_offers(o, (char *)json.data);
    }
    cli_target_free(&t);
    buf_free(&json);
    return rc;
}
