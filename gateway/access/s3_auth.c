/* Who asks. Source: AWS "Authenticating Requests (AWS Signature Version 4)".
 */
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "crypto/jwt.h"
#include "crypto/requests/sigv2.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_auth.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/http/s3_router.h"
#include "meta/tables/history/meta_timeline.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/identity/key_use.h"
#include "store/identity/session.h"
#include "store/witness/witness.h"

#define EVERYWHERE "us-east-1" /* the region of what has none */

static enum s3_error error_of(enum sigv4_status status, bool presigned)
{
    switch (status) {
        case SIGV4_MALFORMED:
        case SIGV4_BAD_REGION:
            return presigned ? S3_AuthorizationQueryParametersError
                             : S3_AuthorizationHeaderMalformed;
        case SIGV4_BAD_PAYLOAD:
        case SIGV4_BAD_SCHEME:
            return S3_InvalidArgument;
        case SIGV4_SKEWED:
            return S3_RequestTimeTooSkewed;
        case SIGV4_MISMATCH:
            return S3_SignatureDoesNotMatch;
        default:
            return S3_AccessDenied;
    }
}

/* MinIO takes a signature without x-amz-content-sha256, as curl 7 sends it, for
 * that of an empty body. Returns true if @r is to be read in this way. */
static bool lacks_hash(const struct request *r)
{
    const char *authorization = request_header(r, "authorization");

    return dialect_is_minio(r) && authorization != NULL &&
           strstr(authorization, "/s3/aws4_request") != NULL &&
           request_header(r, "x-amz-content-sha256") == NULL;
}

static bool refuse(struct request *r, enum sigv4_status status,
                   const struct err *err)
{
    bool in_query = request_param(r, "X-Amz-Signature") != NULL ||
                    request_param(r, "X-Amz-Algorithm") != NULL ||
                    request_param(r, "AWSAccessKeyId") != NULL;
    enum s3_error e = error_of(status, r->auth.presigned || in_query);

    if (status == SIGV4_UNSIGNED_HEADER) {
        e = dialect_error(r, e, S3_MinioUnsignedHeader);
    }
    if (status == SIGV4_MISMATCH && lacks_hash(r) && r->content_length > 0) {
        status = SIGV4_BAD_PAYLOAD; /* it may have signed its body's hash */
    }
    if (status == SIGV4_ANONYMOUS || status == SIGV4_MISMATCH) {
        reply_error(r, e, NULL);
    } else if (in_query && request_header(r, "authorization") != NULL) {
        reply_error(r, S3_InvalidArgument,
                    "Only one auth mechanism allowed; only the "
                    "X-Amz-Algorithm query parameter, Signature query string "
                    "parameter or the Authorization header should be "
                    "specified");
    } else if (status == SIGV4_BAD_PAYLOAD &&
               request_header(r, "x-amz-content-sha256") == NULL) {
        reply_error(r, S3_InvalidRequest,
                    "Missing required header for this request: "
                    "x-amz-content-sha256");
    } else {
        reply_error(r, e, "%s", err->text);
    }
    return false;
}

/* The token of a session that the request comes with, or NULL. */
static const char *token_of(struct request *r, bool *twice)
{
    const char *in_header = request_header(r, "x-amz-security-token");
    const char *in_query = request_param(r, "X-Amz-Security-Token");

    *twice = in_header != NULL && in_query != NULL &&
             strcmp(in_header, in_query) != 0;
    return in_header != NULL ? in_header : in_query;
}

/* One that begins later was made by a clock that was ahead, and would outlive
 * its time by as much. */
static bool is_of_now(const struct session_claims *c, uint64_t now_ms)
{
    return c->made_ms <= now_ms + SIGV4_SKEW_MAX_MS && c->expires_ms > now_ms;
}

/* Is the session in order, as what is asked comes? */
static enum s3_error judge_session(const struct request *r,
                                   const struct session *s, bool of_user)
{
    return strcmp(s->keys.access_key, r->auth.access_key) != 0 ? S3_InvalidToken
           : !is_of_now(&s->claims, clock_real_ms())           ? S3_ExpiredToken
           : !of_user ? S3_InvalidAccessKeyId
                      : S3_OK;
}

/* From here on who asks is the role of its session. Returns false if the role
 * is gone or is a new one of that name, or if the key that took it has since
 * got a policy of its own. */
