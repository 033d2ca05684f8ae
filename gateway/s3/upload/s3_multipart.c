/* Multipart uploads: create, complete, abort.
 *
 * Completion reads the parts from the catalogue page by page and merges them
 * with the client's list in one pass: linear in the parts. The object's ETag
 * and checksum are computed from those of the parts (s3_compose.h), no byte is
 * read again; the command carries the parts' ETags, so that apply refuses when
 * one was replaced meanwhile.
 *
 * A client that did not get the answer sends the completion again, and the
 * upload is gone: when the object has the very ETag that the list makes, and
 * was made by that upload, the answer is given again.
 *
 * Source: AWS S3 API Reference, CreateMultipartUpload,
 * CompleteMultipartUpload, AbortMultipartUpload; "Checking object integrity for
 * multipart uploads".
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/rng.h"
#include "base/s3/blank_header.h"
#include "base/text.h"
#include "gateway/access/edge_auth.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_grants.h"
#include "gateway/access/s3_version.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/http/same_bucket.h"
#include "gateway/s3/kept_headers.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "gateway/s3/recordings/kept_names.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "gateway/s3/s3_conditions.h"
#include "gateway/s3/s3_expiry.h"
#include "gateway/s3/s3_more.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/edge_open.h"
#include "gateway/s3/sealed/envelope.h"
#include "gateway/s3/sealed/hidden_part.h"
#include "gateway/s3/sealed/s3_reseal.h"
#include "gateway/s3/upload/free_key.h"
#include "gateway/s3/upload/s3_compose.h"
#include "gateway/s3/upload/s3_date.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/usage/meta_limit.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/part_check.h"
#include "store/objects/sse.h"
#include "store/rewrite/recode_copy.h"

#define PAGE_MAX 1000
#define ALGORITHM "x-amz-checksum-algorithm"
#define TYPE "x-amz-checksum-type"
#define MADE_BY S3_ATTRS_HIDDEN "upload"
#define COMPOSITE "COMPOSITE"
#define FULL_OBJECT "FULL_OBJECT"

/* ---- CreateMultipartUpload ---- */

/* The checksum that parts and object will have: kept with the upload, and shown
 * in the reply. False: a reply was made. */
static bool choose_checksum(struct request *r, struct buf *attrs,
                            const char **algorithm, const char **type)
{
    const char *name = request_header(r, ALGORITHM);
    enum digest_kind kind;

    *type = request_header(r, TYPE);
    *algorithm = NULL;
    if (s3_sse_is_replica(r)) { /* its parts bring their source's checksums */
        return true;
    }
    if (name == NULL) {
        if (*type != NULL) {
            return reply_refuse(r, S3_InvalidRequest, TYPE " needs " ALGORITHM);
        }
        return true;
    }
    if (!digest_kind_parse(name, &kind)) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "Checksum algorithm provided is unsupported. Please try "
            "again with any of the valid types: [CRC32, CRC32C, "
            "CRC64NVME, MD5, SHA1, SHA256, SHA512, XXHASH3, XXHASH64, "
            "XXHASH128]");
    }
    *algorithm = digest_name(kind);
    if (*type == NULL) {
        *type = kind == DIGEST_CRC64NVME ? FULL_OBJECT : COMPOSITE;
    }
    if (strcmp(*type, COMPOSITE) != 0 && strcmp(*type, FULL_OBJECT) != 0) {
        return reply_refuse(r, S3_InvalidRequest,
                            TYPE " must be COMPOSITE or FULL_OBJECT");
    }
    if ((!digest_is_crc(kind) && strcmp(*type, FULL_OBJECT) == 0) ||
        (kind == DIGEST_CRC64NVME && strcmp(*type, COMPOSITE) == 0)) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "The %s checksum type cannot be used with the %s checksum "
            "algorithm.",
            *type, *algorithm);
    }
    s3_attrs_add(attrs, ALGORITHM, *algorithm);
    s3_attrs_add(attrs, TYPE, *type);
    return true;
}

/* Lists have the uploads of a key in the order of their ids, which is to be
 * that of time: six bytes of it follow the one that is the catalogue's. */
