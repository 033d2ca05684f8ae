#include "gateway/readonly/readonly_s3.h"

#include <string.h>

#include "base/log.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/http/request.h"
#include "gateway/http/s3_router.h"
#include "gateway/readonly/readonly_body.h"
#include "gateway/s3/s3_get.h"
#include "gateway/s3/s3_list.h"
#include "store/documents/s3_xml.h"

static enum s3_error error_of(int rc)
{
    switch (rc) {
        case ERR_MISMATCH: /* BadDigest would blame the request */
            return S3_InternalError;
        case ERR_PRECONDITION: /* replaced while it was read; clients retry */
            return S3_ServiceUnavailable;
        case ERR_NOT_FOUND:
            return S3_NotFound;
        default:
            return s3_error_of(rc);
    }
}

/* Returns true if the source's result @rc is 0, and otherwise replies. The
 * reason is logged too, because the answer to a HEAD cannot carry it. */
static bool source_ok(struct request *r, int rc, const struct err *err)
{
    if (rc == 0) {
        return true;
    }
    reply_forget(r);
    reply_error(r, error_of(rc), "%s", err->text);
    if (r->status != 404) {
        log_line(LOG_WARN, "request failed", "req", r->id, "err", err->text,
                 NULL);
    }
    return false;
}

static void list_buckets(struct request *r)
{
    const struct readonly_source *source = r->state;
    struct meta_list all = {0};
    struct err err = {{0}};
    struct buf *b;

    if (!source_ok(r, source->buckets(source->arg, &all, &err), &err)) {
        return;
    }
    b = reply_xml(r, 200, "ListAllMyBucketsResult");
    xml_owner(b, "Owner", "reader", NULL);
    xml_open(b, "Buckets");
    for (size_t i = 0; i < all.count; i++) {
        if (text_starts(all.entries[i].name, request_param_text(r, "prefix"))) {
            xml_open(b, "Bucket");
            xml_text(b, "Name", all.entries[i].name);
            xml_time(b, "CreationDate", all.entries[i].modified_ms);
            xml_close(b, "Bucket");
        }
    }
    xml_close(b, "Buckets");
    xml_close(b, "ListAllMyBucketsResult");
    meta_list_free(&all);
}

static bool check_bucket(struct request *r)
{
    const struct readonly_source *source = r->state;
    struct err err = {{0}};

    return source_ok(r, source->check_bucket(source->arg, r->bucket, &err),
                     &err);
}

static bool read_page(struct request *r, const struct meta_list_query *q,
                      struct meta_list *out)
{
    const struct readonly_source *source = r->state;
    struct err err = {{0}};

    if (q->max == 0) {
        return check_bucket(r);
    }
    return source_ok(r, source->list(source->arg, q, out, &err), &err);
}

static void get_object(struct request *r)
{
    const struct readonly_source *source = r->state;
    const struct readonly_name name = {r->bucket, r->key,
                                       request_param(r, "versionId")};
    const char *asked = request_header(r, "range");
    struct readonly_range range = {.open_ended =
                                       asked != NULL && text_ends(asked, "-")};
    struct meta_object row = {0};
    struct err err = {{0}};
    void *object;
    int status;

    if (!source_ok(r, source->open(source->arg, &name, &row, &object, &err),
                   &err)) {
        return;
    }
    status = s3_get_plan(r, &row, &range.offset, &range.length);
    meta_object_free(&row);
    if (status == 0) {
        source->close(object);
    } else if (r->op == S3_OP_HeadObject) {
        source->close(object);
        reply(r, status);
        reply_length(r, range.length);
    } else if (source_ok(r, readonly_body(r, source, object, &range, &err),
                         &err)) {
        reply(r, status);
    }
}

void readonly_s3_answer(struct request *r, struct readonly_source *source)
{
    const struct s3_route_input in = {.method = r->method,
                                      .has_bucket = r->bucket[0] != '\0',
                                      .has_key = r->key != NULL,
                                      .params = r->params,
                                      .param_count = r->param_count};
    enum s3_error refusal;
    const char *why;

    if (!names_have(STRINGS("GET", "HEAD"), r->method)) {
        reply_error(r, S3_AccessDenied, "this endpoint is read-only");
        return;
    }
    r->state = source;
    r->op = s3_route(&in, &refusal, &why);
    switch (r->op) {
        case S3_OP_ListBuckets:
            list_buckets(r);
            break;
        case S3_OP_HeadBucket:
            if (check_bucket(r)) {
                reply(r, 200);
            }
            break;
        case S3_OP_GetBucketLocation: /* any region will do */
            xml_close(reply_xml(r, 200, "LocationConstraint"),
                      "LocationConstraint");
            break;
        case S3_OP_ListObjects:
            s3_list_from(r, read_page);
            break;
        case S3_OP_ListObjectsV2:
            s3_list_v2_from(r, read_page);
            break;
        case S3_OP_HeadObject:
        case S3_OP_GetObject:
            get_object(r);
            break;
        default:
            reply_error(r, S3_NotImplemented,
                        "this endpoint only lists and reads objects");
    }
}
