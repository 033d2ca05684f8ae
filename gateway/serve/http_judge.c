/* What the headers of a request can tell, before its body comes.
 *
 * libmicrohttpd is lenient where S3 must be strict. Source: RFC 9110, RFC 9112;
 * AWS "Virtual hosting of buckets".
 */
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cluster/cluster.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_auth.h"
#include "gateway/access/sts/sts.h"
#include "gateway/access/sts/sts_form.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/dialect.h"
#include "gateway/http/minio_api.h"
#include "gateway/http/minio_metrics.h"
#include "gateway/http/request.h"
#include "gateway/http/s3_router.h"
#include "gateway/http/same_bucket.h"
#include "gateway/s3/buckets/s3_control.h"
#include "gateway/s3/forms/s3_post.h"
#include "gateway/s3/s3_extension.h"
#include "gateway/s3/s3_inputs.h"
#include "gateway/s3/upload/s3_upload.h"
#include "gateway/serve/http_internal.h"
#include "gateway/serve/http_message.h"
#include "meta/members/meta_fitness.h"
#include "meta/meta_current.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_names.h"
#include "store/identity/access.h"

struct header_walk {
    struct request *r;
    size_t bytes;
    const char *bad;
};

static enum MHD_Result on_header(void *cls, enum MHD_ValueKind kind,
                                 const char *name, const char *value)
{
    struct header_walk *w = cls;
    struct request *r = w->r;

    (void)kind;
    value = value != NULL ? value : "";
    w->bytes += strlen(name) + strlen(value) + 4;
    if (w->bad == NULL) {
        w->bad = request_header_bad(name, value);
    }
    if (r->header_count < REQUEST_HEADERS_MAX) {
        request_add_header(r, name, value);
    } else {
        w->bytes = REQUEST_HEADER_BYTES_MAX + 1;
    }
    return MHD_YES;
}

/* How long is the body? Content-Length, once; or Transfer-Encoding: chunked,
 * which judge_body allows for the bytes of objects; never both. */
static bool check_length(struct request *r)
{
    const char *length = NULL;

    for (size_t i = 0; i < r->header_count; i++) {
        const struct sigv4_header *h = &r->headers[i];
        if (strcasecmp(h->name, "content-length") == 0) {
            if (length != NULL && strcmp(length, h->value) != 0) {
                return reply_refuse(r, S3_BadRequest,
                                    "two Content-Length headers differ");
            }
            length = h->value;
        } else if (strcasecmp(h->name, "transfer-encoding") == 0) {
            if (r->chunked || strcasecmp(h->value, "chunked") != 0) {
                return reply_refuse(
                    r, S3_NotImplemented,
                    "the only supported Transfer-Encoding is chunked");
            }
            r->chunked = true;
        }
    }
    if (length != NULL && r->chunked) {
        return reply_refuse(
            r, S3_BadRequest,
            "Content-Length and Transfer-Encoding cannot be combined");
    }
    if (length != NULL) {
        if (!text_u64(length, &r->content_length)) {
            return reply_refuse(r, S3_BadRequest,
                                "Content-Length is not a number");
        }
        r->has_length = true;
    }
    return true;
}

static bool check_headers(struct request *r)
{
    struct header_walk w = {.r = r, .bytes = strlen(r->uri)};

    MHD_get_connection_values(r->connection, MHD_HEADER_KIND, on_header, &w);
    if (w.bytes > REQUEST_HEADER_BYTES_MAX) {
        return reply_refuse(r, S3_RequestHeaderSectionTooLarge, NULL);
    }
    if (w.bad != NULL) {
        return reply_refuse(r, S3_BadRequest, "%s", w.bad);
    }
    return check_length(r);
}

/* @decode: text_uri_decode of the path, text_query_decode of the query. */
static char *decoded(const char *p, size_t len,
                     bool (*decode)(struct buf *b, const char *s, size_t len),
                     bool *ok)
{
    struct buf b = {0};
    size_t n;

    buf_reserve(&b, len);
    *ok = decode(&b, p, len) && memchr(b.data, 0, b.len) == NULL;
    return (char *)buf_take(&b, &n);
}

/* Most handlers take an empty parameter for a missing one. These few also count
 * by their mere presence, so an empty one is dropped for all of them. */
static bool is_blank_param(const struct request *r,
                           const struct request_param *q)
{
    if (q->value[0] != '\0') {
        return false;
    }
    if (strcmp(q->name, "versionId") == 0) {
        return dialect_omits_version(r, q->value);
    }
    if (strcmp(q->name, "partNumber") == 0) {
        return names_have(STRINGS("GET", "HEAD"), r->method);
    }
    return strcmp(q->name, "X-Amz-Security-Token") == 0;
}