static void make_id(struct request *r, uint8_t id[META_UPLOAD_ID])
{
    rng_bytes(id, META_UPLOAD_ID);
    id[0] = 0;
    for (int i = 0; i < 6; i++) {
        id[1 + i] = (uint8_t)(r->date_ms >> (40 - 8 * i));
    }
    meta_mark_upload(r->store->meta, r->bucket, r->key, id);
}

/* May the upload @id have made @o? An object that does not name its upload is
 * judged by its age. A reseal leaves the name of the first upload. */
static bool is_made_by(const struct request *r, const struct meta_object *o,
                       const uint8_t id[META_UPLOAD_ID])
{
    char *maker = s3_attrs_get(o->attrs, o->attrs_len, MADE_BY);
    char hex[2 * META_UPLOAD_ID + 1];
    uint64_t ms = 0;
    bool is;

    for (int i = 0; i < 6; i++) {
        ms = ms << 8 | id[1 + i];
    }
    is = maker == NULL || s3_reseal_asked(r)
             ? o->modified_ms >= ms
             : strcmp(maker, text_hex(id, META_UPLOAD_ID, hex)) == 0;
    free(maker);
    return is;
}

void s3_create_upload(struct request *r)
{
    uint8_t id[META_UPLOAD_ID];
    char hex[2 * META_UPLOAD_ID + 1];
    struct s3_more more = {.tags = {0}};
    struct buf attrs = {0};
    struct err err = {{0}};
    const char *algorithm, *type;
    struct sse *sse = NULL;
    struct buf *b;
    int rc;

    if (!kept_headers_from(r, &attrs) || !s3_more_from(r, &more) ||
        !s3_conditions_declare(r, &attrs) ||
        !edge_open_check_announced(r, &attrs) ||
        !device_erasures_admit_object(r, attrs.data, attrs.len) ||
        !kept_names_admit(r, attrs.data, attrs.len, NULL) ||
        !free_key_admit(r) || !s3_reseal_upload_begin(r, &attrs) ||
        !choose_checksum(r, &attrs, &algorithm, &type) ||
        !s3_minio_upload_begin(r, &attrs) || !s3_sse_new(r, &sse)) {
        goto out;
    }
    if (sse != NULL) {
        sse_attrs(sse, &attrs);
    }
    s3_effect_declare(r, &attrs);
    if (attrs.len > META_ATTRS_MAX) {
        reply_error(r, S3_MetadataTooLarge, NULL);
        goto out;
    }
    make_id(r, id);
    COMMAND(&r->command, UPLOAD_CREATE, .bucket = bytes_of(r->bucket),
            .key = bytes_of(r->key), .upload = id,
            .attrs = bytes_of_buf(&attrs), .time_ms = r->date_ms);
    s3_more_add(r, &more);
    if (!request_ok(r, same_target_wait(r, &err), &err)) {
        goto out;
    }
    rc = meta_propose_within(r->store->meta, r->bucket, r->key, &r->command,
                             NULL, &err);
    if (!request_ok(r, rc, &err)) {
        goto out;
    }
    b = reply_xml(r, 200, "InitiateMultipartUploadResult");
    s3_expiry_reply_upload(r, r->date_ms);
    if (sse != NULL) {
        s3_sse_reply(r, sse);
    }
    if (algorithm != NULL) {
        reply_header(r, ALGORITHM, "%s", algorithm);
        reply_header(r, TYPE, "%s", type);
    }
    xml_text(b, "Bucket", r->bucket);
    xml_text(b, "Key", r->key);
    xml_text(b, "UploadId", text_hex(id, sizeof id, hex));
    xml_close(b, "InitiateMultipartUploadResult");

out:
    sse_free(sse);
    s3_more_free(&more);
    buf_free(&attrs);
}

/* ---- CompleteMultipartUpload ---- */

/* What the object will be, computed as the parts go by. */
struct completion {
    struct request *request;
    uint8_t id[META_UPLOAD_ID];
    struct meta_upload upload;
    struct xml_complete wanted;
    size_t next; /* of the wanted ones, to be met */
    struct s3_compose object;
    bool told_kind;               /* the upload was created with its kind */
    char value[S3_CHECKSUM_TEXT]; /* the object's checksum; "" for none */
    struct command_more more;     /* of a device's delivery, or a replica */
    char *minio_id;
    struct recode_copy recoding; /* Its rule has the zones for the parts. */
    struct part_check shards;
    size_t hidden_end; /* none of the wanted ones from here on is hidden */
};

