#include "client/s3_head.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client/http_response.h"
#include "client/s3_client.h"

#define PARTIAL_CONTENT 206
#define UNIT "bytes "

/* rclone sends a range with status 200, so the header decides. */
bool s3_head_extent(const struct http_response *r, uint64_t *offset,
                    uint64_t *size_bytes)
{
    const char *range = http_response_header(r, "content-range"), *slash;
    char first[sizeof "18446744073709551615"] = "";
    size_t len;

    if (range == NULL ||
        (r->has_length && r->length == 0 && r->status != PARTIAL_CONTENT)) {
        *offset = 0;
        *size_bytes = r->length;
        return r->has_length && r->status != PARTIAL_CONTENT;
    }
    if (!text_starts(range, UNIT)) {
        return false;
    }
    range += strlen(UNIT);
    len = strcspn(range, "-");
    slash = strchr(range, '/');
    if (len >= sizeof first || slash == NULL) {
        return false;
    }
    memcpy(first, range, len);
    return text_u64(first, offset) && text_u64(slash + 1, size_bytes);
}

const char *s3_head_checksum(const struct http_response *r, const char *header)
{
    const char *value = http_response_text(r, header);
    const char *type = http_response_header(r, "x-amz-checksum-type");
    bool has_parts = strchr(http_response_text(r, "etag"), '-') != NULL;

    if (value[0] == '\0' || strchr(value, '-') != NULL) {
        return NULL;
    }
    if (type != NULL) {
        return strcmp(type, "FULL_OBJECT") == 0 ? value : NULL;
    }
    /* Garage gives neither the type nor the number of parts. Only a CRC64NVME
     * has no composite form. */
    if (has_parts && !text_ieq(header, "x-amz-checksum-crc64nvme")) {
        return NULL;
    }
    return value;
}

bool s3_head_is_etag(const char *etag)
{
    return etag[strspn(etag, "\"")] != '\0';
}

bool s3_head_differs(const struct s3_info *now, const struct s3_object *seen)
{
    if (now->size != seen->size) {
        return true;
    }
    if (s3_head_is_etag(now->etag) && s3_head_is_etag(seen->etag)) {
        return strcmp(now->etag, seen->etag) != 0;
    }
    return now->time_ms != 0 && seen->time_ms != 0 &&
           now->time_ms != seen->time_ms;
}

bool s3_head_is_archived(const struct http_response *r)
{
    const char *class = http_response_text(r, "x-amz-storage-class");
    const char *restore = http_response_text(r, "x-amz-restore");

    if (strstr(restore, "ongoing-request=\"false\"") != NULL) {
        return false;
    }
    return strcmp(class, "GLACIER") == 0 ||
           strcmp(class, "DEEP_ARCHIVE") == 0 ||
           http_response_header(r, "x-amz-archive-status") != NULL;
}

/* This header belongs to a request's signature, and to no answer of S3. */
bool s3_head_echoes_upload(const struct http_response *r)
{
    return http_response_header(r, "x-amz-content-sha256") != NULL;
}

bool s3_head_is_device(const struct http_response *r)
{
    return strcmp(http_response_text(r, "server"), "godwit-edge") == 0;
}

char *s3_head_quote_etag(const char *etag)
{
    return etag[0] != '\0' && strchr(etag, '"') == NULL
               ? mem_printf("\"%s\"", etag)
               : mem_strdup(etag);
}

void s3_head_normalize(struct http_response *r)
{
    for (size_t i = 0; i < r->header_count; i++) {
        struct http_header *h = &r->headers[i];
        if (text_ieq(h->name, "etag")) {
            char *quoted = s3_head_quote_etag(h->value);
            free((char *)h->value);
            h->value = quoted;
        }
    }
}
