/* What a browser asks before a request of a page of another origin, and what it
 * is told with every answer. Requests here are not signed: what is told is in
 * the bucket's rules only.
 *
 * Source: as s3_cors.h.
 */
#include <ctype.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/s3/buckets/s3_cors.h"
#include "meta/tables/users/meta_user.h"
#include "store/store.h"

/* MinIO lets every origin in. Requests still need their signatures. */
static const char as_minio[] =
    "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
    "<AllowedMethod>GET</AllowedMethod><AllowedMethod>HEAD</AllowedMethod>"
    "<AllowedMethod>PUT</AllowedMethod><AllowedMethod>POST</AllowedMethod>"
    "<AllowedMethod>DELETE</AllowedMethod><AllowedHeader>*</AllowedHeader>"
    "<ExposeHeader>ETag</ExposeHeader><ExposeHeader>Content-Range</"
    "ExposeHeader>"
    "</CORSRule></CORSConfiguration>";

/* A page may read all headers, which a bucket's own rules cannot say. */
static void read_minios_rules(struct s3_cors *out)
{
    struct s3_cors_list *expose;

    CHECK(s3_cors_read(as_minio, strlen(as_minio), out, NULL) == S3_OK);
    expose = &out->rules[0].expose;
    expose->items =
        mem_realloc(expose->items, (expose->count + 1) * sizeof *expose->items);
    expose->items[expose->count++] = mem_strdup("*");
}

/* The rules of the bucket. ERR_NOT_FOUND: it has none. A loop must not wait for
 * the leader, so it reads this server's copy. */
static int read_buckets_rules(struct request *r, struct s3_cors *out,
                              struct err *err)
{
    struct meta_bucket bucket = {0};
    const struct meta_config *kept = &bucket.config[META_CONFIG_CORS];
    int rc = request_on_loop(r)
                 ? meta_bucket_local(r->store->meta, r->bucket, &bucket, err)
                 : meta_bucket_get(r->store->meta, r->bucket, &bucket, err);

    if (rc != 0) {
        return rc;
    }
    if (kept->value == NULL && dialect_is_minio(r)) {
        read_minios_rules(out);
    } else if (kept->value == NULL) {
        rc = err_set(err, ERR_NOT_FOUND, "no rules");
    } else if (s3_cors_read(kept->value, kept->len, out, err) != S3_OK) {
        rc = err_wrap(err, ERR_CORRUPT, "CORS rules of %s", r->bucket);
    }
    meta_bucket_free(&bucket);
    return rc;
}

/* Under the name minio, a page may also list and create buckets. Other paths
 * without a bucket, such as the admin API's, stay closed to it. */
static int read_rules(struct request *r, struct s3_cors *out, struct err *err)
{
    bool has_name = r->bucket[0] != '\0';
    int rc = has_name ? read_buckets_rules(r, out, err) : ERR_NO_BUCKET;

    if (rc != ERR_NO_BUCKET || !dialect_is_minio(r)) {
        return rc;
    }
    if (has_name ? strcmp(r->bucket, S3_MINIO_BUCKET) == 0
                 : r->path == NULL || strcmp(r->path, "/") != 0) {
        return rc;
    }
    read_minios_rules(out);
    return 0;
}

static void join(const struct s3_cors_list *l, struct buf *out)
{
    buf_clear(out);
    for (size_t i = 0; i < l->count; i++) {
        buf_str(out, i > 0 ? ", " : "");
        buf_str(out, l->items[i]);
    }
}

