/* PutObject and UploadPart: the bytes are durable (s3_upload.h); name them.
 *
 * Source: AWS S3 API Reference, PutObject, UploadPart.
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_grants.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/s3/forms/s3_post.h"
#include "gateway/s3/kept_headers.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "gateway/s3/recordings/kept_names.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "gateway/s3/s3_conditions.h"
#include "gateway/s3/s3_expiry.h"
#include "gateway/s3/s3_more.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/edge_open.h"
#include "gateway/s3/sealed/s3_reseal.h"
#include "gateway/s3/upload/s3_date.h"
#include "gateway/s3/upload/s3_snowball.h"
#include "gateway/s3/upload/s3_upload.h"
#include "meta/tables/objects/command_object.h"
#include "store/documents/s3_attrs.h"
#include "store/store.h"

static void reply_expiry(struct request *r)
{
    const char *tags = request_header(r, "x-amz-tagging");

    s3_expiry_reply(r, s3_upload_content(r->upload)->size_bytes, r->date_ms,
                    tags, tags != NULL ? strlen(tags) : 0);
}

static const char *etag_of(const struct request *r)
{
    const char *etag = s3_upload_etag(r->upload);

    return r->op == S3_OP_UploadPart ? etag : s3_replica_etag(r, etag);
}

static void reply_stored(struct request *r)
{
    bool repeated =
        r->op != S3_OP_UploadPart && edge_is_repeat(r, r->proposal.status);
    const char *header, *checksum = s3_upload_checksum(r->upload, &header);

    if (s3_upload_again(r)) {
        return;
    }
    if (r->proposal.status != 0 && !repeated) {
        /* Unknown: the catalogue may yet name the shards, so they stay; if it
         * does not, they are orphans. */
        s3_upload_close(r->upload, r->proposal.status == ERR_UNKNOWN);
        if (!edge_reply_refused(r, r->proposal.status) &&
            !s3_replica_reply_known(r, r->proposal.status)) {
            reply_err(r, r->proposal.status, &r->proposal.err);
        }
        request_done(r);
        return;
    }
    s3_upload_close(r->upload, !repeated); /* what came again is not needed */
    if (s3_upload_form(r->upload) != NULL) {
        s3_post_reply(r, s3_upload_form(r->upload), s3_upload_etag(r->upload));
    } else {
        reply(r, 200);
    }
    reply_header(r, "ETag", "\"%s\"", etag_of(r));
    if (s3_upload_sse(r->upload) != NULL) {
        s3_sse_reply(r, s3_upload_sse(r->upload));
    }
    if (repeated) {
        edge_reply_repeated(r);
    } else {
        s3_version_reply_made(r, r->proposal.version);
    }
    if (r->op != S3_OP_UploadPart && !repeated && !s3_reseal_asked(r)) {
        reply_expiry(r);
    }
    reply_header_text(r, header, checksum);
    if (r->op != S3_OP_UploadPart) {
        reply_header_text(r, "x-amz-checksum-type", "FULL_OBJECT");
    }
    request_done(r);
}

/* What a PutObject stores beside its bytes. */
struct put {
    struct meta_condition condition;
    struct buf attrs;
    struct s3_more more;
};

/* Returns false after a refusal, as does the next function. */
static bool read_headers(struct request *r, struct put *p)
{
    return s3_put_conditions(r, &p->condition) &&
           kept_headers_from(r, &p->attrs) && s3_more_from(r, &p->more);
}

static bool admit_recording(struct request *r, const struct buf *attrs)
{
    bool is_stored;

    return kept_names_admit(r, attrs->data, attrs->len, &is_stored) &&
           (!is_stored ||
            reply_refuse(r, S3_PreconditionFailed,
                         "the bucket already has this recording"));
}

/* An object from a device or from another store has a name of its sender's, and
 * must not bring back what was erased. Other objects pass unchanged. */
static bool admit_sender(struct request *r, struct put *p)
{
    struct command_more *more = &p->more.more;
    const struct buf *attrs = &p->attrs;

    return edge_delivery(r, more) &&
           device_erasures_admit_object(r, attrs->data, attrs->len) &&
           admit_recording(r, attrs) &&
           s3_replica_take(r, request_param(r, "versionId"), more) &&
           s3_replica_heed_erasures(r, &more->replica, attrs->data, attrs->len);
}