static bool parse_params(struct request *r)
{
    const char *p = r->query;

    while (*p != '\0') {
        size_t len = strcspn(p, "&");
        size_t name_len = strcspn(p, "=&");
        struct request_param *q = &r->params[r->param_count];
        bool name_ok, value_ok = true;
        if (len > 0) {
            if (r->param_count == REQUEST_PARAMS_MAX) {
                return reply_refuse(
                    r, S3_InvalidURI,
                    "too many query parameters: the limit is %d",
                    REQUEST_PARAMS_MAX);
            }
            q->name = decoded(p, name_len, text_query_decode, &name_ok);
            q->value = name_len < len
                           ? decoded(p + name_len + 1, len - name_len - 1,
                                     text_query_decode, &value_ok)
                           : mem_strdup("");
            r->param_count++;
            if (!name_ok || !value_ok) {
                return reply_refuse(
                    r, S3_InvalidURI,
                    "a query parameter has an invalid percent-encoding");
            }
            if (is_blank_param(r, q)) {
                free(q->name);
                free(q->value);
                r->param_count--;
            }
        }
        p += len;
        p += *p == '&';
    }
    return true;
}

static bool set_key(struct request *r, const char *p)
{
    bool ok;
    const char *why = NULL;

    if (*p == '\0') {
        return true;
    }
    r->key = decoded(p, strlen(p), text_uri_decode, &ok);
    if (!ok) {
        free(r->key);
        r->key = NULL;
        return reply_refuse(
            r, S3_InvalidURI,
            "the key has an invalid percent-encoding or a NUL byte");
    }
    if (strlen(r->key) > META_KEY_MAX) {
        return reply_refuse(r, S3_KeyTooLongError, NULL);
    }
    if (!s3_key_valid(r->key, strlen(r->key), &why)) {
        return reply_refuse(r, S3_InvalidURI, "%s", why);
    }
    return true;
}

static void parse_host(struct request *r)
{
    const char *host = request_header(r, "host");
    const char *domain = r->gateway->domain;

    if (host == NULL) {
        return;
    }
    if (s3_host_website(host, &r->store->options->website_domain, domain,
                        r->bucket)) {
        r->by_host = true;
        r->op = S3_OP_Website;
    } else {
        r->by_host = s3_host_bucket(host, domain, r->bucket);
    }
}

/* Bucket and key from the path, or the key alone when the host names the
 * bucket. */
static bool parse_target(struct request *r)
{
    const char *p = r->path;
    const char *why = NULL;
    char *name;
    size_t len;
    bool ok;

    if (*p != '/') {
        return reply_refuse(r, S3_InvalidURI, "the path must begin with '/'");
    }
    p++;
    if (r->by_host) {
        return set_key(r, p);
    }
    len = strcspn(p, "/");
    if (len == 0) {
        if (*p != '\0') {
            return reply_refuse(r, S3_InvalidBucketName, NULL);
        }
        return true;
    }
    name = decoded(p, len, text_uri_decode, &ok);
    if (ok && s3_bucket_name_valid(name, &why)) {
        strcpy(r->bucket, name);
    } else {
        reply_error(r, S3_InvalidBucketName, "%s",
                    why != NULL
                        ? why
                        : "the bucket name has an invalid percent-encoding");
        free(name);
        return false;
    }
    free(name);
    p += len;
    p += *p == '/';
    return set_key(r, p);
}

bool http_message_parse(struct request *r)
{
    return check_headers(r) && parse_params(r) && parse_target(r);
}

static bool is_path_of(const struct s3_operation *o, const char *path)
{
    size_t len = strlen(o->path);

    return text_starts(path, o->path) &&
           (path[len] == '\0' ||
            (path[len] == '/' && (o->flags & ROUTE_SUBTREE) != 0));
}

/* The gateway's own paths live beside buckets under a name that no bucket can
 * have. */
static bool route_admin(struct request *r)
{
    const char *method = strcmp(r->method, "HEAD") == 0 ? "GET" : r->method;
    bool serves_admin = http_serves_admin(r), known = false, elsewhere = false;

    for (enum s3_op op = S3_OP_NONE; op < S3_OPS_COUNT; op++) {
        const struct s3_operation *o = s3_operation(op);
        if (o->path == NULL || !is_path_of(o, r->path)) {
            continue;
        }
        if (serves_admin ||
            (o->flags & (ROUTE_ANY_ADDRESS | ROUTE_DEVICE)) != 0) {
            known = true;
            r->op = strcmp(method, o->method) == 0 ? op : r->op;
        } else {
            elsewhere = true;
        }
    }
    if (!known && elsewhere) { /* the address itself is not for everybody */
        return reply_refuse(
            r, S3_NotFound,
            "This is the server's address for S3. It serves the admin API and "
            "the console only at the address of its option --admin-listen");
    }
    return r->op != S3_OP_NONE ||
           reply_refuse(r, known ? S3_MethodNotAllowed : S3_NotFound, NULL);
}