/* A device's parts are as small as its memory requires, and a replica has those
 * of its source. */
static uint64_t part_min(const struct request *r)
{
    bool is_device = r->user != NULL && r->user->device != 0;

    return is_device || s3_is_replica(r) ? 1 : r->store->part_min_bytes;
}

static void completion_free(struct completion *c)
{
    free(c->minio_id);
    part_check_end(&c->shards);
    meta_upload_free(&c->upload);
    xml_complete_free(&c->wanted);
    s3_compose_close(&c->object);
}

/* The kind of checksum that the upload was created with, if any. */
static void told_check(struct completion *c)
{
    const struct meta_upload *u = &c->upload;
    char *algorithm = s3_attrs_get(u->attrs, u->attrs_len, ALGORITHM);
    char *type = s3_attrs_get(u->attrs, u->attrs_len, TYPE);
    enum digest_kind kind;

    if (algorithm != NULL && type != NULL &&
        digest_kind_parse(algorithm, &kind)) {
        s3_compose_kind(&c->object, kind, strcmp(type, COMPOSITE) == 0);
        c->told_kind = true;
    }
    free(algorithm);
    free(type);
}

/* The next one of the client's list is wrong: say which that is. */
static bool refuse_part(struct completion *c, enum s3_error e)
{
    const struct s3_wanted_part *part = &c->wanted.parts[c->next];

    reply_error_more(c->request, "PartNumber", "%u", part->number);
    reply_error_more(c->request, "ETag", "%s", part->etag);
    return reply_refuse(c->request, e, NULL);
}

static bool refuse_small(struct completion *c, uint64_t size)
{
    struct request *r = c->request;

    reply_error_more(r, "ProposedSize", "%llu", (unsigned long long)size);
    reply_error_more(r, "MinSizeAllowed", "%llu",
                     (unsigned long long)part_min(r));
    return refuse_part(c, S3_EntityTooSmall);
}

/* A part that the client named is there. False: a reply was made. */
static bool take_part(struct completion *c, const struct meta_part *p)
{
    const char *check = c->wanted.checks[c->next];
    bool last = c->next == c->wanted.count - 1;
    char etag[META_ETAG_MAX + 1];
    uint32_t realm = c->recoding.rule.realm;
    struct err lost;

    if (strcmp(c->wanted.parts[c->next].etag, sse_shown_etag(p->etag, etag)) !=
            0 ||
        (check != NULL &&
         (p->check == NULL || strcmp(check, sse_unsalted(p->check)) != 0))) {
        return refuse_part(c, S3_InvalidPart);
    }
    if (!last && p->size_bytes < part_min(c->request)) {
        return refuse_small(c, p->size_bytes);
    }
    if (realm != 0 && p->size_bytes > 0 &&
        !policy_is_within(c->request->store, realm, p->manifest,
                          p->manifest_len)) {
        return reply_refuse(
            c->request, S3_InvalidPart,
            "part %u is stored outside the zones that the bucket's "
            "policy now allows: upload it again",
            p->number);
    }
    if (part_check_take(&c->shards, p, &lost) != 0) {
        return reply_refuse(c->request, S3_InvalidPart,
                            "part %u: %s: upload it again", p->number,
                            lost.text);
    }
    if (!s3_compose_add(&c->object, etag, p->check, p->size_bytes)) {
        return refuse_part(c, S3_InvalidPart);
    }
    recode_copy_add(&c->recoding, p);
    c->next++;
    c->hidden_end = sse_is_hidden(p->etag) ? c->next : c->hidden_end;
    return true;
}

