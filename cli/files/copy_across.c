/* Copies an object to an object, with the encryption that it is to have. */
#include <string.h>

#include "base/err.h"
#include "base/s3/s3_copy_header.h"
#include "base/text.h"
#include "cli/files/copy.h"
#include "cli/frame/progress.h"
#include "cli/frame/stores.h"
#include "cli/transfer/server_copy.h"
#include "cli/transfer/transfer.h"
#include "cli/transfer/upload.h"

#define REDIRECT "x-amz-website-redirect-location"

/* Like target_encryption, for the source of @i. The caller frees *@source. */
static int ask_encryption(const struct copy *c, const struct copy_pair *i,
                          struct s3_info *source, struct http_header *headers,
                          size_t *count, struct err *err)
{
    int rc = s3_client_head_version(c->from.store->client, c->from.bucket,
                                    i->from, c->o->version, source, err);

    if (rc != 0) {
        return rc;
    }
    return target_encryption(c->target, i->to, &source->response, headers,
                             count, err);
}

/* A copy within a store keeps its type, so --content-type must agree with it.
 */
static int check_type(const struct copy *c, const struct copy_pair *i,
                      struct err *err)
{
    struct s3_info source = {.size = 0};
    int rc = s3_client_head_version(c->from.store->client, c->from.bucket,
                                    i->from, c->o->version, &source, err);

    if (rc == 0 && !text_ieq(source.content_type, c->o->content_type)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--content-type: a copy within a store keeps its source's "
                     "type, %s; to change it, upload the file again",
                     source.content_type);
    }
    s3_info_free(&source);
    return rc;
}

/* Reads the source of a move. CopyObject drops a website's redirect, which
 * nothing else would have afterwards, so this writes at most one header for it,
 * which points into *@source. */
static int prepare_move(const struct copy *c, struct copy_pair *i,
                        struct s3_info *source, struct http_header *headers,
                        size_t *count, struct err *err)
{
    const char *location;
    int rc = 0;

    if (source->response.header_count == 0) {
        rc = s3_client_head_version(c->from.store->client, c->from.bucket,
                                    i->from, c->o->version, source, err);
    }
    if (rc == ERR_DENIED || rc == ERR_NO_KEY || rc == ERR_BAD_INPUT) {
        return 0; /* the copy fails too, and its answer has the reason */
    }
    if (rc != 0) {
        return rc;
    }
    copy_note_headers(i, source);
    location = http_response_header(&source->response, REDIRECT);
    if (location != NULL) {
        headers[(*count)++] = (struct http_header){REDIRECT, location};
    }
    return 0;
}

/* Sets *@asked if it asks for the source's encryption, unless that is NULL. */
static int copy_within(const struct copy *c, struct copy_pair *i,
                       unsigned parallel, bool *asked, struct err *err)
{
    struct upload_options o = copy_upload_options(c, parallel);
    struct http_header headers[TARGET_HEADERS_MAX + 1];
    struct s3_put to = {.bucket = c->to.bucket,
                        .key = i->to,
                        .headers = headers,
                        .if_none_match = c->o->clobber ? NULL : "*"};
    struct s3_info source = {.size = 0};
    int rc = upload_refuse_clobber(&o, to.bucket, to.key, err);

    if (rc == 0 && c->o->content_type != NULL) {
        rc = check_type(c, i, err);
    }
    if (rc == 0 && asked != NULL) {
        rc = ask_encryption(c, i, &source, headers, &to.header_count, err);
        *asked = to.header_count > 0;
    } else if (c->target->wish == TARGET_WISH_TARGET &&
               c->target->kind == REMOTE_GODWIT) {
        headers[to.header_count++] =
            (struct http_header){S3_COPY_ENCRYPTION, "target"};
    }
    if (rc == 0 && c->o->move) {
        rc = prepare_move(c, i, &source, headers, &to.header_count, err);
    }
    if (rc == 0) {
        const struct s3_copy_source from = {
            .bucket = c->from.bucket,
            .key = i->from,
            .version = c->o->version,
            .etag = i->is_pinned ? i->etag : NULL};

        rc = server_copy(&o, &from, &to, err);
    }
    s3_info_free(&source);
    if (rc == 0 && c->progress != NULL) {
        progress_add(c->progress, (int64_t)i->size);
    }
    return rc;
}

static int try_across(const struct copy *c, struct copy_pair *i,
                      unsigned parallel, bool *asked, struct err *err)
{
    struct upload_options o = copy_upload_options(c, parallel);
    const struct transfer_source from = {
        .client = c->from.store->client,
        .bucket = c->from.bucket,
        .key = i->from,
        .version = c->o->version,
        .etag = i->is_pinned ? i->etag : NULL,
        .encryption = asked != NULL ? c->target : NULL,
        .asked = asked,
        .tagged = &i->sent.tags,
        .header_kinds = &i->sent.header_kinds,
        .on_headers = copy_note_headers,
        .arg = i};
    int rc;

    o.etag = c->copied != nullptr ? &i->copy_etag : nullptr;
    rc = copy_between_stores(c) || i->may_be_source
             ? transfer_object(&o, &from, c->to.bucket, i->to, err)
             : copy_within(c, i, parallel, asked, err);
    i->sent.encryption = asked != NULL && *asked;
    return rc;
}

/* The reason comes last, because a long one is cut off. */
static int refuse_unencrypted(const struct copy *c, struct err *err)
{
    struct err why = *err;

    return err_set(
        err, ERR_DENIED,
        "not copied; if its encryption is the cause, --encryption target "
        "leaves that to the bucket, which may store it in the clear%s: %s",
        c->target->encryption == TARGET_UNKNOWN
            ? ", and --encryption source overrides any default key"
            : "",
        why.text);
}

static bool may_be_about_encryption(int refusal, const struct err *why)
{
    return (refusal == ERR_UNSUPPORTED || refusal == ERR_DENIED ||
            refusal == ERR_BAD_INPUT) &&
           strstr(why->text, "QuotaExceeded: ") == NULL;
}

/* A target may lack encryption, or its policy may demand another kind. */
int copy_across(struct copy *c, struct copy_pair *i, unsigned parallel,
                struct err *err)
{
    bool asked = false;
    int refusal =
        try_across(c, i, parallel, c->asks_encryption ? &asked : NULL, err);

    if (asked && may_be_about_encryption(refusal, err)) {
        return refuse_unencrypted(c, err);
    }
    return refusal;
}

int copy_foresee_encryption(struct copy *c, const struct copy_pair *i,
                            struct err *err)
{
    struct http_header headers[TARGET_HEADERS_MAX];
    struct s3_info source = {.size = 0};
    size_t count = 0;
    int rc = ask_encryption(c, i, &source, headers, &count, err);

    s3_info_free(&source);
    if (rc != 0 && count > 0) {
        rc = refuse_unencrypted(c, err);
    }
    return rc != 0 ? err_wrap(err, rc, "s3://%s/%s", c->from.bucket, i->from)
                   : 0;
}
