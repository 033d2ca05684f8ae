#include "crypto/requests/sigv2.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "crypto/requests/canonical.h"

#define SCHEME "AWS "

/* ---- looking things up ---- */

static const char *header(const struct sigv4_request *r, const char *name)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (text_ieq(r->headers[i].name, name)) {
            return r->headers[i].value;
        }
    }
    return NULL;
}

/* Decoded, as who is to obey the parameter has it: "%61cl" is acl. */
static bool is_named(const struct canonical_param *q, const char *name)
{
    size_t n = 0;

    for (size_t i = 0; i < q->name_len; i++, n++) {
        char c = q->name[i];
        if (c == '%') {
            if (q->name_len - i < 3 || !text_unhex(q->name + i + 1, 2, &c, 1)) {
                return false;
            }
            i += 2;
        }
        if (c == '\0' || c != name[n]) {
            return false;
        }
    }
    return name[n] == '\0';
}

/* The decoded value of a parameter, "" when it has a bad escape or a NUL
 * (free()); NULL when it is missing. */
static char *param(const struct sigv4_request *r, const char *name)
{
    const char *p = r->query;
    struct canonical_param q;
    struct buf b = {0};
    size_t len;

    while (canonical_next_param(&p, &q)) {
        if (is_named(&q, name)) {
            buf_str(&b, "");
            if (!text_uri_decode(&b, q.value, q.value_len) ||
                memchr(b.data, 0, b.len) != NULL) {
                buf_clear(&b);
                buf_str(&b, "");
            }
            return (char *)buf_take(&b, &len);
        }
    }
    return NULL;
}

static bool copy(char *out, size_t size, const char *text, size_t len)
{
    if (len == 0 || len >= size) {
        out[0] = '\0';
        return false;
    }
    memcpy(out, text, len);
    out[len] = '\0';
    return true;
}

bool sigv2_is(const struct sigv4_request *r)
{
    const char *authorization = header(r, "authorization");
    const char *p = r->query;
    struct canonical_param q;

    while (canonical_next_param(&p, &q)) {
        if (is_named(&q, "AWSAccessKeyId")) {
            return true;
        }
    }
    return authorization != NULL && text_starts(authorization, SCHEME);
}

/* ---- parsing ---- */

static bool parse_date(const char *text, uint64_t *out)
{
    return text_parse_http_date(text, out) || text_parse_basic8601(text, out);
}

static enum sigv4_status parse_header(const struct sigv4_request *r,
                                      const char *authorization,
                                      struct sigv2_auth *a, struct err *err)
{
    const char *key = authorization + strlen(SCHEME);
    const char *colon = strrchr(key, ':');
    const char *amz_date = header(r, "x-amz-date");
    const char *date = amz_date != NULL ? amz_date : header(r, "date");

    if (colon == NULL || !copy(a->access_key, sizeof a->access_key, key,
                               (size_t)(colon - key))) {
        err_set(err, 0,
                "AWS authorization header is invalid.  Expected "
                "AwsAccessKeyId:signature");
        return SIGV4_BAD_SCHEME;
    }
    copy(a->signature, sizeof a->signature, colon + 1, strlen(colon + 1));
    if (date == NULL || !parse_date(date, &a->time_ms)) {
        err_set(err, 0,
                "AWS authentication requires a valid Date or x-amz-date "
                "header");
        return SIGV4_BAD_DATE;
    }
    /* One that is among the x-amz-* headers is signed there. */
    copy(a->date, sizeof a->date, date, amz_date != NULL ? 0 : strlen(date));
    return SIGV4_OK;
}

static enum sigv4_status parse_query(const struct sigv4_request *r,
                                     struct sigv2_auth *a, struct err *err)
{
    char *key = param(r, "AWSAccessKeyId");
    char *signature = param(r, "Signature");
    char *expires = param(r, "Expires");
    enum sigv4_status s = SIGV4_BAD_DATE;
    uint64_t seconds;

