#include "base/s3/s3_answer.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"

#define MD5_BYTES 16
#define TAG_MAX 48

static const char other_checksum[] = "with the checksum of other bytes";
static const char page[] = "with a page that is not an S3 answer";
static const char other_etag[] = "with the ETag of other bytes";

/* ---- documents ---- */

const char *s3_answer_element(const char *from, const char *end,
                              const char *tag, size_t *len)
{
    char open_tag[TAG_MAX], close_tag[TAG_MAX];
    const char *at, *to;

    snprintf(open_tag, sizeof open_tag, "<%s>", tag);
    snprintf(close_tag, sizeof close_tag, "</%s>", tag);
    at = memmem(from, (size_t)(end - from), open_tag, strlen(open_tag));
    if (at == NULL) {
        return NULL;
    }
    at += strlen(open_tag);
    to = memmem(at, (size_t)(end - at), close_tag, strlen(close_tag));
    *len = to != NULL ? (size_t)(to - at) : 0;
    return to != NULL ? at : NULL;
}

struct span {
    const char *from, *end;
};

static struct span trimmed(const char *from, const char *end)
{
    while (from < end && isspace((unsigned char)*from)) {
        from++;
    }
    while (from < end && isspace((unsigned char)end[-1])) {
        end--;
    }
    return (struct span){from, end};
}

static bool starts(struct span s, const char *text)
{
    return (size_t)(s.end - s.from) >= strlen(text) &&
           memcmp(s.from, text, strlen(text)) == 0;
}

static bool ends(struct span s, const char *text)
{
    return (size_t)(s.end - s.from) >= strlen(text) &&
           memcmp(s.end - strlen(text), text, strlen(text)) == 0;
}

/* Returns the body without its XML declaration, and without the white space
 * that a store sends to keep the connection open. */
static struct span document_of(const struct s3_answer *a)
{
    const char *body = a->body_len > 0 ? a->body : "";
    struct span s = trimmed(body, body + a->body_len);
    const char *after;

    if (!starts(s, "<?xml")) {
        return s;
    }
    after = memmem(s.from, (size_t)(s.end - s.from), "?>", 2);
    return after != NULL ? trimmed(after + 2, s.end) : s;
}

static bool has_root(struct span s, const char *name)
{
    size_t len = strlen(name);

    return (size_t)(s.end - s.from) > len + 1 && s.from[0] == '<' &&
           memcmp(s.from + 1, name, len) == 0 &&
           !isalnum((unsigned char)s.from[len + 1]);
}

static bool is_whole(struct span s, const char *root)
{
    char close_tag[TAG_MAX];

    snprintf(close_tag, sizeof close_tag, "</%s>", root);
    return has_root(s, root) &&
           (ends(s, close_tag) ||
            (ends(s, "/>") &&
             memchr(s.from, '>', (size_t)(s.end - s.from)) == s.end - 1));
}

/* The code goes into logs and reports, so only printable ASCII is taken. */
static void read_code(struct span s, char code[S3_ANSWER_CODE_MAX + 1])
{
    size_t len = 0;
    const char *at = s3_answer_element(s.from, s.end, "Code", &len);

    for (size_t i = 0; at != NULL && i < len && i < S3_ANSWER_CODE_MAX; i++) {
        code[i] = at[i] >= ' ' && at[i] <= '~' ? at[i] : '?';
    }
}

/* ---- successes ---- */

/* With SSE-KMS or SSE-C, an ETag looks like an MD5 but is none. */
static bool hides_md5(const struct s3_answer *a)
{
    const char *how = a->header(a->headers, "x-amz-server-side-encryption");

    return (how != NULL && strcmp(how, "AES256") != 0) ||
           a->header(a->headers,
                     "x-amz-server-side-encryption-customer-algorithm") != NULL;
}

static const char *upload_flaw(const struct s3_answer *a,
                               const struct s3_expected *e, bool has_body)
{
    const char *crc = a->header(a->headers, "x-amz-checksum-crc64nvme");
    const char *etag = a->header(a->headers, "ETag");
    uint8_t md5[MD5_BYTES];

    if (e->crc64nvme != NULL && crc != NULL && *crc != '\0') {
        return strcmp(crc, e->crc64nvme) == 0 ? NULL : other_checksum;
    }
    if (etag == NULL || *etag == '\0') {
        return "without an ETag";
    }
    etag += *etag == '"';
    if (e->md5 != NULL && !hides_md5(a) &&
        text_unhex(etag, strcspn(etag, "\""), md5, sizeof md5)) {
        return memcmp(md5, e->md5, sizeof md5) == 0 ? NULL : other_etag;
    }
    return has_body ? page : NULL;
}

/* S3's elements begin with a capital letter. */
static bool is_document(struct span s)
{
    return starts(s, "{") ||
           (s.end - s.from > 2 && s.from[0] == '<' &&
            isupper((unsigned char)s.from[1]) && !starts(s, "<HTML"));
}

/* Google's store has its own name for the request id. A device's agent sends
 * none, and no ETag either for an object from before its start. */