static bool authenticate(struct request *r)
{
    return s3_authenticate(r) && http_validate_release(r);
}

static bool judge_admin(struct request *r)
{
    if (s3_op_has(r->op, ROUTE_DEVICE)) {
        return edge_judge(r);
    }
    return s3_op_has(r->op, ROUTE_PUBLIC) ||
           (authenticate(r) && s3_authorize(r));
}

/* MinIO replicates only to a store that is live. Set-ups for MinIO take that
 * check for readiness, too. */
static enum s3_op minio_probe(const struct request *r)
{
    if (!text_starts(r->path, "/minio/health/") ||
        (r->param_count > 0 && !dialect_is_minio(r)) ||
        (strcmp(r->method, "GET") != 0 && strcmp(r->method, "HEAD") != 0) ||
        request_header(r, "authorization") != NULL) {
        return S3_OP_NONE;
    }
    if (strcmp(r->path, "/minio/health/live") == 0) {
        return dialect_is_minio(r) ? S3_OP_Ready : S3_OP_Live;
    }
    return strcmp(r->path, "/minio/health/ready") == 0 ||
                   strcmp(r->path, "/minio/health/cluster") == 0 ||
                   strcmp(r->path, "/minio/health/cluster/read") == 0
               ? S3_OP_Ready
               : S3_OP_NONE;
}

/* MinIO's --console-address. Only the browser knows its public address, and may
 * be unable to reach the S3 port. So it serves all that the console needs. */
static bool is_at_console_port(const struct request *r)
{
    return r->http->is_admin && r->store->options->minio.console != NULL;
}

/* Returns false if an error reply was sent. */
static bool check_service(struct request *r)
{
    const char *why =
        s3_route_absent_service(request_header(r, "authorization"));

    return why == NULL || reply_refuse(r, S3_NotImplemented, "%s", why);
}

static bool route(struct request *r)
{
    struct s3_route_input in = {
        .method = r->method,
        .has_bucket = r->bucket[0] != '\0',
        .has_key = r->key != NULL,
        .has_copy_source = request_header(r, "x-amz-copy-source") != NULL,
        .params = r->params,
        .param_count = r->param_count,
    };
    enum s3_error refusal = S3_OK;
    const char *why = NULL;

    r->op = s3_route(&in, &refusal, &why);
    if (r->op == S3_OP_NONE) {
        if (dialect_is_minio(r) && !in.has_bucket &&
            strcmp(r->method, "HEAD") == 0) {
            reply_error(r, S3_InvalidRequest, nullptr);
        } else if (r->user == NULL) { /* nobody learns what there is */
            reply_error(r, S3_AccessDenied, NULL);
        } else if (why != NULL) {
            reply_error(r, refusal, "%s", why);
        } else {
            reply_error(r, refusal, NULL);
        }
        return false;
    }
    return true;
}

static bool host_begins_with_bucket(const struct request *r)
{
    const char *host = request_header(r, "host");
    const char *dot = host != NULL ? strchr(host, '.') : NULL;
    char name[META_BUCKET_MAX + 1];
    bool found = false;

    for (; !found && dot != NULL && s3_host_bucket(host, dot + 1, name);
         dot = strchr(dot + 1, '.')) {
        struct access_bucket *b = NULL;

        found = access_bucket(r->store, name, &b, NULL) == 0;
        access_bucket_free(b);
    }
    return found;
}

/* The first version of ListObjects has no sub-resource that would tell it from
 * ListBuckets. Neither sign suffices alone: some clients add these parameters
 * to ListBuckets, and a server may be named like one of its buckets. */
static bool lists_at_unknown_host(const struct request *r)
{
    if (r->op != S3_OP_ListBuckets || r->user == NULL) {
        return false;
    }
    for (size_t i = 0; i < r->param_count; i++) {
        if (names_have(
                STRINGS("delimiter", "marker", "max-keys", "encoding-type"),
                r->params[i].name)) {
            return host_begins_with_bucket(r);
        }
    }
    return false;
}