    a->presigned = true;
    if (key == NULL || signature == NULL || expires == NULL ||
        !copy(a->access_key, sizeof a->access_key, key, strlen(key))) {
        err_set(err, 0,
                "Query-string authentication requires the Signature, Expires "
                "and AWSAccessKeyId parameters");
    } else if (!copy(a->date, sizeof a->date, expires, strlen(expires)) ||
               !text_u64(expires, &seconds) || seconds > UINT64_MAX / 1000) {
        err_set(err, 0, "Invalid date (should be seconds since epoch): %.40s",
                expires);
    } else {
        copy(a->signature, sizeof a->signature, signature, strlen(signature));
        a->time_ms = seconds * 1000;
        s = SIGV4_OK;
    }
    free(key);
    free(signature);
    free(expires);
    return s;
}

enum sigv4_status sigv2_parse(const struct sigv4_request *r,
                              struct sigv2_auth *out, struct err *err)
{
    const char *authorization = header(r, "authorization");

    memset(out, 0, sizeof *out);
    if (authorization == NULL || authorization[0] == '\0') {
        return parse_query(r, out, err);
    }
    if (!text_starts(authorization, SCHEME)) {
        err_set(err, 0,
                "the request has both a signature in the query and an "
                "Authorization header; send only one");
        return SIGV4_MALFORMED;
    }
    return parse_header(r, authorization, out, err);
}

/* ---- what is signed ---- */

struct field {
    const char *name;
    const char *value;
    size_t order; /* as sent */
};

static int compare(const void *a, const void *b)
{
    const struct field *x = a, *y = b;
    int rc = strcasecmp(x->name, y->name);

    return rc != 0 ? rc : x->order < y->order ? -1 : 1;
}

static void add_trimmed(struct buf *b, const char *value)
{
    size_t len;

    value += strspn(value, " \t");
    len = strlen(value);
    while (len > 0 && strchr(" \t", value[len - 1]) != NULL) {
        len--;
    }
    buf_append(b, value, len);
}

/* The x-amz-* headers by name, those of one name joined by commas. */
static void add_headers(const struct sigv4_request *r, struct buf *b)
{
    struct field *fields = mem_calloc(r->header_count + 1, sizeof *fields);
    size_t count = 0;

    for (size_t i = 0; i < r->header_count; i++) {
        if (strncasecmp(r->headers[i].name, "x-amz-", 6) == 0) {
            fields[count++] =
                (struct field){r->headers[i].name, r->headers[i].value, i};
        }
    }
    qsort(fields, count, sizeof *fields, compare);
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && text_ieq(fields[i].name, fields[i - 1].name)) {
            buf_char(b, ',');
        } else {
            buf_str(b, i > 0 ? "\n" : "");
            for (const char *p = fields[i].name; *p != '\0'; p++) {
                buf_char(b, (char)(*p >= 'A' && *p <= 'Z' ? *p + 32 : *p));
            }
            buf_char(b, ':');
        }
        add_trimmed(b, fields[i].value);
    }
    buf_str(b, count > 0 ? "\n" : "");
    free(fields);
}

/* The parameters that are signed with the path, in the order of their names. */
static const char *const resources[] = {
    "accelerate",
    "acl",
    "analytics",
    "cors",
    "defaultObjectAcl",
    "delete",
    "inventory",
    "lifecycle",
    "location",
    "logging",
    "metrics",
    "notification",
    "object-lock",
    "partNumber",
    "policy",
    "replication",
    "requestPayment",
    "response-cache-control",
    "response-content-disposition",
    "response-content-encoding",
    "response-content-language",
    "response-content-type",
    "response-expires",
    "restore",
    "select",
    "select-type",
    "storageClass",
    "tagging",
    "torrent",
    "uploadId",
    "uploads",
    "versionId",
    "versioning",
    "versions",
    "website",
};
#define RESOURCES (sizeof resources / sizeof resources[0])

bool sigv2_signs(const char *param)
{
    for (size_t i = 0; i < RESOURCES; i++) {
        if (strcmp(param, resources[i]) == 0) {
            return true;
        }
    }
    return false;
}