static bool take_role(struct request *r)
{
    struct access_user *role;

    if (r->user->key_policy != NULL ||
        access_role(r->store, r->session->claims.role, &role, NULL) != 0) {
        return false;
    }
    access_user_free(r->user);
    r->user = role;
    return r->session->claims.made_ms >= role->created_ms;
}

/* As secret_of, of temporary credentials. */
static const char *secret_of_session(struct request *r, const char *token)
{
    struct store *store = r->store;
    struct err err = {{0}};
    enum s3_error e;
    int rc = session_find(store, token, &r->session, &err);

    if (rc == ERR_BAD_INPUT) {
        r->err = err;
        reply_error(r, S3_InvalidToken, NULL);
        return NULL;
    }
    if (rc == 0) {
        rc = session_asker(store, r->session, &r->user, &err);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        reply_err(r, rc, &err);
        return NULL;
    }
    e = judge_session(r, r->session,
                      rc == 0 && session_is_of(store, r->session, r->user));
    if (e == S3_OK && r->session->claims.role[0] != '\0' && !take_role(r)) {
        e = S3_InvalidAccessKeyId;
    }
    if (e != S3_OK) {
        reply_error(r, e, NULL);
        return NULL;
    }
    return r->session->keys.secret_key;
}

static bool is_bucket_setting(const struct request *r)
{
    static const char *const names[] = {"acl",
                                        "cors",
                                        "encryption",
                                        "lifecycle",
                                        "logging",
                                        "notification",
                                        "object-lock",
                                        "ownershipControls",
                                        "policy",
                                        "policyStatus",
                                        "publicAccessBlock",
                                        "replication",
                                        "requestPayment",
                                        "tagging",
                                        "versioning",
                                        "website"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (request_param(r, names[i]) != NULL) {
            return r->param_count == 1;
        }
    }
    return false;
}

/* The control key works below /-/, and for buckets and their settings. It
 * neither lists, reads nor writes objects. The request is not routed yet. */
static bool is_for_control(const struct request *r)
{
    bool gets = strcmp(r->method, "GET") == 0;

    if (request_is_admin(r)) {
        return true;
    }
    if (r->bucket[0] == '\0') {
        return gets && strcmp(r->path, "/") == 0 && r->param_count == 0;
    }
    return r->key == NULL && strcmp(r->method, "POST") != 0 &&
           (r->param_count == 0 ? !gets : is_bucket_setting(r));
}

/* A permanent key needs no token, but the key of a session is unknown without.
 */
static enum s3_error error_for_unknown_key(const struct request *r)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (text_ieq(r->headers[i].name, "x-amz-security-token")) {
            return S3_InvalidToken; /* it is empty */
        }
    }
    return S3_InvalidAccessKeyId;
}

/* Whose key signed: r->user is root, also for the control key, or a
 * user; with a token (not NULL) it is a session's. Gives the secret; NULL: a
 * reply was made. */
static const char *secret_of(struct request *r, const char *token)
{
    struct store *store = r->store;
    bool control = strcmp(r->auth.access_key, CONTROL_KEY) == 0 &&
                   is_for_control(r) && r->gateway->control_secret[0] != '\0';
    struct err err = {{0}};
    int rc;

    if (token != NULL) {
        return secret_of_session(r, token);
    }
    if (control) {
        r->user = access_root(store);
        return r->gateway->control_secret;
    }
    rc = access_user(store, r->auth.access_key, &r->user, &err);
    if (rc == ERR_NOT_FOUND) {
        reply_error(r, error_for_unknown_key(r), NULL);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    }
    return rc != 0 ? NULL : r->user->secret_key;
}

/* Is it to an API for administration, which takes only version 4? */
static bool is_administration(const struct request *r)
{
    return request_is_admin(r) || r->op == S3_OP_MinioAdmin;
}

bool s3_admit_others(struct request *r)
{
    struct err err = {};

    return request_ok(r, witness_admit_others(r->store->witness, &err), &err);
}

/* A restore may bring back root's stored keys and ended sessions too. Its era
 * is its time. A URL or a form that root's key has signed is in other hands. */
