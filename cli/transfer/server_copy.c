#include "cli/transfer/server_copy.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/s3/s3_copy_header.h"
#include "cli/transfer/download.h"
#include "cli/transfer/upload.h"
#include "client/s3_about.h"

#define SSE "x-amz-server-side-encryption"
#define SSE_KEY SSE "-aws-kms-key-id"
#define REPLACED "the object was replaced during the copy"

struct part_copy {
    const struct upload_options *o;
    struct s3_copy_source from;
    struct s3_info source;
    struct s3_client_upload upload;
    struct s3_parts parts;
    uint64_t part_bytes;
    atomic_bool failed; /* The thread that sets it owns the next two. */
    int rc;
    struct err err;
};

/* An upload inherits nothing, so it must ask for all that the source has. */
static int collect_headers(const struct part_copy *c, const struct s3_put *to,
                           struct s3_about *out, struct err *err)
{
    int rc;

    s3_about_take(&c->source.response, out);
    for (size_t i = 0; i < to->header_count; i++) {
        if (!s3_about_is_header(to->headers[i].name)) { /* taken above */
            s3_about_add(out, to->headers[i].name,
                         mem_strdup(to->headers[i].value));
        }
    }
    /* Not every store counts the tags in its answer to a HEAD. */
    rc = s3_client_take_tags(c->o->client, c->from.bucket, c->from.key,
                             c->from.version, out, err);
    if ((rc == ERR_DENIED || rc == ERR_UNSUPPORTED) &&
        http_response_header(&c->source.response, "x-amz-tagging-count") ==
            NULL) {
        return 0;
    }
    return rc;
}

/* Only the store's answer shows whether the bucket has a default encryption. If
 * it has none, the upload of an encrypted source begins again, encrypted. */
static int begin_upload(const struct part_copy *c, struct s3_about *about,
                        char **id, struct err *err)
{
    const struct http_response *head = &c->source.response;
    struct s3_put put = {
        .bucket = c->upload.bucket,
        .key = c->upload.key,
        .content_type = http_response_header(head, "content-type"),
        .headers = about->headers,
        .header_count = about->count};
    struct s3_client_upload unencrypted = c->upload;
    char *first = NULL, *encryption = NULL;
    bool fits;
    int rc =
        s3_client_create_upload(c->o->client, &put, &first, &encryption, err);

    if (rc != 0) {
        return rc;
    }
    fits = encryption[0] != '\0' || http_response_header(head, SSE) == NULL;
    free(encryption);
    for (size_t i = 0; i < about->count; i++) {
        fits = fits || strcmp(about->headers[i].name, SSE) == 0 ||
               strcmp(about->headers[i].name, S3_COPY_ENCRYPTION) == 0;
    }
    if (fits) {
        *id = first;
        return 0;
    }
    unencrypted.id = first;
    s3_client_abort_upload(c->o->client, &unencrypted, NULL);
    free(first);
    s3_about_add(about, SSE, http_response_copy(head, SSE));
    if (http_response_header(head, SSE_KEY) != NULL) {
        s3_about_add(about, SSE_KEY, http_response_copy(head, SSE_KEY));
    }
    put.header_count = about->count;
    return s3_client_create_upload(c->o->client, &put, id, NULL, err);
}

static void copy_part(void *arg, size_t index)
{
    struct part_copy *c = arg;
    struct s3_part *part = &c->parts.items[index];
    uint64_t offset = index * c->part_bytes;
    struct err err = {{0}};
    int rc;

    if (atomic_load(&c->failed)) {
        return;
    }
    part->number = (unsigned)index + 1;
    part->size = smaller_u64(c->part_bytes, c->source.size - offset);
    rc = s3_copy_part_range(c->o->client, &c->upload, &c->from, offset, part,
                            &err);
    if (rc != 0 && !atomic_exchange(&c->failed, true)) {
        c->rc = err_set(&c->err, rc, "part %u: %s", part->number, err.text);
    }
}

static int fill_upload(struct part_copy *c, struct err *err)
{
    c->part_bytes = upload_part_size(c->source.size, c->o->part_bytes);
    c->parts.count = (size_t)((c->source.size - 1) / c->part_bytes + 1);
    c->parts.items = mem_calloc(c->parts.count, sizeof *c->parts.items);
    parallel_each(c->parts.count, c->o->parallel, copy_part, c);
    if (c->rc == ERR_PRECONDITION) {
        return err_set(err, ERR_IO, REPLACED);
    }
    if (c->rc != 0) {
        return err_set(err, c->rc, "%s", c->err.text);
    }
    return s3_client_complete_upload(c->o->client, &c->upload, c->parts.items,
                                     c->parts.count, err);
}

static int copy_in_parts(struct part_copy *c, const struct s3_put *to,
                         struct err *err)
{
    struct s3_about about = {.count = 0};
    char *id = NULL;
    int rc = collect_headers(c, to, &about, err);

    if (c->from.etag == NULL && c->source.etag[0] != '\0') {
        c->from.etag = c->source.etag;
    }
    c->upload =
        (struct s3_client_upload){.bucket = to->bucket,
                                  .key = to->key,
                                  .no_clobber = to->if_none_match != NULL,
                                  .crc64nvme = download_crc_of(&c->source)};
    if (rc == 0) {
        rc = begin_upload(c, &about, &id, err);
    }
    s3_about_free(&about);
    if (rc != 0) {
        return rc;
    }
    c->upload.id = id;
    rc = fill_upload(c, err);
    if (rc != 0) {
        s3_client_abort_upload(c->o->client, &c->upload, NULL);
    }
    s3_parts_free(&c->parts);
    free(id);
    return rc;
}

static int copy_whole(const struct upload_options *o,
                      const struct s3_copy_source *from,
                      const struct s3_put *to, struct err *err)
{
    struct http_header *headers =
        mem_calloc(to->header_count + 1, sizeof *headers);
    struct s3_put put = *to;
    int rc;

    for (size_t i = 0; i < to->header_count; i++) {
        headers[i] = to->headers[i];
    }
    if (from->etag != NULL) {
        headers[put.header_count++] =
            (struct http_header){"x-amz-copy-source-if-match", from->etag};
    }
    put.headers = headers;
    rc = s3_client_copy_object(o->client, from->bucket, from->key,
                               from->version, &put, err);
    free(headers);
    /* The answer does not say which of two conditions has failed. */
    if (rc == ERR_PRECONDITION && from->etag != NULL &&
        upload_refuse_clobber(o, to->bucket, to->key, NULL) !=
            ERR_PRECONDITION) {
        return err_set(err, ERR_IO, REPLACED);
    }
    return rc;
}

int server_copy(const struct upload_options *o,
                const struct s3_copy_source *from, const struct s3_put *to,
                struct err *err)
{
    struct part_copy c = {.o = o, .from = *from};
    int rc = copy_whole(o, from, to, err);

    /* Stores refuse the size as InvalidRequest or as EntityTooLarge. */
    if (rc != ERR_BAD_INPUT && rc != ERR_LIMIT) {
        return rc;
    }
    if (s3_client_head_version(o->client, from->bucket, from->key,
                               from->version, &c.source, NULL) == 0 &&
        c.source.size > S3_CLIENT_PART_MAX) {
        rc = copy_in_parts(&c, to, err);
    }
    s3_info_free(&c.source);
    return rc;
}
