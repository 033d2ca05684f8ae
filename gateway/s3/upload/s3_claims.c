#include "gateway/s3/upload/s3_claims.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/s3/blank_header.h"
#include "crypto/base64.h"
#include "crypto/requests/aws_chunked.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"

/* ---- reading ---- */

static bool read_md5(struct request *r, struct s3_claims *c)
{
    const char *text = request_header(r, "content-md5");
    uint8_t raw[24];
    size_t len = 0;

    if (text == NULL) {
        return true;
    }
    if (strlen(text) > 24 || !base64_read(text, strlen(text), raw, &len) ||
        len != sizeof c->md5_given) {
        return reply_refuse(r, S3_InvalidDigest,
                            "The Content-MD5 you specified is not valid.");
    }
    memcpy(c->md5_given, raw, sizeof c->md5_given);
    c->has_md5 = true;
    return true;
}

/* @has: one was told before. */
static bool set_kind(struct request *r, struct s3_claims *c, bool *has,
                     enum digest_kind kind)
{
    if (*has && c->kind != kind) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "Expecting a single x-amz-checksum- header. Multiple "
            "checksum Types are not allowed.");
    }
    *has = true;
    c->kind = kind;
    return true;
}

static bool read_header(struct request *r, struct s3_claims *c, bool *has,
                        const struct sigv4_header *h)
{
    uint8_t raw[S3_CHECKSUM_TEXT];
    size_t len = 0;
    enum digest_kind kind;

    /* An empty checksum is a failed computation rather than an unset option,
     * and only MinIO stores the data unchecked. */
    if ((blank_header(h->name, h->value) && dialect_is_minio(r)) ||
        strcasecmp(h->name, "x-amz-checksum-algorithm") == 0 ||
        strcasecmp(h->name, "x-amz-checksum-type") == 0 ||
        strcasecmp(h->name, "x-amz-checksum-mode") == 0) {
        return true;
    }
    if (!s3_checksum_kind(h->name, &kind)) {
        return reply_refuse(r, S3_InvalidRequest,
                            "%s: the checksum algorithm is not supported",
                            h->name);
    }
    if (strlen(h->value) >= sizeof c->given ||
        !base64_read(h->value, strlen(h->value), raw, &len) ||
        len != digest_size(kind)) {
        return reply_refuse(r, S3_InvalidRequest,
                            "Value for %s header is invalid.", h->name);
    }
    if (!set_kind(r, c, has, kind)) {
        return false;
    }
    memcpy(c->given, h->value, strlen(h->value) + 1);
    return true;
}

/* x-amz-trailer: one name or several with commas; one may be a checksum. */
static bool read_trailer_names(struct request *r, struct s3_claims *c,
                               bool *has)
{
    const char *p = request_header(r, "x-amz-trailer");

    while (p != NULL && *p != '\0') {
        size_t len = strcspn(p, ",");
        char name[64];
        enum digest_kind kind;
        size_t skip = strspn(p, " ");
        if (len - skip < sizeof name && skip <= len) {
            memcpy(name, p + skip, len - skip);
            name[len - skip] = '\0';
            name[strcspn(name, " ")] = '\0';
            if (s3_checksum_kind(name, &kind)) {
                if (!set_kind(r, c, has, kind)) {
                    return false;
                }
                c->in_trailer = true;
            }
        }
        p += len;
        p += *p == ',';
    }
    return true;
}

bool s3_claims_read(struct request *r, struct s3_claims *out)
{
    bool has = false;

    if (!read_md5(r, out)) {
        return false;
    }
    for (size_t i = 0; i < r->header_count; i++) {
        if (strncasecmp(r->headers[i].name, "x-amz-checksum-", 15) == 0 &&
            !read_header(r, out, &has, &r->headers[i])) {
            return false;
        }
    }
    if (sigv4_is_streaming(&r->auth) && !read_trailer_names(r, out, &has)) {
        return false;
    }
    if (!has) {
        out->kind = DIGEST_CRC64NVME;
    }
    /* The fields of a form are no body that could be signed. */
    out->has_sha256 =
        r->op != S3_OP_PostObject && r->auth.payload == SIGV4_PAYLOAD_SHA256;
    if (out->has_sha256) {
        digest_init(&out->sha256, DIGEST_SHA256);
    }
    digest_init(&out->md5, DIGEST_MD5);
    digest_init(&out->check, out->kind);
    return true;
}

void s3_claims_free(struct s3_claims *c)
{
    digest_free(&c->md5);
    digest_free(&c->sha256);
    digest_free(&c->check);
}