static bool is_root_of_now(const struct request *r)
{
    if (!r->user->root) {
        return false;
    }
    if (r->session != NULL) {
        return access_is_configured(r->store, r->session->claims.access_key) &&
               r->session->claims.made_ms >=
                   meta_point_now(r->store->meta, 0).era;
    }
    if (r->auth.presigned || r->op == S3_OP_PostObject) {
        return false;
    }
    return !r->user->key_is_stored ||
           access_is_configured(r->store, r->auth.access_key);
}

/* Call it when the signature is good. Returns false if it has replied. */
static bool admit(struct request *r)
{
    const char *service = is_administration(r)         ? "godwit"
                          : r->auth.service[0] != '\0' ? r->auth.service
                                                       : "s3";

    if (!is_root_of_now(r) && !s3_admit_others(r)) {
        return false;
    }
    if (r->session == NULL) {
        key_use_note(r->store, r->user, r->auth.access_key, service,
                     r->time_ms);
    }
    return true;
}

/* A parameter that stands for a header: so SDKs presign what they would have
 * sent as one. @version_2: all that are signed besides the path. */
static bool is_header(const char *name, bool version_2)
{
    static const char *const of_signature[] = {
        "Algorithm",     "Credential", "Date",           "Expires",
        "SignedHeaders", "Signature",  "Content-Sha256", "Security-Token",
    };

    if (strncasecmp(name, "x-amz-", 6) != 0) {
        return version_2 && (text_ieq(name, "content-type") ||
                             text_ieq(name, "content-md5"));
    }
    for (size_t i = 0; i < sizeof of_signature / sizeof of_signature[0]; i++) {
        if (text_ieq(name + 6, of_signature[i])) {
            return version_2;
        }
    }
    /* When there is no body yet SDKs put the checksum of none there: AWS does
     * not look at it. */
    return version_2 || strncasecmp(name + 6, "checksum-", 9) != 0;
}

/* The headers that stand in a signed query. One that is also sent as a header
 * counts as that. */
static bool take_headers(struct request *r)
{
    for (size_t i = 0; i < r->param_count; i++) {
        const struct request_param *q = &r->params[i];
        if (!is_header(q->name, r->by_version_2) ||
            request_header(r, q->name) != NULL) {
            continue;
        }
        if (request_header_bad(q->name, q->value) != NULL) {
            return reply_refuse(
                r, S3_InvalidArgument,
                "the query parameter %.64s is treated as a header, but "
                "contains a character that is not allowed in a header",
                q->name);
        }
        if (r->header_count == REQUEST_HEADERS_MAX) {
            return reply_refuse(r, S3_RequestHeaderSectionTooLarge, NULL);
        }
        request_add_header(r, q->name, q->value);
    }
    return true;
}

/* The region that it is to be signed for: its own, if that will do. What AWS
 * answers in one place for all regions may be signed for us-east-1 wherever
 * this server is: IAM, STS, and what a client that does not know a bucket's
 * region asks first. */
static const char *region_of(const struct request *r,
                             const struct sigv4_request *s)
{
    bool first = !request_is_admin(r) && strcmp(r->method, "GET") == 0 &&
                 (r->bucket[0] == '\0' || request_param(r, "location") != NULL);

    return s3_is_region(r->store, r->auth.region) ||
                   (s->regionless && r->auth.region[0] == '\0') ||
                   ((first || s->service != NULL) &&
                    strcmp(r->auth.region, EVERYWHERE) == 0)
               ? r->auth.region
               : r->store->region;
}

/* Some clients sign these headers, although they concern only one connection. A
 * proxy drops them when it has read the body itself. Each has only one value,
 * and changes nothing about the request. */
static const struct sigv4_header HOP_HEADERS[] = {
    {"transfer-encoding", "chunked"},
    {"expect", "100-continue"},
};

static enum sigv4_status verify_as_before_proxy(struct request *r,
                                                const struct sigv4_request *s,
                                                struct err *err)
{
    enum { HOPS = sizeof HOP_HEADERS / sizeof HOP_HEADERS[0] };
    struct sigv4_header headers[REQUEST_HEADERS_MAX + HOPS];
    struct sigv4_request before = *s;

    CHECK(s->header_count <= REQUEST_HEADERS_MAX);
    memcpy(headers, s->headers, s->header_count * sizeof headers[0]);
    before.headers = headers;
    for (size_t i = 0; i < HOPS; i++) {
        if (request_header(r, HOP_HEADERS[i].name) == NULL) {
            headers[before.header_count++] = HOP_HEADERS[i];
        }
    }
    return sigv4_verify(&before, &r->auth, region_of(r, s), r->signing_key,
                        r->time_ms, err);
}

