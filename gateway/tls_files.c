#include "gateway/tls_files.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "crypto/tls/pki.h"
#include "gateway/tls_cert.h"
#include "store/health/frontend.h"
#include "store/jobs/job.h"
#include "store/options.h"

#define LOOK_MS 5000
#define PEM_MAX ((size_t)1 << 20)
/* Automatic renewal begins earlier than either limit. */
#define WARNING_MAX_MS ((uint64_t)14 * 86400 * 1000)
#define WARNING_SHARE 10 /* the last tenth of its life */

static const struct alarm_kind expiring = {
    "certificate-expiring",
    "The certificate of --tls-cert expires soon, or is not valid now.",
    "Put a new certificate into its file, or correct the server's clock."};

struct tls_files {
    const char *cert, *key;
    const char *password; /* of the key, or NULL */
    bool reloads;
    struct job *told; /* of each new certificate */
    /* Of what was last looked at, good or not; the thread's once it runs. */
    uint8_t digest[DIGEST_MAX];
    struct err why; /* it was refused; "": it was not */
};

static int read_file(const char *field, const char *path, struct buf *out,
                     struct digest *d, struct err *err)
{
    int rc = text_file_read_bytes(path, PEM_MAX, out, err);

    digest_update(d, out->data, out->len);
    return rc != 0 ? err_wrap(err, rc, "%s", field) : 0;
}

/* Show what the files say unless it is the same as last time. *@changed tells
 * whether it was another. */
static int load(struct tls_files *f, bool *changed, struct err *err)
{
    uint8_t digest[DIGEST_MAX] = {0};
    struct buf cert = {0}, key = {0};
    struct digest d;
    int rc;

    digest_init(&d, DIGEST_SHA256);
    rc = read_file("tls-cert", f->cert, &cert, &d, err);
    if (rc == 0) {
        rc = read_file("tls-key", f->key, &key, &d, err);
    }
    digest_final(&d, digest);
    *changed = memcmp(digest, f->digest, sizeof digest) != 0;
    memcpy(f->digest, digest, sizeof digest);
    if (rc == 0 && *changed && f->password != NULL) {
        rc = err_wrap(err, pki_unlock_key(&key, f->password, err),
                      "tls-key %s, MINIO_CERT_PASSWD", f->key);
    }
    if (rc == 0 && *changed &&
        (rc = tls_cert_show(TLS_OPERATOR, &cert, &key, err)) != 0) {
        rc = err_wrap(err, rc, "tls-cert %s, tls-key %s", f->cert, f->key);
    }
    buf_free(&cert);
    buf_wipe(&key);
    return rc;
}

static void reload(struct tls_files *f, bool asked)
{
    struct err err = {{0}};
    bool changed;
    int rc = load(f, &changed, &err);

    if (rc == 0 && !changed) {
        err = f->why; /* what was wrong with it still is */
    }
    if (err.text[0] == '\0' && changed) {
        job_wake(f->told);
        log_line(LOG_INFO, "https certificate loaded", "file", f->cert, NULL);
    } else if (err.text[0] == '\0' && asked) {
        log_line(LOG_INFO, "https certificate is unchanged", "file", f->cert,
                 NULL);
    } else if (asked || strcmp(err.text, f->why.text) != 0) {
        log_errf(LOG_WARN, "https certificate refused, keeping the current one",
                 "%s", err.text);
    }
    f->why = err;
}

static void check_validity(const struct tls_files *f)
{
    uint64_t now = clock_real_ms(), from, until, warning;
    char texts[2][TEXT_TIME_MAX];

    tls_cert_validity(TLS_OPERATOR, &from, &until);
    frontend_set_certificate(&(struct certificate_record){from, until, f->why});
    warning = (until - from) / WARNING_SHARE;
    warning = warning < WARNING_MAX_MS ? warning : WARNING_MAX_MS;
    if (now >= from && now + warning < until) {
        alarm_clear(&expiring, 0);
    } else {
        alarm_raise(&expiring, 0,
                    "The one in use, from %s, is valid from %s until %s.",
                    f->cert, text_iso8601(from, texts[0]),
                    text_iso8601(until, texts[1]));
    }
}

int tls_files_open(const struct server_options *o, struct tls_files **out,
                   struct err *err)
{
    struct tls_files *f = mem_alloc(sizeof *f);
    bool changed;
    int rc;

    f->cert = o->tls_cert;
    f->key = o->tls_key;
    f->password = o->minio.key_password;
    rc = load(f, &changed, err);
    if (rc != 0) {
        free(f);
        return rc;
    }
    *out = f;
    return 0;
}

/* What comes through a pipe comes once, and who reads it again may wait for
 * ever. */
static bool can_be_read_again(const char *path)
{
    struct stat st;

    return stat(path, &st) != 0 || S_ISREG(st.st_mode);
}

static uint64_t look(void *arg, bool asked)
{
    struct tls_files *f = arg;

    if (f->reloads) {
        reload(f, asked);
    }
    check_validity(f);
    return LOOK_MS;
}

void tls_files_start(struct tls_files *f, struct job *told)
{
    f->told = told;
    f->reloads = can_be_read_again(f->cert) && can_be_read_again(f->key);
    tls_cert_keep(TLS_OPERATOR, look, f);
}

void tls_files_free(struct tls_files *f)
{
    free(f);
}
