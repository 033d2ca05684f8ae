/* ListParts: the parts of an open multipart upload.
 *
 * Source: AWS S3 API Reference, ListParts.
 */
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/access/s3_grants.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_expiry.h"
#include "meta/meta.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/objects/sse.h"
#include "store/store.h"

#define PAGE_MAX 1000
#define ALGORITHM "x-amz-checksum-algorithm"
#define TYPE "x-amz-checksum-type"

static void show_part(struct buf *b, const struct meta_part *p)
{
    char etag[META_ETAG_MAX + 1];
    enum digest_kind kind;
    const char *value;

    xml_open(b, "Part");
    xml_u64(b, "PartNumber", p->number);
    xml_time(b, "LastModified", p->modified_ms);
    xml_etag(b, "ETag", sse_shown_etag(p->etag, etag));
    xml_u64(b, "Size", p->size_bytes);
    if (sse_part_check(p->check, &kind, &value)) {
        xml_checksum(b, kind, value);
    }
    xml_close(b, "Part");
}

static void show_key(struct request *r, struct buf *b, bool encode)
{
    struct buf encoded = {0};

    if (!encode) {
        xml_text(b, "Key", r->key);
        return;
    }
    dialect_encode_name(r, r->key, &encoded);
    xml_text(b, "EncodingType", "url");
    xml_text(b, "Key", (const char *)encoded.data);
    buf_free(&encoded);
}

static void show_parts(struct request *r, const struct meta_upload *u,
                       bool encode, uint64_t after, uint64_t max,
                       const struct meta_part *parts, size_t count,
                       bool truncated)
{
    struct buf *b = reply_xml(r, 200, "ListPartsResult");
    char owner[ACL_NAME_MAX + 1];
    char hex[2 * META_UPLOAD_ID + 1];
    char *algorithm = s3_attrs_get(u->attrs, u->attrs_len, ALGORITHM);
    char *type = s3_attrs_get(u->attrs, u->attrs_len, TYPE);

    xml_text(b, "Bucket", r->bucket);
    show_key(r, b, encode);
    xml_text(b, "UploadId", text_hex(u->id, META_UPLOAD_ID, hex));
    s3_grants_owner(r, u->attrs, u->attrs_len, owner);
    xml_owner(b, "Initiator", owner, s3_hidden_root(r));
    xml_owner(b, "Owner", owner, s3_hidden_root(r));
    s3_attrs_show_class(u->attrs, u->attrs_len, b);
    s3_expiry_reply_upload(r, u->created_ms);
    xml_u64(b, "PartNumberMarker", after);
    xml_u64(b, "NextPartNumberMarker",
            count > 0 ? parts[count - 1].number : after);
    xml_u64(b, "MaxParts", max);
    xml_bool(b, "IsTruncated", truncated);
    if (algorithm != NULL && type != NULL) {
        xml_text(b, "ChecksumAlgorithm", algorithm);
        xml_text(b, "ChecksumType", type);
    }
    for (size_t i = 0; i < count; i++) {
        show_part(b, &parts[i]);
    }
    xml_close(b, "ListPartsResult");
    free(algorithm);
    free(type);
}

void s3_list_parts(struct request *r)
{
    struct meta_upload u = {.key = NULL};
    struct meta_part *parts = NULL;
    struct err err = {{0}};
    uint8_t id[META_UPLOAD_ID];
    uint64_t asked, max, after;
    size_t count = 0;
    size_t shown;
    bool encode;
    int rc;

    if (!request_upload_id(r, id) || !request_url_encoding(r, &encode) ||
        !request_param_u64(r, "max-parts", DIALECT_MINIO_PAGE_MAX, 0, INT32_MAX,
                           &asked) ||
        !request_param_u64(r, "part-number-marker", 0, 0, INT32_MAX, &after)) {
        return;
    }
    max = asked < PAGE_MAX ? asked : PAGE_MAX;
    rc = meta_upload_get(r->store->meta, r->bucket, r->key, id, &u, &err);
    if (rc == 0 && max > 0) { /* one more tells whether there are more */
        rc = meta_upload_parts(r->store->meta, id, (uint32_t)after,
                               (size_t)max + 1, false, &parts, &count, &err);
    }
    if (request_ok(r, rc, &err)) {
        shown = count < max ? count : (size_t)max;
        show_parts(r, &u, encode, after, dialect_is_minio(r) ? asked : max,
                   parts, shown, count > shown);
    }
    for (size_t i = 0; i < count; i++) {
        meta_part_free(&parts[i]);
    }
    free(parts);
    meta_upload_free(&u);
}
