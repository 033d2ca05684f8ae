#include "cli/transfer/transfer.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/transfer/download.h"
#include "cli/transfer/target.h"
#include "cli/transfer/upload.h"
#include "client/s3_about.h"
#include "client/s3_head.h"
#include "client/s3_trial_tags.h"
#include "policy/metadata.h"

#define REPLACED "the object was replaced during the transfer"
#define ERR_LARGE 1001 /* not an error: it is read in parts */

/* The object that is copied. */
struct source {
    struct transfer_source of;
    const char *to_key;
    uint64_t whole_max; /* more bytes are read in parts */
    /* Known when its head came: */
    uint64_t size, time_ms;
    char *etag;
    char *type;
    char *version;   /* NULL: its bucket keeps none */
    char *crc64nvme; /* of the whole; NULL: not known */
    char *checksum;  /* the same, but of any kind */
    enum digest_kind kind;
    bool tagged;
    struct s3_about about;
    struct buf bytes; /* of a small one */
};

static int take_encryption(struct source *s, const struct http_response *r,
                           struct err *err)
{
    struct http_header headers[TARGET_HEADERS_MAX];
    size_t count;
    int rc =
        target_encryption(s->of.encryption, s->to_key, r, headers, &count, err);

    for (size_t i = 0; i < count; i++) {
        s3_about_add(&s->about, headers[i].name, mem_strdup(headers[i].value));
    }
    *s->of.asked = count > 0;
    return rc;
}

static unsigned kinds_of(const struct s3_about *about)
{
    static const char *const kinds[] = {
        METADATA_HEADER,    "cache-control",    "content-disposition",
        "content-encoding", "content-language", "expires",
        "x-amz-website-"};
    unsigned found = 0;

    for (size_t i = 0; i < about->count; i++) {
        for (unsigned n = 0; n < sizeof kinds / sizeof kinds[0]; n++) {
            found |= (unsigned)text_starts(about->headers[i].name, kinds[n])
                     << n;
        }
    }
    return found;
}

static int on_begin(void *arg, const struct s3_info *info, struct err *err)
{
    struct source *s = arg;
    const struct http_response *r = &info->response;
    const char *tags = http_response_header(r, "x-amz-tagging-count");
    const char *crc = download_crc_of(info);
    int rc;

    s->of.on_headers(s->of.arg, info);
    s->size = info->size;
    s->etag = mem_strdup(info->etag);
    s->time_ms = info->time_ms;
    s->type = http_response_copy(r, "content-type");
    s->version = http_response_copy(r, "x-amz-version-id");
    s->crc64nvme = crc != NULL ? mem_strdup(crc) : NULL;
    s->checksum = download_checksum_of(info, &s->kind);
    s->tagged = tags != NULL && strcmp(tags, "0") != 0;
    s3_about_take(r, &s->about);
    for (size_t i = 0; i < s->about.count; i++) {
        char *name = (char *)s->about.headers[i].name;
        s->about.headers[i].name = metadata_escape(name);
        free(name);
    }
    if (s->of.encryption != NULL && (rc = take_encryption(s, r, err)) != 0) {
        return rc;
    }
    if (s->size >= s->whole_max) {
        return ERR_LARGE;
    }
    buf_reserve(&s->bytes, (size_t)s->size);
    return 0;
}

/* The tags of a version need a right of their own, which a reader of current
 * objects may lack. */
static int take_current_tags(const struct source *s, struct s3_about *out,
                             struct err *err)
{
    const struct transfer_source *of = &s->of;
    struct s3_info now = {.size = 0};
    int rc =
        s3_client_take_tags(of->client, of->bucket, of->key, NULL, out, err);

    if (rc == 0) {
        rc = s3_client_head_object(of->client, of->bucket, of->key, &now, err);
    }
    if (rc == 0 && strcmp(http_response_text(&now.response, "x-amz-version-id"),
                          s->version) != 0) {
        rc = err_set(err, ERR_PRECONDITION, REPLACED);
    }
    s3_info_free(&now);
    return rc;
}

/* The tags become the last header, if any of them can be copied. */
static int read_tags(struct source *s, struct err *err)
{
    struct s3_about all = {.count = 0};
    struct buf tags = {0};
    int rc = s3_client_take_tags(s->of.client, s->of.bucket, s->of.key,
                                 s->version, &all, err);

    if (rc == ERR_DENIED && s->version != NULL && s->of.version == NULL) {
        rc = take_current_tags(s, &all, err);
    }
    if (rc != 0) {
        s3_about_free(&all);
        return err_wrap(err, rc, "tags");
    }
    buf_str(&tags, all.count > 0 ? all.headers[0].value : "");
    s3_about_drop_system_tags(&tags);
    s->tagged = tags.len > 0;
    if (s->tagged) {
        s3_about_add(&s->about, "x-amz-tagging", mem_strdup((char *)tags.data));
    }
    buf_free(&tags);
    s3_about_free(&all);
    return 0;
}

