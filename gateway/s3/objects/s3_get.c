/* GetObject and HeadObject.
 *
 * The row is read on the loop: HEAD, errors, 304 and objects that lie inside
 * their row are answered there. Bytes on drives are opened by a worker, which
 * has the first window at hand before the status goes out, and then streamed
 * (http_stream.c).
 *
 * Source: AWS S3 API Reference, GetObject, HeadObject.
 */
#include "gateway/s3/objects/s3_get.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/s3/s3_range.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_version.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/s3/kept_headers.h"
#include "gateway/s3/replicas/s3_link.h"
#include "gateway/s3/s3_class.h"
#include "gateway/s3/s3_conditions.h"
#include "gateway/s3/s3_expiry.h"
#include "gateway/s3/s3_more.h"
#include "gateway/s3/s3_sse.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/objects/store_get.h"

/* A GET under way: what is read, and how far it is. */
struct get {
    struct meta_object object;
    char *part_check; /* of ?partNumber=, as the catalogue has it; or NULL */
    uint64_t offset;  /* in the object, of the first byte wanted */
    uint64_t left;    /* how many are */
    int status;
    struct store_get reader;
    bool sealed; /* with: */
    uint8_t key[AEAD_KEY];
};

static void get_free(void *state)
{
    struct get *g = state;

    store_get_close(&g->reader);
    mem_wipe(g->key, sizeof g->key);
    meta_object_free(&g->object);
    free(g->part_check);
    free(g);
}

/* ---- headers ---- */

/* What the client may have instead of what was kept. */
static const char *const overrides[][2] = {
    {"response-content-type", "Content-Type"},
    {"response-content-language", "Content-Language"},
    {"response-expires", "Expires"},
    {"response-cache-control", "Cache-Control"},
    {"response-content-disposition", "Content-Disposition"},
    {"response-content-encoding", "Content-Encoding"},
};
#define OVERRIDES (sizeof overrides / sizeof overrides[0])
#define ATTACHMENT "attachment"

/* Returns true if the parameter @name only makes a browser save the object. */
static bool only_downloads(const char *name, const char *value)
{
    size_t type_len = strcspn(value, "; ");

    if (strcmp(name, "response-content-type") == 0) {
        return text_ieq(value, "application/octet-stream");
    }
    return strcmp(name, "response-content-disposition") == 0 &&
           type_len == strlen(ATTACHMENT) &&
           strncasecmp(value, ATTACHMENT, type_len) == 0 &&
           !text_has_control(value, strlen(value));
}

/* Else a link could make somebody's public object into a page of its own.
 * False: a reply was made. */
static bool may_override(struct request *r)
{
    for (size_t i = 0; i < OVERRIDES && r->user == NULL; i++) {
        const char *value = request_param(r, overrides[i][0]);
        if (value != NULL &&
            !(dialect_is_minio(r) && only_downloads(overrides[i][0], value))) {
            return reply_refuse(
                r, S3_InvalidRequest,
                "Request specific response headers cannot be used for "
                "anonymous GET requests.");
        }
    }
    return true;
}

static void override_headers(struct request *r)
{
    struct buf kept = r->reply_headers;
    const char *p = (const char *)kept.data;
    size_t left = kept.len;

    if (r->param_count == 0) {
        return; /* Most GETs have no query, and need no copy of the headers. */
    }
    r->reply_headers = (struct buf){0};
    while (left > 0) {
        const char *value = p + strlen(p) + 1;
        size_t used = (size_t)(value - p) + strlen(value) + 1;
        bool overridden = false;
        for (size_t i = 0; i < OVERRIDES; i++) {
            overridden =
                overridden || (text_ieq(p, overrides[i][1]) &&
                               request_param(r, overrides[i][0]) != NULL);
        }
        if (!overridden) {
            buf_append(&r->reply_headers, p, used);
        }
        p += used;
        left -= used;
    }
    buf_free(&kept);
    for (size_t i = 0; i < OVERRIDES; i++) {
        const char *value = request_param(r, overrides[i][0]);
        if (value != NULL && strpbrk(value, "\r\n") == NULL) {
            reply_header(r, overrides[i][1], "%s", value);
        }
    }
}

