#include "crypto/tls/ca_bundle.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"

#define FILE_MAX                                                \
    ((size_t)1 << 20) /* comments may surround the certificates \
                       */
#define BEGIN "-----BEGIN "

static BIO *bio_new(void)
{
    BIO *bio = BIO_new(BIO_s_mem());

    CHECK(bio != NULL);
    return bio;
}

/* Returns what was written to @bio, and frees it. */
static char *bio_finish(BIO *bio)
{
    char *p = NULL;
    long len = BIO_get_mem_data(bio, &p);
    char *text = mem_strndup(len > 0 ? p : "", len > 0 ? (size_t)len : 0);

    BIO_free(bio);
    return text;
}

/* Returns false unless @der is exactly one certificate. */
static bool add_der(const uint8_t *der, size_t len, struct buf *out)
{
    const uint8_t *at = der;
    X509 *cert = len > 0 ? d2i_X509(NULL, &at, (long)len) : NULL;
    bool good = cert != NULL && at == der + len;

    if (good) {
        BIO *bio = bio_new();
        char *pem;
        CHECK(PEM_write_bio_X509(bio, cert) == 1);
        pem = bio_finish(bio);
        buf_str(out, pem);
        free(pem);
    }
    X509_free(cert);
    ERR_clear_error();
    return good;
}

/* Returns false unless the @len bytes at @block begin with a certificate. */
static bool add_block(const char *block, size_t len, struct buf *out)
{
    BIO *bio = BIO_new_mem_buf(block, (int)len);
    char *name = NULL, *header = NULL;
    uint8_t *der = NULL;
    long der_len = 0;
    bool good = PEM_read_bio(bio, &name, &header, &der, &der_len) == 1 &&
                add_der(der, (size_t)der_len, out);

    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_free(der);
    BIO_free(bio);
    ERR_clear_error();
    return good;
}

static int add_blocks(const char *text, struct buf *out, struct err *err)
{
    const char *next = strstr(text, BEGIN);

    if (strstr(text, "PRIVATE KEY-") != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "contains a private key; give only certificates");
    }
    if (next == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "contains no certificate in PEM form");
    }
    for (unsigned n = 1; next != NULL; n++) {
        const char *block = next;
        next = strstr(block + 1, BEGIN);
        if (!text_starts(block, BEGIN "CERTIFICATE-")) {
            return err_set(err, ERR_BAD_INPUT,
                           "PEM block %u is %s; give only certificates", n,
                           text_starts(block, BEGIN "X509 CRL-")
                               ? "a revocation list"
                               : "not a plain certificate");
        }
        if (!add_block(block,
                       next != NULL ? (size_t)(next - block) : strlen(block),
                       out)) {
            return err_set(err, ERR_BAD_INPUT, "certificate %u is damaged", n);
        }
    }
    return 0;
}

/* Moves @bundle to @out if @rc is 0 and it is small enough. */
static int finish(int rc, struct buf *bundle, struct buf *out, struct err *err)
{
    if (rc == 0 && bundle->len > CA_BUNDLE_MAX) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the certificates take more than %zu KiB; give only the "
                     "CA of that store",
                     CA_BUNDLE_MAX >> 10);
    }
    if (rc == 0) {
        buf_append(out, bundle->data, bundle->len);
    }
    buf_free(bundle);
    return rc;
}

int ca_bundle_of_text(const char *text, struct buf *out, struct err *err)
{
    struct buf bundle = {0};

    return finish(add_blocks(text, &bundle, err), &bundle, out, err);
}

int ca_bundle_of_file(const char *path, struct buf *out, struct err *err)
{
    struct buf file = {0}, bundle = {0};
    int rc = fs_read(path, FILE_MAX, &file, err);

    if (rc != 0) {
        buf_wipe(&file);
        return rc;
    }
    if (text_file_is_utf16(file.data, file.len)) {
        rc = err_set(err, ERR_BAD_INPUT, TEXT_FILE_NOT_UTF8);
    } else if (!add_der(file.data, file.len, &bundle)) {
        text_file_unmark(&file);
        rc = add_blocks((const char *)file.data, &bundle, err);
    }
    buf_wipe(&file);
    rc = finish(rc, &bundle, out, err);
    return rc == 0 ? 0 : err_wrap(err, rc, "%s", path);
}

static void describe(const X509 *cert, struct json_writer *w)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    char hex[2 * EVP_MAX_MD_SIZE + 1];
    unsigned len = 0;
    BIO *bio = bio_new();
    struct tm tm;
    time_t end_s =
        ASN1_TIME_to_tm(X509_get0_notAfter(cert), &tm) == 1 ? timegm(&tm) : 0;
    char *subject;

    X509_NAME_print_ex(bio, X509_get_subject_name(cert), 0, XN_FLAG_RFC2253);
    subject = bio_finish(bio);
    CHECK(X509_digest(cert, EVP_sha256(), digest, &len) == 1);
    json_write_object(w, NULL);
    json_write_text(w, "subject", subject);
    json_write_text(w, "sha256", text_hex(digest, len, hex));
    json_write_u64(w, "expires_ms", end_s > 0 ? (uint64_t)end_s * 1000 : 0);
    json_write_end(w);
    free(subject);
}

void ca_bundle_describe(const char *bundle, struct json_writer *w,
                        const char *name)
{
    BIO *bio = BIO_new_mem_buf(bundle, -1);
    X509 *cert;

    json_write_array(w, name);
    while ((cert = PEM_read_bio_X509(bio, NULL, NULL, NULL)) != NULL) {
        describe(cert, w);
        X509_free(cert);
    }
    json_write_end(w);
    BIO_free(bio);
    ERR_clear_error();
}