/* Judge the signature. SDKs encode paths of the S3 Control API once more before
 * they sign them, and some do not. */
static enum sigv4_status judge_signature(struct request *r,
                                         const struct sigv4_request *s,
                                         struct err *err)
{
    struct sigv4_request again = *s;
    struct buf path = {0};
    enum sigv4_status status = sigv4_verify(s, &r->auth, region_of(r, s),
                                            r->signing_key, r->time_ms, err);

    if (status == SIGV4_MISMATCH) {
        status = verify_as_before_proxy(r, s, err);
    }
    if (status == SIGV4_MISMATCH && s3_control_is(r)) {
        text_uri_encode(&path, s->path, strlen(s->path), true);
        buf_char(&path, '\0');
        again.path = (const char *)path.data;
        status = sigv4_verify(&again, &r->auth, region_of(r, s), r->signing_key,
                              r->time_ms, err);
        buf_free(&path);
    }
    return status;
}

/* It was parsed with @status: who signed it? */
static bool verify(struct request *r, const struct sigv4_request *s,
                   enum sigv4_status status, struct err *err)
{
    const char *secret, *token;
    bool twice;

    if (status != SIGV4_OK) {
        return refuse(r, status, err);
    }
    token = token_of(r, &twice);
    if (twice) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "X-Amz-Security-Token: the header and the query parameter "
            "have different values");
    }
    secret = secret_of(r, token);
    if (secret == NULL) {
        return false;
    }
    sigv4_keys_get(r->gateway->keys, r->auth.access_key, secret, r->auth.date,
                   r->auth.region, r->auth.service, r->signing_key);
    status = judge_signature(r, s, err);
    return (status == SIGV4_OK || refuse(r, status, err)) && admit(r) &&
           (!r->auth.presigned || take_headers(r));
}

/* The body, where no signature says what it is. */
static bool take_payload(struct request *r)
{
    const char *text = request_header(r, "x-amz-content-sha256");
    const char *encoding = request_header(r, "content-encoding");
    struct err err = {{0}};

    if (text == NULL) {
        text = encoding != NULL &&
                       strcasestr(encoding, "aws-chunked") != NULL &&
                       request_header(r, "x-amz-decoded-content-length") != NULL
                   ? "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
                   : SIGV4_UNSIGNED;
    }
    if (sigv4_parse_payload(text, &r->auth, &err) != SIGV4_OK) {
        return reply_refuse(r, S3_InvalidArgument, "%s", err.text);
    }
    if (r->auth.payload == SIGV4_PAYLOAD_CHUNKED ||
        r->auth.payload == SIGV4_PAYLOAD_CHUNKED_TRAILER) {
        return reply_refuse(r, S3_InvalidRequest,
                            "x-amz-content-sha256: %s needs AWS4-HMAC-SHA256",
                            text);
    }
    return true;
}

/* A sub-resource in the query of which its signature says nothing, or NULL. Who
 * was given a URL to put an object could else change its retention, and who is
 * between make another operation of a request. */
static const char *unsigned_resource(const struct request *r, bool presigned)
{
    const char *name;

    for (size_t i = 0; (name = s3_subresource(i)) != NULL; i++) {
        if (request_param(r, name) != NULL && !sigv2_signs(name) &&
            strcmp(name, "list-type") != 0) {
            return name;
        }
    }
    /* These would make a listing show metadata, tags and older versions. */
    if (r->key == NULL && request_param(r, "query") != NULL) {
        return "query";
    }
    if (r->key == NULL && request_param(r, "calendar") != NULL) {
        return "calendar";
    }
    /* mc sends this one with the listings that it signs itself. */
    if (presigned && r->key == nullptr &&
        request_param(r, "metadata") != nullptr) {
        return "metadata";
    }
    return NULL;
}