/* @value NULL: the object has no checksum. */
static void reply_completed(struct request *r, uint64_t version,
                            const char *etag, enum digest_kind kind,
                            const char *value, const char *type)
{
    struct buf location = {0};
    struct buf *b = reply_xml(r, 200, "CompleteMultipartUploadResult");

    s3_version_reply_made(r, version);
    s3_expiry_reply_stored(r, etag);
    dialect_reply_etag(r, etag);
    request_put_origin(r, &location);
    buf_str(&location, r->path);
    xml_text(b, "Location", (const char *)location.data);
    xml_text(b, "Bucket", r->bucket);
    xml_text(b, "Key", r->key);
    xml_etag(b, "ETag", etag);
    if (value != NULL && !dialect_is_old_minio_java(r)) {
        xml_checksum(b, kind, value);
        if (type != NULL) {
            xml_text(b, "ChecksumType", type);
        }
    }
    xml_close(b, "CompleteMultipartUploadResult");
    buf_free(&location);
}

/* The ETag that the client's list makes; false when it can make none. */
static bool wanted_etag(const struct completion *c,
                        char etag[META_ETAG_MAX + 1])
{
    struct s3_compose object;
    bool good = c->wanted.count > 0;

    s3_compose_init(&object);
    for (size_t i = 0; good && i < c->wanted.count; i++) {
        good = s3_compose_add(&object, c->wanted.parts[i].etag, NULL, 0);
    }
    if (good) {
        s3_compose_etag(&object, etag);
    }
    s3_compose_close(&object);
    return good;
}

/* The upload is gone (@gone says so). Did this very list make the object? Then
 * the client lost the answer and asks again, or asks twice at once; conditions
 * were judged when it was made. Another object with the same bytes lacks the
 * upload's metadata and locks, but a replica has its source's date. */
static void reply_again(struct completion *c, const struct err *gone)
{
    struct request *r = c->request;
    struct meta_object o = {0};
    char etag[META_ETAG_MAX + 1];
    enum digest_kind kind = DIGEST_MD5;
    char value[S3_CHECKSUM_TEXT];
    char *type;
    bool has;

    if (!wanted_etag(c, etag) ||
        meta_object_get(r->store->meta, r->bucket, r->key, false, &o, NULL) !=
            0 ||
        strcmp(o.etag, etag) != 0 ||
        !(s3_is_replica(r) || is_made_by(r, &o, c->id))) {
        reply_err(r, ERR_NO_UPLOAD, gone);
    } else {
        type = s3_attrs_get(o.attrs, o.attrs_len, TYPE);
        has = s3_attrs_checksum(o.attrs, o.attrs_len, &kind, value);
        reply_completed(r, o.version, etag, kind, has ? value : NULL, type);
        s3_sse_reply_attrs(r, o.attrs, o.attrs_len);
        free(type);
    }
    meta_object_free(&o);
}

/* Aborts an upload whose object is there already, and reports a success. */
static void reply_needless(struct completion *c)
{
    struct request *r = c->request;
    char etag[META_ETAG_MAX + 1] = "";

    request_abort_upload(r, r->key, c->id, NULL);
    wanted_etag(c, etag);
    reply_completed(r, META_VERSION_NULL, etag, DIGEST_MD5, NULL, NULL);
}

/* It came before, by another upload or by this one. */
static void reply_delivered(struct completion *c)
{
    reply_needless(c);
    edge_reply_repeated(c->request);
}

/* Returns false after a reply, if a kept object's key holds it or another. */
static bool needs_storing(struct completion *c)
{
    bool is_stored;

    if (!kept_names_admit(c->request, c->upload.attrs, c->upload.attrs_len,
                          &is_stored)) {
        return false;
    }
    if (is_stored) {
        reply_needless(c);
    }
    return !is_stored;
}

/* Was it delivered? Asked first: the upload that did it is gone. True: a reply
 * was made. */
static bool answer_delivered(struct completion *c)
{
    struct request *r = c->request;
    struct err err = {{0}};
    bool yes = false;
    int rc;

    if (c->more.device == 0) {
        return false;
    }
    rc =
        meta_delivered(r->store->meta, r->bucket, r->key, &c->more, &yes, &err);
    if (rc != 0 && !edge_reply_refused(r, rc)) {
        reply_err(r, rc, &err);
    } else if (yes) {
        xml_read_complete(r->document.data, r->document.len, &c->wanted, NULL);
        reply_delivered(c);
    }
    return rc != 0 || yes;
}

