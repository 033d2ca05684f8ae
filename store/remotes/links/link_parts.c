#include "store/remotes/links/link_parts.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "client/upload_part_size.h"
#include "crypto/digest.h"
#include "object/manifest.h"
#include "store/documents/s3_attrs.h"
#include "store/objects/sse.h"

#define PART_MIN_BYTES ((uint64_t)5 << 20)
#define STANDARD_BYTES ((uint64_t)8 << 20) /* as AWS's tools send them */

unsigned link_parts_traits(const struct link_parts *parts)
{
    unsigned traits = 0;

    for (uint32_t i = 0; i < parts->count; i++) {
        uint64_t size = parts->sizes[i], first = parts->sizes[0];
        bool is_last = i + 1 == parts->count;
        if (size < PART_MIN_BYTES && !is_last) {
            traits |= LINK_PARTS_SMALL;
        }
        if (size > first || (size < first && !is_last)) {
            traits |= LINK_PARTS_UNEQUAL;
        }
        if (size > S3_CLIENT_PART_MAX) {
            traits |= LINK_PARTS_HUGE;
        }
    }
    return traits;
}

unsigned link_parts_refused_by(int rc)
{
    switch (rc) {
        case ERR_PART_TOO_SMALL:
            return LINK_PARTS_SMALL;
        case ERR_BAD_PART: /* R2 answers so to unequal parts. */
            return LINK_PARTS_UNEQUAL;
        default:
            return 0;
    }
}

struct link_parts link_parts_standard(uint64_t size_bytes)
{
    uint64_t last_byte = size_bytes > 0 ? size_bytes - 1 : 0;
    uint64_t part_bytes = upload_part_size(size_bytes, STANDARD_BYTES);
    struct link_parts parts = {.count = (uint32_t)(last_byte / part_bytes + 1)};

    CHECK(parts.count <= S3_CLIENT_PARTS_MAX);
    parts.sizes = mem_calloc(parts.count, sizeof *parts.sizes);
    for (uint32_t i = 0; i < parts.count; i++) {
        parts.sizes[i] = size_bytes < part_bytes ? size_bytes : part_bytes;
        size_bytes -= parts.sizes[i];
    }
    CHECK(size_bytes == 0);
    return parts;
}

bool link_run_crc64(const uint8_t *manifest, size_t manifest_len,
                    uint64_t size_bytes, uint64_t *out)
{
    struct manifest m;
    bool known;

    if (manifest == NULL ||
        manifest_decode(manifest, manifest_len, &m, NULL) != 0) {
        return false;
    }
    known = m.count > 0 && m.shift == 0 && m.slice.bytes == 0 &&
            manifest_bytes(&m) == size_bytes;
    if (known) {
        *out = 0;
        for (uint32_t i = 0; i < m.count; i++) {
            *out =
                crc64nvme_combine(*out, m.chunks[i].crc64, m.chunks[i].bytes);
        }
    }
    manifest_free(&m);
    return known;
}

bool link_etag_is_md5(const char *etag)
{
    uint8_t md5[16];

    return text_unhex(etag, strlen(etag), md5, sizeof md5);
}

/* A composite checksum depends on the parts, and so proves nothing. */
static void add_checksums(const struct link_content *source,
                          const struct http_response *head,
                          char text[S3_CHECKSUM_TEXT],
                          struct copy_version *here, struct copy_version *there)
{
    const char *type = http_response_text(head, "x-amz-checksum-type");
    enum digest_kind kind;

    if (source->is_foreign || strcmp(type, "FULL_OBJECT") != 0 ||
        !s3_attrs_checksum(source->attrs, source->attrs_len, &kind, text) ||
        strchr(text, '-') != NULL) {
        return;
    }
    here->digest_name = there->digest_name = s3_checksum_header(kind);
    here->digest = text;
    there->digest = http_response_header(head, there->digest_name);
}

static bool hides_etag(const struct link_content *source,
                       const struct http_response *head,
                       enum link_replica_origin origin)
{
    enum sse_kind here = sse_kind_of(source->attrs, source->attrs_len);
    const char *there =
        http_response_text(head, "x-amz-server-side-encryption");

    if (origin == LINK_AT_MINIO) {
        return here != SSE_NONE || there[0] != '\0';
    }
    return here == SSE_KMS || text_starts(there, "aws:kms");
}

struct copy_result link_compare_content(const struct link_content *source,
                                        const struct s3_info *replica,
                                        enum link_replica_origin origin)
{
    bool in_parts =
        origin == LINK_UPLOADED && (!link_etag_is_md5(source->etag) ||
                                    source->size_bytes > S3_CLIENT_PART_MAX);
    bool opaque = in_parts || hides_etag(source, &replica->response, origin);
    const struct copy_terms terms = {COPY_BYTES, .keeps_etags = !opaque};
    struct copy_version here = {COPY_BYTES, .size_bytes = source->size_bytes,
                                .etag = source->etag};
    struct copy_version there = {
        COPY_BYTES, .size_bytes = replica->size, .etag = replica->etag,
        .etag_is_opaque = opaque, .is_confirmed = in_parts};
    char checksum[S3_CHECKSUM_TEXT];

    if (in_parts) {
        add_checksums(source, &replica->response, checksum, &here, &there);
    }
    return copy_compare_version(&terms, &here, &there);
}