/* Read the head, the tags, and the bytes of a small one. */
static int read_source(struct source *s, struct err *err)
{
    struct s3_get g = {.bucket = s->of.bucket,
                       .key = s->of.key,
                       .version = s->of.version,
                       .if_match = s->of.etag,
                       .begin = on_begin,
                       .into = &s->bytes,
                       .arg = s};
    int rc = s3_client_get_object(s->of.client, &g, err);

    if ((rc == 0 || rc == ERR_LARGE) && s->tagged) {
        return read_tags(s, err);
    }
    return rc == ERR_LARGE ? 0 : rc;
}

struct piece {
    const struct source *source;
    uint8_t *at;
    size_t left;
};

static int on_piece_begin(void *arg, const struct s3_info *info,
                          struct err *err)
{
    const struct piece *piece = arg;
    const struct source *s = piece->source;
    const struct s3_object seen = {
        .etag = s->etag, .size = s->size, .time_ms = s->time_ms};

    return s3_head_differs(info, &seen)
               ? err_set(err, ERR_PRECONDITION, REPLACED)
               : 0;
}

static int on_piece(void *arg, const void *p, size_t len, struct err *err)
{
    struct piece *piece = arg;

    (void)err;
    CHECK(len <= piece->left);
    memcpy(piece->at, p, len);
    piece->at += len;
    piece->left -= len;
    return 0;
}

static int read_piece(const struct source *s, uint64_t offset, void *p,
                      size_t len, struct err *err)
{
    struct piece piece = {s, p, len};
    struct s3_get g = {.bucket = s->of.bucket,
                       .key = s->of.key,
                       .version = s->of.version,
                       .if_match = s->etag[0] != '\0' ? s->etag : NULL,
                       .offset = offset,
                       .length = len,
                       .begin = on_piece_begin,
                       .sink = on_piece,
                       .arg = &piece};
    int rc = s3_client_get_object(s->of.client, &g, err);

    if (rc == ERR_PRECONDITION) {
        return err_set(err, ERR_IO, REPLACED);
    }
    return rc == 0 && piece.left > 0
               ? err_set(err, ERR_IO,
                         "the object became shorter during the transfer")
               : rc;
}

/* A range comes without a checksum, so the parts take turns to add their bytes
 * to one of the whole. They are begun in order, so each gets its turn. */
struct reading {
    const struct source *source;
    pthread_mutex_t mutex; /* guards the rest */
    pthread_cond_t advanced;
    uint64_t offset; /* of the part whose turn it is */
    bool has_gap;    /* a part could not be read, so the upload fails anyway */
    struct digest digest;
};

static int read_part(void *arg, uint64_t offset, void *p, size_t len,
                     struct err *err)
{
    struct reading *r = arg;
    int rc = read_piece(r->source, offset, p, len, err);

    if (r->source->checksum == NULL) {
        return rc;
    }
    pthread_mutex_lock(&r->mutex);
    while (r->offset < offset) {
        pthread_cond_wait(&r->advanced, &r->mutex);
    }
    CHECK(r->offset == offset);
    r->offset += len;
    r->has_gap |= rc != 0;
    if (!r->has_gap) {
        digest_update(&r->digest, p, len);
    }
    if (!r->has_gap && r->offset == r->source->size) {
        rc = download_compare(&r->digest, r->source->checksum, err);
    }
    pthread_cond_broadcast(&r->advanced);
    pthread_mutex_unlock(&r->mutex);
    return rc;
}

static int upload(const struct upload_options *o, const struct source *s,
                  const char *bucket, struct err *err)
{
    struct reading r = {.source = s};
    const struct upload_source parts = {s->size, s->crc64nvme, read_part, &r};
    int rc;

    if (s->size < s->whole_max) {
        return upload_bytes(o, s->bytes.data, s->bytes.len, bucket, s->to_key,
                            err);
    }
    pthread_mutex_init(&r.mutex, NULL);
    pthread_cond_init(&r.advanced, NULL);
    if (s->checksum != NULL) {
        digest_init(&r.digest, s->kind);
    }
    rc = upload_source(o, &parts, bucket, s->to_key, err);
    digest_free(&r.digest);
    pthread_cond_destroy(&r.advanced);
    pthread_mutex_destroy(&r.mutex);
    return rc;
}

int transfer_object(const struct upload_options *o,
                    const struct transfer_source *from, const char *bucket,
                    const char *key, struct err *err)
{
    struct source s = {
        .of = *from, .to_key = key, .whole_max = o->multipart_min};
    struct upload_options to = *o;
    int rc = upload_refuse_clobber(o, bucket, key, err);

    if (rc != 0) {
        return rc;
    }
    rc = read_source(&s, err);
    if (rc == ERR_PRECONDITION || rc == ERR_EXISTS) {
        rc = ERR_IO; /* of the first store: says nothing of the other */
    }
    if (rc == 0) {
        to.content_type = o->content_type != NULL ? o->content_type : s.type;
        to.headers = s.about.headers;
        to.header_count = s.about.count;
        *from->tagged = s.tagged;
        *from->header_kinds = kinds_of(&s.about);
        rc = upload(&to, &s, bucket, err);
        if (s.tagged && s3_trial_may_refuse_tags(rc, err)) {
            to.header_count--;
            rc = upload(&to, &s, bucket, err);
        }
    }
    free(s.etag);
    free(s.type);
    free(s.version);
    free(s.crc64nvme);
    free(s.checksum);
    s3_about_free(&s.about);
    buf_free(&s.bytes);
    return rc;
}