static bool authenticate_v2(struct request *r, struct sigv4_request *s)
{
    struct sigv2_auth auth;
    struct err err = {{0}};
    enum sigv4_status status = sigv2_parse(s, &auth, &err);
    const char *secret, *resource;
    bool twice;

    r->by_version_2 = true;
    r->auth.presigned = auth.presigned;
    memcpy(r->auth.access_key, auth.access_key, sizeof r->auth.access_key);
    if (status != SIGV4_OK) {
        return refuse(r, status, &err);
    }
    if (auth.presigned && !take_headers(r)) { /* they are signed as such */
        return false;
    }
    s->header_count = r->header_count;
    secret = secret_of(r, token_of(r, &twice));
    if (secret == NULL) {
        return false;
    }
    resource = unsigned_resource(r, auth.presigned);
    if (resource != NULL) {
        return reply_refuse(
            r, S3_SignatureDoesNotMatch,
            "signature version 2 does not sign %s: use AWS4-HMAC-SHA256",
            resource);
    }
    status = sigv2_verify(s, &auth, r->by_host ? r->bucket : NULL, secret,
                          r->time_ms, &err);
    return (status == SIGV4_OK || refuse(r, status, &err)) && admit(r) &&
           take_payload(r);
}

static struct sigv4_request signed_part(const struct request *r)
{
    return (struct sigv4_request){
        .method = r->method,
        .path = r->path,
        .query = r->query,
        .headers = r->headers,
        .header_count = r->header_count,
        .regionless = r->op == S3_OP_MinioAdmin ||
                      (r->store != NULL && s3_is_region(r->store, ""))};
}

/* MinIO ignores an upload's ACL, so web pages send one that the link does not
 * sign. Without it, the upload is exactly what the signer has allowed. */
static bool is_unsigned_acl(const struct request *r,
                            const struct sigv4_header *h)
{
    const char *at = r->auth.signed_headers, *name = h->name;
    size_t len = strlen(name);

    if (!text_ieq(name, "x-amz-acl") &&
        strncasecmp(name, "x-amz-grant-", 12) != 0) {
        return false;
    }
    for (; *at != '\0'; at += strspn(at, ";")) {
        if (strcspn(at, ";") == len && strncasecmp(at, name, len) == 0) {
            return false;
        }
        at += strcspn(at, ";");
    }
    return true;
}

/* Proxies pass on an application's own token, which MinIO ignores. */
static bool is_bearer(const struct request *r, const struct sigv4_header *h)
{
    (void)r;
    return text_ieq(h->name, "authorization") &&
           text_starts(h->value, "Bearer ");
}

static void drop_headers(struct request *r,
                         bool (*is_dropped)(const struct request *r,
                                            const struct sigv4_header *h))
{
    size_t kept = 0;

    for (size_t i = 0; i < r->header_count; i++) {
        if (!is_dropped(r, &r->headers[i])) {
            r->headers[kept++] = r->headers[i];
        }
    }
    r->header_count = kept;
}

/* Only an object or a part may then have a body, which is unsigned. */
static bool authenticate_without_hash(struct request *r,
                                      struct sigv4_request *s)
{
    struct err err = {{0}};
    bool uploads =
        strcmp(r->method, "PUT") == 0 && r->key != NULL &&
        (r->param_count == 0 || request_param(r, "uploadId") != NULL);

    s->body_sha256 = SIGV4_EMPTY_SHA256;
    return verify(r, s, sigv4_parse(s, &r->auth, &err), &err) &&
           (!uploads || take_payload(r));
}

bool s3_authenticate(struct request *r)
{
    struct sigv4_request s;
    struct err err = {{0}};
    enum sigv4_status status;
    bool ours = is_administration(r);

    if (!ours && dialect_is_minio(r)) {
        drop_headers(r, is_bearer);
    }
    s = signed_part(r);
    if (!ours && sigv2_is(&s)) {
        return authenticate_v2(r, &s);
    }
    if (!ours && lacks_hash(r)) {
        return authenticate_without_hash(r, &s);
    }
    status = sigv4_parse(&s, &r->auth, &err);
    if (status == SIGV4_ANONYMOUS && !ours) {
        /* Who may be served is for s3_authorize. */
        return take_payload(r) && edge_authenticate(r);
    }
    if (status == SIGV4_OK && r->auth.presigned && dialect_is_minio(r) &&
        request_param(r, "acl") == NULL && r->key != NULL) {
        drop_headers(r, is_unsigned_acl);
        s.header_count = r->header_count;
    }
    return verify(r, &s, status, &err);
}