static void reply_validators(struct request *r, const struct meta_object *o)
{
    char date[TEXT_TIME_MAX];

    reply_header(r, "ETag", "\"%s\"", o->etag);
    reply_header_text(r, "Last-Modified", text_http_date(o->modified_ms, date));
    s3_version_reply_read(r, o);
}

static void reply_range(struct request *r, const struct get *g)
{
    reply_header(r, "Content-Range", "bytes %llu-%llu/%llu",
                 (unsigned long long)g->offset,
                 (unsigned long long)(g->offset + g->left - 1),
                 (unsigned long long)g->object.size_bytes);
}

static void reply_object_headers(struct request *r, const struct get *g,
                                 bool whole)
{
    const char *mode = request_header(r, "x-amz-checksum-mode");
    bool enabled = mode != NULL && text_ieq(mode, "ENABLED");
    bool of_all =
        request_param(r, "partNumber") != NULL ? g->object.parts == 0 : whole;
    enum digest_kind kind;
    const char *value;

    reply_validators(r, &g->object);
    reply_header_text(r, "Accept-Ranges", "bytes");
    kept_headers_reply(r, g->object.attrs, g->object.attrs_len,
                       enabled && of_all);
    if (enabled && sse_part_check(g->part_check, &kind, &value)) {
        reply_header(r, s3_checksum_header(kind), "%s", value);
    }
    s3_more_reply(r, &g->object);
    s3_link_reply(r, &g->object);
    s3_class_reply(r, &g->object);
    if (request_param(r, "versionId") == NULL) { /* of the current one only */
        s3_expiry_reply(r, g->object.size_bytes, g->object.modified_ms,
                        g->object.tags, g->object.tags_len);
    }
    if (request_param(r, "partNumber") != NULL && g->object.parts > 0) {
        reply_header(r, "x-amz-mp-parts-count", "%u", g->object.parts);
    }
    if (!whole) {
        reply_range(r, g);
    }
    override_headers(r);
}

/* @name as a whole answer would have it: @param, or what was kept as @attr. */
static void reply_one(struct request *r, const struct meta_object *o,
                      const char *name, const char *attr, const char *param)
{
    char *kept = s3_attrs_get(o->attrs, o->attrs_len, attr);
    const char *value = request_param(r, param);

    if (value == NULL) {
        value = kept;
    }
    if (value != NULL && strpbrk(value, "\r\n") == NULL) {
        reply_header(r, name, "%s", value);
    }
    free(kept);
}

/* A cache keeps what it has for as long as this says: RFC 9110 section
 * 15.4.5. */
static void reply_not_modified(struct request *r, const struct meta_object *o)
{
    reply_validators(r, o);
    reply_one(r, o, "Cache-Control", "cache-control", "response-cache-control");
    reply_one(r, o, "Expires", "expires", "response-expires");
    reply_error(r, S3_NotModified, NULL);
    reply_length(r, o->size_bytes);
}

/* ---- which bytes ---- */

/* ?partNumber=N: the bytes of that part. */
static bool choose_part(struct request *r, struct get *g)
{
    struct meta_part part = {0};
    uint64_t number;
    int rc;

    if (!request_param_u64(r, "partNumber", 1, 1, META_PARTS_MAX, &number)) {
        return false;
    }
    if (request_header(r, "range") != NULL) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "Cannot specify both Range header and partNumber query "
            "parameter");
    }
    g->status = 206;
    if (number > run_count(&g->object)) {
        return reply_refuse(r, S3_InvalidPartNumber, NULL);
    }
    if (g->object.parts == 0) {
        if (g->object.size_bytes == 0) {
            g->status = 200;
        }
        return true;
    }
    rc = meta_part_get(r->store->meta, g->object.body, (uint32_t)number, &part,
                       &r->err);
    if (rc != 0) {
        s3_get_reply_body_err(r, rc, &r->err);
        return false;
    }
    g->offset = part.offset;
    g->left = part.size_bytes;
    if (g->left == 0) { /* no range of bytes says that */
        g->status = 200;
    }
    g->part_check = part.check;
    part.check = NULL;
    meta_part_free(&part);
    return true;
}