static void add_headers(struct request *r, const struct s3_cors_rule *rule,
                        const char *origin)
{
    bool any = s3_cors_any_origin(rule);
    struct buf b = {0};

    reply_header(r, "Access-Control-Allow-Origin", "%s", any ? "*" : origin);
    join(&rule->methods, &b);
    reply_header(r, "Access-Control-Allow-Methods", "%s", (char *)b.data);
    if (rule->expose.count > 0) {
        join(&rule->expose, &b);
        reply_header(r, "Access-Control-Expose-Headers", "%s", (char *)b.data);
    }
    if (rule->has_max_age) {
        reply_header(r, "Access-Control-Max-Age", "%llu",
                     (unsigned long long)rule->max_age_s);
    }
    if (!any) {
        reply_header(r, "Access-Control-Allow-Credentials", "true");
    }
    reply_header(r, "Vary",
                 "Origin, Access-Control-Request-Headers, "
                 "Access-Control-Request-Method");
    buf_free(&b);
}

void s3_cors_answer_by(struct request *r, const struct s3_cors *rules)
{
    const char *origin = request_header(r, "origin");
    const struct s3_cors_rule *rule =
        origin != NULL ? s3_cors_match(rules, origin, r->method, NULL) : NULL;

    if (rule != NULL) {
        add_headers(r, rule, origin);
    }
}

void s3_cors_answer(struct request *r)
{
    const char *origin = request_header(r, "origin");
    struct s3_cors rules = {0};

    if (r->op == S3_OP_Preflight || origin == NULL) {
        return;
    }
    if (read_rules(r, &rules, NULL) != 0) {
        return; /* the answer stands without them */
    }
    s3_cors_answer_by(r, &rules);
    s3_cors_free(&rules);
}

/* The headers that were asked for, in lower case. */
static void allow_headers(struct request *r, const char *asked)
{
    struct buf b = {0};

    for (const char *p = asked; *p != '\0';) {
        size_t len;
        p += strspn(p, " \t,");
        len = strcspn(p, " \t,");
        if (len > 0 && b.len > 0) {
            buf_str(&b, ", ");
        }
        for (size_t i = 0; i < len; i++) {
            buf_char(&b, (char)tolower((unsigned char)p[i]));
        }
        p += len;
    }
    if (b.len > 0) {
        reply_header(r, "Access-Control-Allow-Headers", "%s", (char *)b.data);
    }
    buf_free(&b);
}

void s3_cors_preflight_by(struct request *r, const struct s3_cors *rules)
{
    const char *origin = request_header(r, "origin");
    const char *method = request_header(r, "access-control-request-method");
    const char *asked = request_header(r, "access-control-request-headers");
    const struct s3_cors_rule *rule =
        origin != NULL && method != NULL
            ? s3_cors_match(rules, origin, method, asked)
            : NULL;

    if (rule == NULL) {
        /* The spelling is AWS's. */
        reply_error(r, S3_AccessForbidden,
                    "CORSResponse: This CORS request is not allowed. This "
                    "is usually because the evalution of Origin, request "
                    "method / Access-Control-Request-Method or "
                    "Access-Control-Request-Headers are not whitelisted "
                    "by the resource's CORS spec.");
    } else {
        reply(r, 200);
        add_headers(r, rule, origin);
        allow_headers(r, asked != NULL ? asked : "");
    }
}

static void judge(struct request *r)
{
    struct s3_cors rules = {0};
    struct err err = {{0}};
    int rc = read_rules(r, &rules, &err);

    if (rc == ERR_NO_BUCKET) {
        reply_error(r, S3_AccessForbidden, "CORSResponse: Bucket not found");
    } else if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_AccessForbidden,
                    "CORSResponse: CORS is not enabled for this bucket.");
    } else if (request_ok(r, rc, &err)) {
        s3_cors_preflight_by(r, &rules);
    }
    s3_cors_free(&rules);
}

void s3_preflight(struct request *r)
{
    const char *origin = request_header(r, "origin");
    const char *method = request_header(r, "access-control-request-method");

    if (origin == NULL) {
        reply_error(r, S3_BadRequest,
                    "Insufficient information. Origin request header needed.");
    } else if (method == NULL || !s3_cors_method(method)) {
        reply_error(r, S3_BadRequest,
                    "Invalid Access-Control-Request-Method: %.64s",
                    method != NULL ? method : "null");
    } else {
        judge(r);
    }
    request_done(r);
}