static bool check_bodyless(struct request *r)
{
    if (r->content_length > 0) {
        if (r->content_length > REQUEST_DOCUMENT_MAX) {
            return reply_refuse(r, S3_InvalidRequest,
                                "this request must not have a body");
        }
        return true; /* drained; S3 ignores it too */
    }
    if (r->auth.payload == SIGV4_PAYLOAD_SHA256 &&
        strcmp(r->auth.payload_text, SIGV4_EMPTY_SHA256) != 0) {
        return reply_refuse(r, S3_XAmzContentSHA256Mismatch, NULL);
    }
    return true;
}

/* To STS or IAM? */
static bool is_query(const struct request *r)
{
    return r->op == S3_OP_Sts || r->op == S3_OP_Iam;
}

static bool judge_body(struct request *r)
{
    enum s3_body body = s3_operation(r->op)->body;

    if (r->chunked && body != S3_BODY_OBJECT) {
        return reply_refuse(
            r, S3_NotImplemented,
            "Transfer-Encoding is accepted only for object data: send "
            "Content-Length");
    }
    if (r->op == S3_OP_Preflight) {
        return true;
    }
    switch (body) {
        case S3_BODY_OBJECT:
            return s3_upload_new(r);
        case S3_BODY_XML: {
            unsigned max = is_query(r) ? STS_BODY_MAX : REQUEST_DOCUMENT_MAX;

            return r->content_length <= max ||
                   reply_refuse(r, S3_MaxMessageLengthExceeded,
                                "%s The limit is %u bytes.",
                                s3_error_message(S3_MaxMessageLengthExceeded),
                                max);
        }
        default:
            return check_bodyless(r);
    }
}

/* Somebody who typed the address into a browser looks for the console. */
static bool is_visit(const struct request *r)
{
    const char *accept = request_header(r, "accept");

    if (request_header(r, "authorization") != NULL) {
        return false;
    }
    if (is_at_console_port(r)) { /* bookmarks lead to /login or /browser */
        return (strcmp(r->method, "GET") == 0 ||
                strcmp(r->method, "HEAD") == 0) &&
               strstr(r->uri, "Signature=") == NULL;
    }
    return !r->by_host && strcmp(r->method, "GET") == 0 &&
           strcmp(r->uri, "/") == 0 && accept != NULL &&
           strstr(accept, "text/html") != NULL && http_serves_admin(r);
}

/* Returns true for an S3 request that changes something or names an object. No
 * other server's word could make up for a wrong verdict on it, because it may
 * be served on the loop, or by another partition than the first. */
static bool needs_leader(const struct request *r)
{
    const char *slash = strchr(r->path + (r->path[0] == '/'), '/');

    if (r->op == S3_OP_Website) {
        return true;
    }
    if (request_is_admin(r) || minio_is(r) || sts_is(r)) {
        return false;
    }
    return !names_have(STRINGS("GET", "HEAD"), r->method) ||
           (r->by_host ? strlen(r->path) > 1
                       : slash != NULL && slash[1] != '\0');
}

/* Returns false, after an error reply, if the server is still starting, was
 * removed from the cluster, or would only let the request time out. */
static bool is_serving(struct request *r)
{
    enum raft_fitness fitness = meta_fitness(r->store->meta);

    if (cluster_removed(r->store->cluster)) {
        return reply_refuse(r, S3_ServiceUnavailable,
                            "this server was removed from the cluster");
    }
    if (!atomic_load(&r->store->ready)) {
        return reply_refuse(
            r, S3_ServiceUnavailable,
            "the server is starting, and is waiting for a majority of "
            "the catalogue's voters");
    }
    if (!raft_fitness_serves(fitness)) {
        return reply_refuse(r, S3_ServiceUnavailable,
                            "this server cannot serve requests, because %s",
                            raft_fitness_text(fitness));
    }
    if (r->doubt != NULL && needs_leader(r)) {
        struct err err;

        return request_ok(r, err_set(&err, ERR_UNAVAILABLE, "%s", r->doubt),
                          &err);
    }
    return true;
}

/* A website is for browsers without a name: a signature and parameters of S3
 * mean nothing there. */
static bool judge_website(struct request *r)
{
    const char *path = r->path + (r->path[0] == '/');

    r->auth.payload = SIGV4_PAYLOAD_UNSIGNED;
    if (strcmp(r->method, "OPTIONS") == 0) {
        r->op = S3_OP_Preflight;
    } else if (strcmp(r->method, "GET") != 0 &&
               strcmp(r->method, "HEAD") != 0) {
        reply_header_text(r, "Allow", "GET, HEAD, OPTIONS");
        return reply_refuse(r, S3_MethodNotAllowed, NULL);
    }
    return set_key(r, path) && is_serving(r) && judge_body(r);
}

/* The console's port may be open to people who are kept from the S3 port. So
 * what needs no key there, such as a public bucket, is not served here. */