/* Sets offset, left and status. False: a reply was made. */
static bool choose_bytes(struct request *r, struct get *g)
{
    const char *range = request_header(r, "range");
    uint64_t size = g->object.size_bytes;

    g->offset = 0;
    g->left = size;
    g->status = 200;
    if (request_param(r, "partNumber") != NULL) {
        return choose_part(r, g);
    }
    if (range == NULL || !s3_if_range(request_header(r, "if-range"),
                                      g->object.etag, g->object.modified_ms)) {
        return true;
    }
    switch (s3_range_parse(range, size, &g->offset, &g->left)) {
        case S3_RANGE_OK:
            g->status = 206;
            return true;
        case S3_RANGE_UNSATISFIABLE:
            reply_header(r, "Content-Range", "bytes */%llu",
                         (unsigned long long)size);
            /* Clients read an empty object by a range, and take its size from
             * here. */
            reply_error_more(r, "RangeRequested", "%s", range);
            reply_error_more(r, "ActualObjectSize", "%llu",
                             (unsigned long long)size);
            return reply_refuse(r, S3_InvalidRange, NULL);
        default:
            return true; /* not understood: the whole object */
    }
}

/* ---- bytes on drives ---- */

/* Worker: the next bytes, for reply_stream. */
static int next(struct request *r, size_t max, struct object_bytes *out,
                struct err *err)
{
    struct get *g = r->state;

    return store_get_take(&g->reader, max, out, err);
}

/* The same at once, where they are in memory. */
static size_t now(struct request *r, void *out, size_t max)
{
    struct get *g = r->state;

    return store_get_now(&g->reader, out, max);
}

static struct workers *workers_of(struct request *r)
{
    struct get *g = r->state;
    struct workers *workers = store_get_workers(&g->reader);

    atomic_store(&r->reads_remote, workers != r->store->workers);
    return workers;
}

static const struct reply_source bytes = {next, now, workers_of};

void s3_get_reply_err(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_LOCKED) {
        reply_error(r, S3_InvalidObjectState, "%s", err->text);
    } else if (rc == ERR_LIMIT) {
        reply_error(r, S3_SlowDown, "%s", err->text);
    } else {
        reply_err(r, rc, err);
    }
}

void s3_get_reply_body_err(struct request *r, int rc, const struct err *err)
{
    struct meta_object successor;
    uint64_t which;

    if (rc != ERR_NOT_FOUND) {
        s3_get_reply_err(r, rc, err);
        return;
    }
    if (s3_version_param(r, &which) &&
        s3_version_get(r, which, false, &successor)) {
        meta_object_free(&successor);
        reply_error(r, S3_ServiceUnavailable,
                    "the object has just been replaced; try again");
    }
}

static void stream(struct request *r)
{
    struct get *g = r->state;
    struct err err = {{0}};
    int rc;

    reply_object_headers(r, g, g->status != 206);
    rc = reply_stream(r, g->status, g->left, &bytes, &err);
    if (rc != 0) {
        buf_clear(&r->reply_headers);
        s3_get_reply_body_err(r, rc == ERR_CORRUPT ? ERR_UNAVAILABLE : rc,
                              &err);
    }
    request_done(r);
}

/* Bytes at a remote are read by that remote's own threads. */
static void stream_in_worker(struct request *r)
{
    struct workers *workers = workers_of(r);

    if (workers == r->store->workers) {
        stream(r);
    } else {
        request_in_workers(r, workers, stream);
    }
}

/* ---- operations ---- */

static bool is_head(const struct request *r)
{
    return strcmp(r->method, "HEAD") == 0;
}

/* Judge the conditions. False: a reply was made. */
static bool judge(struct request *r, const struct get *g)
{
    switch (s3_conditions_get(request_header(r, "if-match"),
                              request_header(r, "if-none-match"),
                              request_header(r, "if-modified-since"),
                              request_header(r, "if-unmodified-since"),
                              g->object.etag, g->object.modified_ms)) {
        case S3_CONDITION_NOT_MODIFIED:
            reply_not_modified(r, &g->object);
            return false;
        case S3_CONDITION_FAILED:
            return reply_refuse(r, S3_PreconditionFailed, NULL);
        default:
            return true;
    }
}