static bool names_a_store(const struct s3_answer *a)
{
    const char *server = a->header(a->headers, "Server");

    return a->header(a->headers, "x-amz-request-id") != NULL ||
           a->header(a->headers, "x-guploader-uploadid") != NULL ||
           (server != NULL && strcmp(server, "godwit-edge") == 0);
}

/* Not every store sends a request id, and an object may be a web page. But its
 * ETag is then as long as an MD5, and that of a web server's file is not. An
 * answer without content is no page, whichever type it names. */
static bool is_page(const struct s3_answer *a, const struct s3_expected *e,
                    struct span body)
{
    const char *etag = a->header(a->headers, "ETag");
    const char *type = a->header(a->headers, "Content-Type");
    const char *length = a->header(a->headers, "Content-Length");
    bool has_content = e->object || body.from < body.end ||
                       (length != NULL && strcmp(length, "0") != 0);

    if (names_a_store(a)) {
        return false;
    }
    return (e->object && a->status == 200 && etag == NULL) ||
           (e->document && a->status == 200 && !is_document(body)) ||
           (has_content && type != NULL && text_starts(type, "text/html") &&
            (etag == NULL || strlen(etag) < 2 * MD5_BYTES));
}

static const char *find_flaw(const struct s3_answer *a,
                             const struct s3_expected *e, struct span document)
{
    bool has_body = document.from < document.end;

    if (has_root(document, "Error")) {
        return "with an error";
    }
    if (e->result != NULL && !is_whole(document, e->result)) {
        return "without its result";
    }
    if (e->stored) {
        return upload_flaw(a, e, has_body);
    }
    return (e->deleted && has_body) || is_page(a, e, document) ? page : NULL;
}

/* ---- failures ---- */

static const char *const retry_codes[] = {
    /* Transient errors. */
    "InternalError", "PriorRequestNotComplete", "RequestTimeout",
    "RequestTimeoutException",
    /* Throttling. */
    "BandwidthLimitExceeded", "LimitExceededException", "RequestLimitExceeded",
    "RequestThrottled", "RequestThrottledException", "SlowDown",
    "ThrottledException", "Throttling", "ThrottlingException",
    "TooManyRequests", "TooManyRequestsException",
    /* The bytes were damaged on their way, or another request interfered. */
    "BadDigest", "ConditionalRequestConflict", "IncompleteBody",
    "OperationAborted", NULL};

/* These are the codes that a 200 may carry; the status tells all others. */
static const char *const settings_codes[] = {"AccessDenied", "NoSuchBucket",
                                             "QuotaExceeded", NULL};

static const char *const invalid_codes[] = {
    /* Its size or its parts. */
    "EntityTooLarge", "EntityTooSmall", "InvalidPart", "InvalidPartOrder",
    "NoSuchUpload",
    /* Its name. */
    "InvalidURI", "KeyTooLong", "KeyTooLongError", "XMinioInvalidObjectName",
    "XMinioInvalidResourceName", "XMinioObjectExistsAsDirectory",
    "XMinioParentIsObject",
    /* Its headers or its conditions. */
    "InvalidTag", "MetadataTooLarge", "PreconditionFailed",
    "RequestHeaderSectionTooLarge", NULL};

static bool is_among(const char *code, const char *const *codes)
{
    while (*codes != NULL && strcmp(*codes, code) != 0) {
        codes++;
    }
    return *codes != NULL;
}

static enum s3_verdict verdict_of(int status, const char *code)
{
    if (is_among(code, retry_codes)) {
        return S3_VERDICT_RETRY;
    }
    if (is_among(code, settings_codes)) {
        return S3_VERDICT_SETTINGS;
    }
    if (is_among(code, invalid_codes)) {
        return S3_VERDICT_INVALID;
    }
    switch (status) {
        case 408: /* Request Timeout */
        case 429: /* Too Many Requests */
            return S3_VERDICT_RETRY;
        case 413: /* Content Too Large */
        case 414: /* URI Too Long */
        case 415: /* Unsupported Media Type */
        case 422: /* Unprocessable Content */
        case 431: /* Request Header Fields Too Large */
            return S3_VERDICT_INVALID;
        case 501: /* Not Implemented */
        case 507: /* Insufficient Storage */
            return S3_VERDICT_SETTINGS;
        default:
            return status < 300 || status >= 500 ? S3_VERDICT_RETRY
                                                 : S3_VERDICT_SETTINGS;
    }
}

struct s3_outcome s3_answer_classify(const struct s3_answer *a,
                                     const struct s3_expected *e)
{
    struct span document = document_of(a);
    struct s3_outcome o = {.verdict = S3_VERDICT_DONE};

    if (has_root(document, "Error")) {
        read_code(document, o.code);
    }
    o.anonymous =
        o.code[0] == '\0' && a->header(a->headers, "x-amz-request-id") == NULL;
    o.foreign = o.anonymous && verdict_of(a->status, "") == S3_VERDICT_SETTINGS;
    if (a->status / 100 == 2 && o.code[0] == '\0') {
        o.flaw = find_flaw(a, e, document);
        o.mismatch = o.flaw == other_checksum || o.flaw == other_etag;
        if (o.flaw == NULL) {
            return o;
        }
    }
    o.verdict = verdict_of(a->status, o.code);
    return o;
}
