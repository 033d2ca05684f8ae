#include "client/s3_copy_part.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_internal.h"
#include "client/xml_walk.h"

char *s3_copy_source_header(const struct s3_copy_source *from)
{
    struct buf b = {0};

    buf_char(&b, '/');
    text_uri_encode(&b, from->bucket, strlen(from->bucket), false);
    buf_char(&b, '/');
    text_uri_encode(&b, from->key, strlen(from->key), true);
    if (from->version != NULL) {
        buf_str(&b, "?versionId=");
        text_uri_encode(&b, from->version, strlen(from->version), false);
    }
    return (char *)b.data;
}

static int take_result(void *arg, const char *path, const char *text,
                       struct err *err)
{
    struct s3_part *part = arg;

    (void)err;
    /* Both values go into a document again. */
    if (text == NULL || strpbrk(text, "<&") != NULL) {
        return 0;
    }
    if (strcmp(path, "CopyPartResult/ETag") == 0 && part->etag == NULL) {
        part->etag = mem_strdup(text);
    } else if (strcmp(path, "CopyPartResult/ChecksumCRC64NVME") == 0) {
        snprintf(part->crc64nvme, sizeof part->crc64nvme, "%s", text);
    }
    return 0;
}

static int read_result(const struct buf *body, struct s3_part *part,
                       struct err *err)
{
    struct s3_part found = {.number = part->number, .size = part->size};
    int rc = xml_walk(body->data, body->len, take_result, &found, err);

    if (rc != 0) {
        free(found.etag);
        return rc;
    }
    if (found.etag == NULL) {
        return err_set(err, ERR_CORRUPT, "response: the part has no ETag");
    }
    *part = found;
    return 0;
}

int s3_copy_part_range(struct s3_client *c, const struct s3_client_upload *u,
                       const struct s3_copy_source *from, uint64_t offset,
                       struct s3_part *part, struct err *err)
{
    struct s3_call k = {.method = "PUT",
                        .bucket = u->bucket,
                        .key = u->key,
                        .expected.result = "CopyPartResult"};
    char *source = s3_copy_source_header(from);
    char *range = mem_printf("bytes=%" PRIu64 "-%" PRIu64, offset,
                             offset + part->size - 1);
    struct http_response r = {0};
    int rc;

    CHECK(part->number >= 1 && part->number <= S3_CLIENT_PARTS_MAX);
    CHECK(part->size > 0);
    s3_query_u64(&k, "partNumber", part->number);
    s3_query(&k, "uploadId", u->id);
    s3_call_header(&k, "x-amz-copy-source", source);
    s3_call_header(&k, "x-amz-copy-source-range", range);
    s3_call_header(&k, "x-amz-copy-source-if-match", from->etag);
    rc = s3_call(c, &k, &r, err);
    free(source);
    free(range);
    if (rc != 0) {
        return rc;
    }
    rc = read_result(&r.body, part, err);
    http_response_free(&r);
    return rc;
}