/* Appends the checksum, the encryption and the envelope of the bytes. */
static void describe_bytes(struct request *r, struct buf *attrs)
{
    const char *header, *checksum = s3_sse_checksum(r, &header);

    if (!s3_replica_checksum(r, attrs) && checksum != NULL) {
        s3_attrs_add(attrs, header, checksum);
        s3_attrs_add(attrs, "x-amz-checksum-type", "FULL_OBJECT");
    }
    if (s3_upload_sse(r->upload) != NULL) {
        sse_attrs(s3_upload_sse(r->upload), attrs);
    }
    s3_upload_attrs(r->upload, attrs);
}

/* Fills @r->command. Returns false after a refusal. */
static bool encode_command(struct request *r, struct put *p)
{
    const struct command_object_put put = {
        .bucket = bytes_of(r->bucket),
        .key = bytes_of(r->key),
        .condition = command_condition(&p->condition),
        .content = command_content(s3_upload_content(r->upload)),
        .etag = bytes_of(etag_of(r)),
        .attrs = bytes_of_buf(&p->attrs),
        .time_ms = r->date_ms};

    if (s3_reseal_asked(r)) {
        return s3_reseal_put(r, &put);
    }
    p->more.more.posted = r->op == S3_OP_PostObject;
    command_encode(&r->command, COMMAND_OBJECT_PUT, &put);
    s3_more_add(r, &p->more);
    return true;
}

static bool prepare_command(struct request *r, struct put *p)
{
    if (!read_headers(r, p) || !admit_sender(r, p) || !s3_date_settle(r)) {
        return false;
    }
    describe_bytes(r, &p->attrs);
    return encode_command(r, p);
}

static void store_object(struct request *r)
{
    struct put p = {.attrs = {0}};

    if (prepare_command(r, &p)) {
        request_propose(r, reply_stored);
    } else {
        request_done(r);
    }
    s3_more_free(&p.more);
    buf_free(&p.attrs);
    s3_put_conditions_free(&p.condition);
}

/* Returns true if store_object would read the catalogue for this request. */
static bool may_block(const struct request *r)
{
    return s3_grants_block(r) || s3_is_replica(r) || s3_reseal_asked(r) ||
           device_erasures_must_check(r) || s3_date_is_doubtful(r);
}

static void run_off_loop(struct request *r, void (*step)(struct request *r))
{
    if (request_on_loop(r)) {
        request_in_worker(r, step);
    } else {
        step(r);
    }
}

void s3_put_object(struct request *r)
{
    if (s3_snowball_asked(r)) {
        run_off_loop(r, s3_snowball_extract);
    } else if (may_block(r)) {
        run_off_loop(r, store_object);
    } else {
        store_object(r); /* An ordinary PUT needs no other thread. */
    }
}

/* False: a reply was made. */
static bool part_number(struct request *r, uint64_t *number)
{
    if (dialect_is_minio(r) &&
        strcmp(request_param_text(r, "partNumber"), "0") == 0) {
        return reply_refuse(r, S3_InvalidPart, "partNumber must be at least 1");
    }
    if (!request_param_u64(r, "partNumber", 0, 1, META_PARTS_MAX, number)) {
        return false;
    }
    return *number != 0 ||
           reply_refuse(r, S3_InvalidArgument, "partNumber is empty");
}

bool s3_put_target_exists(struct request *r)
{
    struct meta_bucket bucket = {0};
    uint64_t number;
    int rc;

    if (r->op == S3_OP_UploadPart) { /* the upload was read by s3_sse_new */
        return part_number(r, &number);
    }
    rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, &r->err);
    meta_bucket_free(&bucket);
    return request_ok(r, rc, NULL);
}

void s3_put_part(struct request *r)
{
    uint8_t upload[META_UPLOAD_ID];
    uint64_t number;
    const char *header, *checksum;
    char *check, *salted, etag[META_ETAG_MAX + 1];

    if (!request_upload_id(r, upload) || !part_number(r, &number) ||
        (number == 1 && !edge_open_check_first_part(r))) {
        request_done(r);
        return;
    }
    checksum = s3_sse_checksum(r, &header);
    check = checksum != NULL ? mem_printf("%s:%s", header, checksum)
                             : mem_strdup("");
    salted = sse_salted(s3_upload_sse(r->upload), check);
    sse_stored_etag(s3_upload_sse(r->upload), s3_upload_etag(r->upload), etag);
    COMMAND(&r->command, PART_PUT, .upload = upload, .number = (uint32_t)number,
            .content = command_content(s3_upload_content(r->upload)),
            .etag = bytes_of(etag), .check = bytes_of(salted),
            .time_ms = r->time_ms);
    free(salted);
    free(check);
    request_propose(r, reply_stored);
}
