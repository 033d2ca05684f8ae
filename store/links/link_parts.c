#include "store/links/link_parts.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "store/documents/s3_attrs.h"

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
    uint64_t part_bytes =
        STANDARD_BYTES * (last_byte / STANDARD_BYTES / S3_CLIENT_PARTS_MAX + 1);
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

bool link_etag_is_md5(const char *etag)
{
    uint8_t md5[16];

    return text_unhex(etag, strlen(etag), md5, sizeof md5);
}

/* A composite checksum depends on the parts, and so proves nothing. */
static bool checksums_differ(const struct link_content *source,
                             const struct http_response *head)
{
    const char *type = http_response_text(head, "x-amz-checksum-type"), *there;
    char here[S3_CHECKSUM_TEXT];
    enum digest_kind kind;

    if (strcmp(type, "FULL_OBJECT") != 0 ||
        !s3_attrs_checksum(source->attrs, source->attrs_len, &kind, here) ||
        strchr(here, '-') != NULL) {
        return false;
    }
    there = http_response_header(head, s3_checksum_header(kind));
    return there != NULL && strcmp(there, here) != 0;
}

bool link_parts_match(const struct link_content *source,
                      const struct s3_info *replica)
{
    if (link_etag_is_md5(source->etag) &&
        source->size_bytes <= S3_CLIENT_PART_MAX) {
        return false; /* It was sent whole, so its ETag had to be the same. */
    }
    return replica->size == source->size_bytes &&
           !checksums_differ(source, &replica->response);
}