bool s3_authenticate_key(struct request *r, const char *access_key,
                         const char *secret)
{
    struct sigv4_request s = signed_part(r);
    struct sigv4_auth *v4 = &r->auth;
    struct sigv2_auth v2;
    struct err err = {{0}};
    bool is_v2 = sigv2_is(&s);
    enum sigv4_status status =
        is_v2 ? sigv2_parse(&s, &v2, &err) : sigv4_parse(&s, v4, &err);

    if (status != SIGV4_OK) {
        return refuse(r, status, &err);
    }
    if (strcmp(is_v2 ? v2.access_key : v4->access_key, access_key) != 0) {
        return reply_refuse(r, S3_InvalidAccessKeyId, NULL);
    }
    if (is_v2) {
        status = sigv2_verify(&s, &v2, NULL, secret, r->time_ms, &err);
    } else {
        sigv4_signing_key(secret, v4->date, v4->region, v4->service,
                          r->signing_key);
        status =
            sigv4_verify(&s, v4, v4->region, r->signing_key, r->time_ms, &err);
    }
    return status == SIGV4_OK || refuse(r, status, &err);
}

bool s3_authenticate_token(struct request *r, const char *access_key,
                           const struct jwt *t)
{
    if (strlen(access_key) >= sizeof r->auth.access_key) {
        return reply_refuse(r, S3_InvalidAccessKeyId, nullptr);
    }
    strcpy(r->auth.access_key, access_key);
    const char *secret = secret_of(r, nullptr);
    if (secret == nullptr) {
        return false;
    }
    if (secret[0] == '\0' || !jwt_is_by_secret(t, secret)) {
        return reply_refuse(r, S3_SignatureDoesNotMatch, nullptr);
    }
    return admit(r);
}

bool s3_authenticate_again(struct request *r)
{
    struct access_user *before = r->user;
    bool twice, good;

    r->user = NULL;
    session_free(r->session);
    r->session = NULL;
    if (r->auth.access_key[0] == '\0') {
        good = edge_authenticate(r);
    } else if (secret_of(r, token_of(r, &twice)) == NULL) {
        good = false;
    } else {
        good = r->session != NULL ||
               strcmp(r->user->secret_key, before->secret_key) == 0 ||
               reply_refuse(r, S3_SignatureDoesNotMatch, NULL);
    }
    access_user_free(before);
    return good;
}

bool s3_authenticate_sts(struct request *r, const char *service)
{
    uint8_t sum[DIGEST_MAX];
    char hex[2 * DIGEST_MAX + 1];
    struct sigv4_request s = {
        .method = r->method,
        .path = r->path,
        .query = r->query,
        .headers = r->headers,
        .header_count = r->header_count,
        .service = service,
        .body_sha256 = hex,
        .regionless = dialect_is_minio(r) && strcmp(service, "sts") == 0};
    struct err err = {{0}};

    digest_of(DIGEST_SHA256, r->document.data, r->document.len, sum);
    text_hex(sum, 32, hex);
    return verify(r, &s, sigv4_parse(&s, &r->auth, &err), &err);
}

/* Compare @kind's digest of the document with base64 @want. */
static bool check_base64(struct request *r, enum digest_kind kind,
                         const char *name, const char *want)
{
    uint8_t given[S3_CHECKSUM_TEXT];
    uint8_t got[DIGEST_MAX];
    size_t given_len = 0;
    size_t size;

    if (strlen(want) >= S3_CHECKSUM_TEXT ||
        !base64_read(want, strlen(want), given, &given_len) ||
        given_len != digest_size(kind)) {
        return reply_refuse(r, S3_InvalidDigest, "%s is not a valid digest",
                            name);
    }
    size = digest_of(kind, r->document.data, r->document.len, got);
    if (mem_diff(given, got, size) != 0) {
        return reply_refuse(r, S3_BadDigest, "%s does not match the body",
                            name);
    }
    return true;
}