int s3_get_plan(struct request *r, const struct meta_object *o,
                uint64_t *offset, uint64_t *length)
{
    struct get g = {.object = *o};

    CHECK(o->parts == 0);
    if (!judge(r, &g) || !choose_bytes(r, &g)) {
        return 0;
    }
    reply_validators(r, o);
    reply_header_text(r, "Accept-Ranges", "bytes");
    kept_headers_reply(r, o->attrs, o->attrs_len, false);
    if (g.status == 206) {
        reply_range(r, &g);
    }
    override_headers(r);
    *offset = g.offset;
    *length = g.left;
    return g.status;
}

static struct get *get_new(struct request *r)
{
    struct get *g = mem_alloc(sizeof *g);

    if (r->state != NULL) {
        r->state_free(r->state);
    }
    r->state = g;
    r->state_free = get_free;
    return g;
}

/* The bytes that came with the row. All of them are the answer as they are. */
static void give_inline(struct request *r, struct get *g)
{
    size_t len = (size_t)g->left;

    if (len > 0 && len == g->object.size_bytes) {
        r->reply_body = (struct buf){
            .data = g->object.inline_bytes, .len = len, .cap = len};
        g->object.inline_bytes = NULL;
    } else if (len > 0) {
        buf_append(&r->reply_body, g->object.inline_bytes + g->offset, len);
    }
}

/* Another Godwit that has lost an SSE-C object asks for one run of it, as it is
 * stored. That run then takes the place of the object. */
static bool open_sealed(struct request *r, struct meta_object *o)
{
    struct meta_part run = {0};
    struct sse_how how;
    uint64_t i;
    int rc;

    sse_how_of(o->attrs, o->attrs_len, &how);
    if (how.kind != SSE_C ||
        !text_u64(request_header(r, REPLICA_SEALED_HEADER), &i) ||
        i >= run_count(o)) {
        return reply_refuse(r, S3_InvalidArgument,
                            REPLICA_SEALED_HEADER
                            ": names no part of an SSE-C object");
    }
    rc = run_get(r->store, o, (uint32_t)i, &run, &r->err);
    if (rc != 0) {
        s3_get_reply_body_err(r, rc, &r->err);
        return false;
    }
    free(o->manifest);
    o->manifest = run.manifest;
    o->manifest_len = run.manifest_len;
    o->size_bytes = sse_sealed_bytes(run.size_bytes);
    o->attrs_len = o->parts = 0;
    run.manifest = NULL;
    meta_part_free(&run);
    return s3_require(r, "s3:ReplicateObject", r->bucket, r->key);
}

bool s3_get_open(struct request *r, int status)
{
    struct get *g = get_new(r);
    uint64_t which;

    if (!may_override(r) || !s3_version_param(r, &which) ||
        !s3_version_get(r, which, !is_head(r), &g->object)) {
        return false;
    }
    if (!(s3_sse_is_replica(r) && !is_head(r)
              ? open_sealed(r, &g->object)
              : s3_sse_open(r, &g->object, &g->sealed, g->key))) {
        return false;
    }
    if (status == 0) {
        return judge(r, g) && choose_bytes(r, g);
    }
    g->left = g->object.size_bytes;
    g->status = status;
    return true;
}

const struct meta_object *s3_get_row(const struct request *r)
{
    return &((const struct get *)r->state)->object;
}

void s3_get_answer(struct request *r)
{
    struct get *g = r->state;
    bool is_here =
        g->left == 0 || (g->object.parts == 0 && g->object.manifest == NULL);

    if (is_head(r) || is_here) {
        reply(r, g->status);
        reply_object_headers(r, g, g->status != 206);
        if (is_head(r)) {
            reply_length(r, g->left);
        } else {
            give_inline(r, g);
        }
        request_done(r);
        return;
    }
    g->reader = (struct store_get){.store = r->store,
                                   .object = &g->object,
                                   .offset = g->offset,
                                   .left = g->left,
                                   .key = g->sealed ? g->key : NULL};
    if (reply_stream_now(r, g->status, g->left, &bytes)) {
        reply_object_headers(r, g, g->status != 206);
        request_done(r);
        return;
    }
    request_in_worker(r, stream_in_worker);
}

void s3_get_object(struct request *r)
{
    if (s3_get_open(r, 0)) {
        s3_get_answer(r);
    } else {
        request_done(r);
    }
}