/* What was asked of the upload failed with @rc. */
static void reply_failed(struct completion *c, int rc, const struct err *err)
{
    if (edge_is_repeat(c->request, rc)) {
        reply_delivered(c);
    } else if (rc == ERR_NO_UPLOAD) {
        reply_again(c, err);
    } else if (!edge_reply_refused(c->request, rc) &&
               !s3_replica_reply_known(c->request, rc)) {
        reply_err(c->request, rc, err);
    }
}

static void parts_free(struct meta_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        meta_part_free(&parts[i]);
    }
    free(parts);
}

/* Walk the upload's parts beside the wanted ones. False: a reply was made. */
static bool merge(struct completion *c)
{
    struct request *r = c->request;
    uint32_t after = 0;
    bool more = true;
    bool good = true;

    c->shards = part_check_begin(r->store, c->upload.created_ms);
    while (good && more && c->next < c->wanted.count) {
        struct meta_part *parts = NULL;
        struct err err = {{0}};
        size_t count = 0;
        int rc = meta_upload_parts(r->store->meta, c->id, after, PAGE_MAX, true,
                                   &parts, &count, &err);
        if (rc != 0) {
            reply_failed(c, rc, &err);
            return false;
        }
        more = count == PAGE_MAX;
        for (size_t i = 0; good && i < count; i++) {
            after = parts[i].number;
            if (c->next < c->wanted.count &&
                parts[i].number == c->wanted.parts[c->next].number) {
                good = take_part(c, &parts[i]);
            }
        }
        parts_free(parts, count);
    }
    if (good && c->next < c->wanted.count) {
        good = refuse_part(c, S3_InvalidPart);
    }
    return good;
}

static bool in_order(struct completion *c)
{
    for (size_t i = 1; i < c->wanted.count; i++) {
        if (c->wanted.parts[i].number <= c->wanted.parts[i - 1].number) {
            return reply_refuse(c->request, S3_InvalidPartOrder, NULL);
        }
    }
    return true;
}

/* A composite checksum ends in "-" and the number of parts, which minio-go
 * leaves out. Base64 has no dash. */
static bool is_checksum(const char *claim, const char *value)
{
    size_t digest_len = strcspn(value, "-");

    return strcmp(claim, value) == 0 || (strlen(claim) == digest_len &&
                                         memcmp(claim, value, digest_len) == 0);
}

/* Write the object's checksum to c->value and judge what the client said of
 * it. False: a reply was made. */
static bool end_check(struct completion *c)
{
    struct request *r = c->request;
    const struct s3_compose *o = &c->object;

    if (o->broken && c->told_kind) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "The upload was created using a %s checksum, but a part has none.",
            digest_name(o->kind));
    }
    if (!s3_compose_checksum(&c->object, c->value)) {
        c->value[0] = '\0';
    }
    for (size_t i = 0; i < r->header_count; i++) {
        enum digest_kind kind;
        if (!s3_checksum_kind(r->headers[i].name, &kind) ||
            blank_header(r->headers[i].name, r->headers[i].value)) {
            continue;
        }
        if (c->value[0] == '\0' || kind != o->kind) {
            return reply_refuse(
                r, S3_InvalidRequest,
                "%s: the parts were not uploaded with this checksum",
                r->headers[i].name);
        }
        if (!is_checksum(r->headers[i].value, c->value)) {
            return reply_refuse(
                r, S3_BadDigest,
                "The %s you specified did not match the calculated "
                "checksum.",
                digest_name(kind));
        }
    }
    return true;
}

/* Size and type as the client thinks they are. False: a reply was made. */
static bool judge_claims(struct completion *c)
{
    struct request *r = c->request;
    const char *size = request_header(r, "x-amz-mp-object-size");
    const char *type = request_header(r, TYPE);
    uint64_t v;

    if (size != NULL && (!text_u64(size, &v) || v != c->object.size_bytes)) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "The provided 'x-amz-mp-object-size' header value does "
            "not match what was computed.");
    }
    if (type != NULL && c->object.has_kind &&
        strcmp(type, c->object.composite ? COMPOSITE : FULL_OBJECT) != 0) {
        return reply_refuse(
            r, S3_BadDigest,
            "The upload was created using the %s checksum mode.",
            c->object.composite ? COMPOSITE : FULL_OBJECT);
    }
    return true;
}