bool s3_claims_take_kind(struct s3_claims *c, struct request *r,
                         const void *attrs, size_t len)
{
    char *name = s3_attrs_get(attrs, len, "x-amz-checksum-algorithm");
    enum digest_kind kind;
    bool good = true;

    if (name != NULL && digest_kind_parse(name, &kind) && kind != c->kind) {
        good = c->given[0] == '\0' && !c->in_trailer;
        if (good) {
            digest_free(&c->check);
            digest_init(&c->check, kind);
            c->kind = kind;
        } else {
            reply_error(r, S3_InvalidRequest,
                        "Checksum Type mismatch occurred, expected checksum "
                        "Type: %s, actual checksum Type: %s",
                        name, digest_name(c->kind));
        }
    }
    free(name);
    return good;
}

void s3_claims_skip_md5(struct s3_claims *c)
{
    CHECK(c->p == NULL);
    c->skips_md5 = !c->has_md5;
}

/* ---- judging ---- */

void s3_claims_begin(struct s3_claims *c, const void *p, size_t len)
{
    if (!c->skips_md5) {
        md5_begin(&c->bytes, &c->md5, p, len);
    }
    c->p = p;
    c->len = len;
}

/* All digests but the MD5. */
static void update_others(struct s3_claims *c, const void *p, size_t len)
{
    if (c->kind == DIGEST_CRC64NVME) {
        c->crc64 = digest_update_crc64(&c->check, p, len);
    } else {
        digest_update(&c->check, p, len);
    }
    if (c->has_sha256) {
        digest_update(&c->sha256, p, len);
    }
}

void s3_claims_end(struct s3_claims *c)
{
    update_others(c, c->p, c->len);
    if (!c->skips_md5) {
        md5_end(&c->bytes);
    }
}

const uint64_t *s3_claims_crc64(const struct s3_claims *c)
{
    return c->kind == DIGEST_CRC64NVME ? &c->crc64 : NULL;
}

void s3_claims_cancel(struct s3_claims *c)
{
    if (!c->skips_md5) {
        md5_cancel(&c->bytes);
    }
}

void s3_claims_update_each(const struct s3_claimed claimed[], size_t count)
{
    struct md5_bytes md5[S3_CLAIMED_MAX];
    size_t hashed = 0;

    CHECK(count <= S3_CLAIMED_MAX);
    for (size_t i = 0; i < count; i++) {
        const struct s3_claimed *c = &claimed[i];
        update_others(c->claims, c->p, c->len);
        if (!c->claims->skips_md5) {
            md5[hashed++] = (struct md5_bytes){
                .digest = &c->claims->md5, .data = c->p, .len = c->len};
        }
    }
    md5_update_each(md5, hashed);
}

/* The checksum, as it was given in a header, behind the body, or in both. */
static int judge_checksum(const struct s3_claims *c, const struct request *r,
                          const struct aws_chunked *body, const char *is,
                          enum s3_error *error, struct err *err)
{
    const char *header = s3_checksum_header(c->kind);
    const char *want =
        c->in_trailer ? aws_chunked_trailer(body, header) : c->given;

    if (want == NULL) {
        *error = S3_InvalidRequest;
        return err_set(err, ERR_BAD_INPUT, "the trailer %s is missing", header);
    }
    if ((want[0] != '\0' && strcmp(want, is) != 0) ||
        (c->given[0] != '\0' && strcmp(c->given, is) != 0)) {
        *error = dialect_error(r, S3_BadDigest, S3_XAmzContentChecksumMismatch);
        return err_set(err, ERR_MISMATCH,
                       "The %s you specified did not match the calculated "
                       "checksum.",
                       digest_name(c->kind));
    }
    return 0;
}

int s3_claims_judge(struct s3_claims *c, const struct request *r,
                    const struct aws_chunked *body, uint8_t md5[16],
                    char checksum[S3_CHECKSUM_TEXT], enum s3_error *error,
                    struct err *err)
{
    uint8_t sum[DIGEST_MAX];

    if (c->has_sha256) {
        digest_final(&c->sha256, sum);
        if (mem_diff(sum, r->auth.payload_sha256, 32) != 0) {
            *error = S3_XAmzContentSHA256Mismatch;
            return err_set(err, ERR_MISMATCH, "%s", s3_error_message(*error));
        }
    }
    digest_final(&c->md5, md5);
    if (c->has_md5 && mem_diff(md5, c->md5_given, 16) != 0) {
        *error = S3_BadDigest;
        return err_set(err, ERR_MISMATCH,
                       "The Content-MD5 you specified did not match what we "
                       "received.");
    }
    base64_write(sum, digest_final(&c->check, sum), checksum);
    return judge_checksum(c, r, body, checksum, error, err);
}