bool s3_check_document(struct request *r)
{
    const char *md5 = request_header(r, "content-md5");
    uint8_t sum[DIGEST_MAX];

    if (r->auth.payload == SIGV4_PAYLOAD_SHA256) {
        digest_of(DIGEST_SHA256, r->document.data, r->document.len, sum);
        if (mem_diff(sum, r->auth.payload_sha256, 32) != 0) {
            return reply_refuse(r, S3_XAmzContentSHA256Mismatch, NULL);
        }
    } else if (r->auth.payload != SIGV4_PAYLOAD_UNSIGNED) {
        return reply_refuse(
            r, S3_NotImplemented,
            "x-amz-content-sha256: %s is supported only for object uploads",
            r->auth.payload_text);
    }
    if (md5 != NULL && !check_base64(r, DIGEST_MD5, "Content-MD5", md5)) {
        return false;
    }
    for (int kind = 0; kind < DIGEST_KINDS; kind++) {
        if (r->op == S3_OP_CompleteMultipartUpload) {
            break; /* its checksum header is of the object */
        }
        const char *name = s3_checksum_header((enum digest_kind)kind);
        const char *value = request_header(r, name);
        if (value != NULL &&
            !check_base64(r, (enum digest_kind)kind, name, value)) {
            return false;
        }
    }
    text_file_unmark(&r->document); /* tools send files as they are */
    return true;
}

/* ---- forms ---- */

/* AKID/20261123/us-east-1/s3/aws4_request */
static bool parse_credential(struct request *r, const char *text)
{
    struct sigv4_auth *a = &r->auth;
    char *const to[] = {a->access_key, a->date, a->region, a->service};
    const size_t room[] = {sizeof a->access_key, sizeof a->date,
                           sizeof a->region, sizeof a->service};
    const char *end = text + strlen(text);
    size_t fields = 0;

    /* From the end: an access key may have a slash. */
    for (const char *p = text; *p != '\0'; p++) {
        fields += *p == '/';
    }
    if (fields < 4 || strcmp(strrchr(text, '/'), "/aws4_request") != 0) {
        return false;
    }
    end -= strlen("/aws4_request");
    for (size_t i = 4; i-- > 0;) {
        const char *p = end;
        while (p > text && (i == 0 || p[-1] != '/')) {
            p--;
        }
        if ((p == end && to[i] != a->region) || (size_t)(end - p) >= room[i]) {
            return false;
        }
        memcpy(to[i], p, (size_t)(end - p));
        to[i][end - p] = '\0';
        end = p > text ? p - 1 : p;
    }
    return strlen(a->date) == 8 && strcmp(a->service, "s3") == 0;
}

bool s3_authenticate_form_v2(struct request *r, const char *policy,
                             const char *access_key, const char *signature,
                             const char *token)
{
    char want[SIGV2_SIGNATURE + 1];
    const char *secret;

    r->by_version_2 = true;
    if (strlen(access_key) >= sizeof r->auth.access_key) {
        return reply_refuse(r, S3_InvalidAccessKeyId, NULL);
    }
    strcpy(r->auth.access_key, access_key);
    secret = secret_of(r, token);
    if (secret == NULL) {
        return false;
    }
    sigv2_sign_text(policy, strlen(policy), secret, want);
    if (strlen(signature) != SIGV2_SIGNATURE ||
        mem_diff(want, signature, SIGV2_SIGNATURE) != 0) {
        return reply_refuse(r, S3_SignatureDoesNotMatch, NULL);
    }
    return admit(r);
}

bool s3_authenticate_form(struct request *r, const char *policy,
                          const char *credential, const char *signature,
                          const char *token)
{
    struct store *store = r->store;
    char hex[SIGV4_SIGNATURE_HEX + 1];
    uint8_t mac[32];
    const char *secret;

    if (!parse_credential(r, credential)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "The Credential field is malformed; expecting "
            "\"<YOUR-AKID>/YYYYMMDD/REGION/SERVICE/aws4_request\".");
    }
    if (!s3_is_region(store, r->auth.region)) {
        return reply_refuse(r, S3_InvalidArgument,
                            "the region '%s' is wrong; expecting '%s'",
                            r->auth.region, store->region);
    }
    secret = secret_of(r, token);
    if (secret == NULL) {
        return false;
    }
    sigv4_keys_get(r->gateway->keys, r->auth.access_key, secret, r->auth.date,
                   r->auth.region, r->auth.service, r->signing_key);
    hmac_sha256(r->signing_key, sizeof r->signing_key, policy, strlen(policy),
                mac);
    text_hex(mac, sizeof mac, hex);
    if (strlen(signature) != SIGV4_SIGNATURE_HEX ||
        mem_diff(hex, signature, SIGV4_SIGNATURE_HEX) != 0) {
        return reply_refuse(r, S3_SignatureDoesNotMatch, NULL);
    }
    return admit(r);
}