/* Writes r->command. Returns false if an error reply was sent. */
static bool encode_completion(struct completion *c,
                              const struct command_upload_complete *command)
{
    struct request *r = c->request;

    if (s3_reseal_asked(r)) {
        return s3_reseal_complete(r, command);
    }
    command_encode(&r->command, COMMAND_UPLOAD_COMPLETE, command);
    if (c->more.device != 0 || c->more.replica.site != 0) {
        command_add_more(&r->command, 0, &c->more);
    }
    return true;
}

/* The cached rule could lack zones that were set a moment ago. */
static int read_rule(struct completion *c, struct err *err)
{
    struct request *r = c->request;
    struct meta_bucket bucket = {0};
    int rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, err);

    c->recoding = (struct recode_copy){.store = r->store, .bucket = r->bucket};
    bucket_rule_of(r->store, &bucket, &c->recoding.rule);
    meta_bucket_free(&bucket);
    return rc;
}

/* The parts are right: make them the object. */
static void propose_object(struct completion *c,
                           const struct meta_condition *condition)
{
    struct request *r = c->request;
    struct buf attrs = {0};
    struct err err = {{0}};
    const char *value = c->value[0] != '\0' ? c->value : NULL;
    const char *type = c->object.composite ? COMPOSITE : FULL_OBJECT;
    struct command_part *parts = mem_calloc(c->wanted.count, sizeof *parts);
    char computed[META_ETAG_MAX + 1], hex[2 * META_UPLOAD_ID + 1];
    const char *etag;
    bool encoded;
    int rc;

    for (size_t i = 0; i < c->wanted.count; i++) {
        parts[i].number = c->wanted.parts[i].number;
        parts[i].etag = bytes_of(c->wanted.parts[i].etag);
    }
    s3_compose_etag(&c->object, computed);
    etag = s3_replica_etag(r, computed);
    s3_attrs_begin(&attrs);
    s3_attrs_copy_acl(c->upload.attrs, c->upload.attrs_len, &attrs);
    s3_attrs_copy(c->upload.attrs, c->upload.attrs_len, false, &attrs);
    if (!s3_replica_checksum(r, &attrs) && value != NULL) {
        s3_attrs_add(&attrs, s3_checksum_header(c->object.kind), value);
        s3_attrs_add(&attrs, TYPE, type);
    }
    s3_attrs_add(&attrs, MADE_BY, text_hex(c->id, META_UPLOAD_ID, hex));
    envelope_of_upload(r, &c->upload, &c->wanted.parts[0], &attrs);
    encoded =
        encode_completion(c, &(struct command_upload_complete){
                                 .bucket = bytes_of(r->bucket),
                                 .key = bytes_of(r->key),
                                 .upload = c->id,
                                 .parts = COMMAND_LIST(parts, c->wanted.count),
                                 .part_min = part_min(r),
                                 .condition = command_condition(condition),
                                 .etag = bytes_of(etag),
                                 .attrs = bytes_of_buf(&attrs),
                                 .time_ms = r->date_ms});
    free(parts);
    if (!encoded) {
        buf_free(&attrs);
        return;
    }
    rc = recode_copy_begin(&c->recoding, "", &err);
    rc = rc == 0 ? request_change_wait(r, &r->proposal, &err) : rc;
    if (rc == 0) {
        recode_copy_end(&c->recoding);
        reply_completed(r, r->proposal.version, etag, c->object.kind, value,
                        type);
        s3_sse_reply_attrs(r, attrs.data, attrs.len);
    } else {
        reply_failed(c, rc, &err);
    }
    buf_free(&attrs);
}

/* Returns false if a reply was made. */
static bool reveal_parts(struct completion *c)
{
    struct err err = {{0}};
    int rc = hidden_parts_reveal(c->request, &c->upload, &c->wanted,
                                 c->hidden_end, &err);

    if (rc != 0) {
        reply_failed(c, rc, &err);
    }
    return rc == 0;
}