static void add_resource(const struct sigv4_request *r, const char *bucket,
                         struct buf *b)
{
    char separator = '?';

    if (bucket != NULL) {
        buf_printf(b, "/%s", bucket);
    }
    buf_str(b, r->path);
    for (size_t i = 0; i < RESOURCES; i++) {
        const char *p = r->query;
        struct canonical_param q;
        while (canonical_next_param(&p, &q)) {
            if (!is_named(&q, resources[i])) {
                continue;
            }
            buf_char(b, separator);
            separator = '&';
            buf_str(b, resources[i]);
            if (q.value_len > 0) { /* an empty one counts as none */
                buf_char(b, '=');
                if (!text_query_decode(b, q.value, q.value_len)) {
                    return; /* what nobody can have signed */
                }
            }
        }
    }
}

void sigv2_sign_text(const char *text, size_t len, const char *secret,
                     char out[SIGV2_SIGNATURE + 1])
{
    uint8_t mac[20];

    hmac_sha1(secret, strlen(secret), text, len, mac);
    base64_write(mac, sizeof mac, out);
}

void sigv2_sign(const struct sigv4_request *r, const char *bucket,
                const char *date, const char *secret,
                char out[SIGV2_SIGNATURE + 1])
{
    const char *md5 = header(r, "content-md5");
    const char *type = header(r, "content-type");
    struct buf b = {0};

    buf_printf(&b, "%s\n", r->method);
    add_trimmed(&b, md5 != NULL ? md5 : "");
    buf_char(&b, '\n');
    add_trimmed(&b, type != NULL ? type : "");
    buf_printf(&b, "\n%s\n", date);
    add_headers(r, &b);
    add_resource(r, bucket, &b);
    sigv2_sign_text((const char *)b.data, b.len, secret, out);
    buf_free(&b);
}

/* ---- judging ---- */

static enum sigv4_status check_time(const struct sigv2_auth *a, uint64_t now_ms,
                                    struct err *err)
{
    if (a->presigned) {
        if (now_ms <= a->time_ms) {
            return SIGV4_OK;
        }
        err_set(err, 0, "Request has expired");
        return SIGV4_EXPIRED;
    }
    if (a->time_ms <= now_ms + SIGV4_SKEW_MAX_MS &&
        a->time_ms + SIGV4_SKEW_MAX_MS >= now_ms) {
        return SIGV4_OK;
    }
    err_set(err, 0,
            "The difference between the request time and the server's time is "
            "too large.");
    return SIGV4_SKEWED;
}

static bool is_signature(const struct sigv4_request *r,
                         const struct sigv2_auth *a, const char *bucket,
                         const char *secret)
{
    char want[SIGV2_SIGNATURE + 1];

    sigv2_sign(r, bucket, a->date, secret, want);
    return strlen(a->signature) == SIGV2_SIGNATURE &&
           mem_diff(want, a->signature, SIGV2_SIGNATURE) == 0;
}

/* Many sign "/bucket/" and send "/bucket". */
static bool is_signature_of_bucket(const struct sigv4_request *r,
                                   const struct sigv2_auth *a,
                                   const char *secret)
{
    struct sigv4_request with_slash = *r;
    char *path;
    bool good;

    if (r->path[0] != '/' || strchr(r->path + 1, '/') != NULL) {
        return false;
    }
    path = mem_printf("%s/", r->path);
    with_slash.path = path;
    good = is_signature(&with_slash, a, NULL, secret);
    free(path);
    return good;
}

enum sigv4_status sigv2_verify(const struct sigv4_request *r,
                               const struct sigv2_auth *auth,
                               const char *bucket, const char *secret,
                               uint64_t now_ms, struct err *err)
{
    enum sigv4_status s = check_time(auth, now_ms, err);

    if (s == SIGV4_OK && !is_signature(r, auth, bucket, secret) &&
        (bucket != NULL || !is_signature_of_bucket(r, auth, secret))) {
        err_set(err, 0, "the signature does not match");
        s = SIGV4_MISMATCH;
    }
    return s;
}