static bool refuse_at_console_port(struct request *r)
{
    return reply_refuse(
        r, S3_AccessDenied,
        "this is the console's port; send this request to the S3 port");
}

bool http_read_headers(struct request *r)
{
    if (!check_headers(r) || !http_judge_forwarded(r)) {
        return false;
    }
    if (!is_at_console_port(r)) { /* console.DOMAIN is no bucket */
        parse_host(r);
    }
    if (r->op == S3_OP_Website) {
        return true;
    }
    if (!parse_params(r) || !check_service(r)) {
        return false;
    }
    if (is_at_console_port(r) &&
        (names_have(STRINGS("/-/metrics", "/-/health"), r->path) ||
         minio_metrics_is(r))) {
        return refuse_at_console_port(r);
    }
    if (request_is_admin(r)) {
        return route_admin(r);
    }
    r->op = minio_metrics_is(r) ? S3_OP_Metrics : minio_probe(r);
    return true;
}

bool http_await_rights(struct request *r)
{
    return r->store->cluster != NULL && !s3_op_has(r->op, ROUTE_PUBLIC) &&
           !cluster_removed(r->store->cluster) &&
           !meta_is_current(r->store->meta) &&
           http_await_current(r, needs_leader(r));
}

bool http_judge_headers(struct request *r)
{
    bool control;

    r->revision = meta_access_revision(r->store->meta);
    if (r->op == S3_OP_Website) {
        return judge_website(r);
    }
    if (r->op == S3_OP_Metrics && dialect_is_minio(r)) {
        return minio_metrics_admit(r);
    }
    if (request_is_admin(r)) {
        return judge_admin(r);
    }
    if (r->op != S3_OP_NONE) { /* one of MinIO's probes */
        return true;
    }
    if (minio_is(r)) {
        return minio_judge(r, http_serves_admin(r)) &&
               (r->chunked || judge_body(r));
    }
    if (is_visit(r)) {
        reply(r, 302);
        reply_header(r, "Location", CONSOLE_PATH);
        return false;
    }
    control = s3_control_is(r);
    if (control ? !s3_control_target(r) : !parse_target(r)) {
        return false;
    }
    if (strcmp(r->method, "OPTIONS") == 0) { /* a browser signs none */
        r->op = S3_OP_Preflight;
    } else if (s3_post_is(r)) { /* its signature is inside */
        r->op = S3_OP_PostObject;
        r->auth.payload = SIGV4_PAYLOAD_UNSIGNED;
    } else if (sts_is(r)) { /* its signature is of its body */
        r->op = iam_is(r) ? S3_OP_Iam : S3_OP_Sts;
        r->auth.payload = SIGV4_PAYLOAD_UNSIGNED;
    } else if (!s3_extension_check(r) || !authenticate(r) ||
               (!control && !route(r))) {
        return false;
    }
    if (!is_serving(r)) {
        return false;
    }
    if (lists_at_unknown_host(r)) {
        return reply_refuse(r, S3_InvalidRequest, S3_ROUTE_SHORT_PATH);
    }
    if (is_at_console_port(r) && r->user == NULL && !is_query(r)) {
        return refuse_at_console_port(r);
    }
    if (!s3_post_is(r) && !is_query(r) && !s3_authorize(r)) {
        return false;
    }
    return s3_inputs_validate(r) && judge_body(r);
}

static bool judge_anew(struct request *r)
{
    r->revision = meta_access_revision(r->store->meta);
    r->recheck = false;
    buf_clear(&r->reply_headers); /* s3_authorize adds its own again */
    if (r->op ==
        S3_OP_Metrics) { /* it changes nothing, and waits for nothing */
        return true;
    }
    /* The handler of MinIO's admin API authorizes by itself. */
    return s3_authenticate_again(r) &&
           (r->op == S3_OP_MinioAdmin || s3_authorize(r));
}

bool http_judge_again(struct request *r)
{
    bool was_judged = r->user != NULL || r->target != NULL || r->recheck;
    bool had_bucket = r->target != NULL;
    uint64_t site = had_bucket ? r->target->site : 0;

    if (!was_judged || (r->content_length == 0 && !r->chunked)) {
        return true;
    }
    if (!judge_anew(r)) {
        return false;
    }
    /* A document for a deleted bucket is not meant for a later one. */
    return !had_bucket || (r->target != NULL && r->target->site == site) ||
           request_ok(r, same_bucket(r, r->bucket, site, &r->err), &r->err);
}

bool http_judge_after_barrier(struct request *r)
{
    return r->revision == meta_access_revision(r->store->meta) || judge_anew(r);
}