/* What a device sealed to the cluster is opened. False: it is not. */
static bool propose_opened(struct completion *c,
                           const struct meta_condition *condition)
{
    struct edge_whole w = {.upload = &c->upload,
                           .parts = c->wanted.parts,
                           .count = c->wanted.count,
                           .size_bytes = c->object.size_bytes,
                           .condition = condition,
                           .more = &c->more};
    struct request *r = c->request;
    struct err err = {{0}};
    bool opened;
    int rc = edge_open_upload(r, &w, &opened, &err);

    if (opened && rc == 0) {
        reply_completed(r, r->proposal.version, w.etag, DIGEST_CRC64NVME,
                        w.check, FULL_OBJECT);
    } else if (opened && r->status == 0) {
        reply_failed(c, rc, &err);
    }
    return opened;
}

/* Read the client's list and the upload. False: a reply was made. */
static bool read_wanted(struct completion *c)
{
    struct request *r = c->request;
    struct err err = {{0}};
    int rc = meta_upload_get(r->store->meta, r->bucket, r->key, c->id,
                             &c->upload, &err);
    struct err bad = {{0}};
    int bad_rc =
        xml_read_complete(r->document.data, r->document.len, &c->wanted, &bad);

    rc = rc == 0 ? read_rule(c, &err) : rc;
    if (rc != 0) {
        reply_failed(c, rc, &err);
        return false;
    }
    s3_effect_upload(r, &c->upload);
    if (!s3_require_effect(r) ||
        !s3_grants_complete(r, c->upload.attrs, c->upload.attrs_len)) {
        return false;
    }
    if (bad_rc == ERR_BAD_PART && dialect_is_minio(r)) {
        return reply_refuse(r, S3_InvalidRequest, "%s", bad.text);
    }
    if (bad_rc != 0) {
        return reply_malformed(r, &bad);
    }
    c->minio_id = s3_minio_upload_id(&c->upload);
    return s3_sse_may_complete(r, c->upload.attrs, c->upload.attrs_len) &&
           s3_reseal_upload_fits(r, &c->upload) &&
           s3_replica_take(r, c->minio_id, &c->more) &&
           s3_replica_heed_erasures(r, &c->more.replica, c->upload.attrs,
                                    c->upload.attrs_len) &&
           device_erasures_admit_object(r, c->upload.attrs,
                                        c->upload.attrs_len) &&
           needs_storing(c) && in_order(c);
}

void s3_complete_upload(struct request *r)
{
    struct completion c = {.request = r};
    struct meta_condition condition = {NULL, NULL};

    if (!request_upload_id(r, c.id) || !edge_delivery(r, &c.more) ||
        !s3_put_conditions(r, &condition)) {
        return;
    }
    s3_compose_init(&c.object);
    if (!answer_delivered(&c) && read_wanted(&c) &&
        free_key_relax(r, &condition)) {
        s3_conditions_add_declared(c.upload.attrs, c.upload.attrs_len,
                                   &condition);
        told_check(&c);
        if (merge(&c) && end_check(&c) && judge_claims(&c) &&
            reveal_parts(&c) && s3_date_settle(r) &&
            !propose_opened(&c, &condition)) {
            propose_object(&c, &condition);
        }
    }
    completion_free(&c);
    s3_put_conditions_free(&condition);
}

/* ---- AbortMultipartUpload ---- */

/* MinIO's clients also abort uploads that have ended, and expect a success. */
void s3_abort_upload(struct request *r)
{
    const char *text = request_param_text(r, "uploadId");
    struct err err = {{0}};
    uint8_t id[META_UPLOAD_ID];
    int rc;

    if (dialect_is_minio(r) &&
        !text_unhex(text, strlen(text), id, META_UPLOAD_ID)) {
        rc = ERR_NO_UPLOAD;
    } else if (request_upload_id(r, id)) {
        rc = request_abort_upload(r, r->key, id, &err);
    } else {
        return;
    }
    if ((rc == ERR_NO_UPLOAD && dialect_is_minio(r)) ||
        request_ok(r, rc, &err)) {
        reply(r, 204);
    }
}
