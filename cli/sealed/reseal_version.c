#include "cli/sealed/reseal_version.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "cli/frame/answer.h"
#include "cli/frame/progress.h"
#include "cli/sealed/reseal_choice.h"
#include "cli/transfer/upload.h"
#include "client/s3_client.h"
#include "store/documents/reseal_stamp.h"

#define PART_BYTES ((uint64_t)8 << 20)
#define GROWTH_MAX 1024 /* bytes that more recipients can add */
#define SSE "x-amz-server-side-encryption"

static const char *const encryption[] = {SSE, SSE "-aws-kms-key-id",
                                         SSE "-bucket-key-enabled"};
#define ENCRYPTION (sizeof encryption / sizeof encryption[0])

struct job {
    const struct reseal_how *how;
    const struct s3_version *v;
    struct reseal_keys keys; /* of this version */
    struct buf in;  /* the old bytes that were read last; at first the head */
    struct buf out; /* new bytes that are not yet sent */
    char *old_mark;
    char *encrypted[ENCRYPTION]; /* the values of those headers, or NULL */
    char *target;                /* the value of RESEAL_HEADER */
    char mark[RESEAL_MARK_TEXT]; /* of the new bytes, or "" */
    char *upload;
    struct s3_parts parts;
};

/* ---- reading ---- */

static int take_headers(void *arg, const struct s3_info *info, struct err *err)
{
    struct job *j = arg;

    (void)err;
    j->old_mark = http_response_copy(&info->response, RESEAL_MARK_HEADER);
    for (size_t i = 0; i < ENCRYPTION; i++) {
        j->encrypted[i] = http_response_copy(&info->response, encryption[i]);
    }
    return 0;
}

/* Reads up to @max bytes at @offset into @j->in. */
static int read_range(struct job *j, uint64_t offset, uint64_t max,
                      struct err *err)
{
    uint64_t left = j->v->size - offset;
    const struct s3_get get = {.bucket = j->how->bucket,
                               .key = j->v->key,
                               .version = j->v->version,
                               .if_match = j->v->etag,
                               .offset = offset,
                               .length = left < max ? left : max,
                               .begin = offset == 0 ? take_headers : NULL,
                               .into = &j->in,
                               .arg = j};
    int rc;

    buf_clear(&j->in);
    rc = s3_client_get_object(j->how->client, &get, err);
    progress_add(j->how->progress, (int64_t)j->in.len);
    return rc == 0 && j->in.len != get.length
               ? err_set(err, ERR_CORRUPT, "it is shorter than it was listed")
               : rc;
}

/* ---- writing ---- */

#define HEADERS_MAX (ENCRYPTION + 5)
enum { WITH_ENCRYPTION = 1, WITH_COMMIT = 2 };

/* Returns a request about the version, which uses the room in @headers. */
static struct s3_put request(const struct job *j, unsigned with,
                             struct http_header headers[HEADERS_MAX])
{
    size_t n = 0;

    headers[n++] = (struct http_header){RESEAL_HEADER, j->target};
    if (j->how->confirms_replicas) {
        headers[n++] = (struct http_header){RESEAL_LINKED_HEADER, "true"};
    }
    if (j->how->bypass) {
        headers[n++] =
            (struct http_header){"x-amz-bypass-governance-retention", "true"};
    }
    for (size_t i = 0; (with & WITH_ENCRYPTION) != 0 && i < ENCRYPTION; i++) {
        if (j->encrypted[i] != NULL) {
            headers[n++] = (struct http_header){encryption[i], j->encrypted[i]};
        }
    }
    if ((with & WITH_COMMIT) != 0) {
        headers[n++] = (struct http_header){"if-match", RESEAL_NO_ETAG};
    }
    if ((with & WITH_COMMIT) != 0 && j->mark[0] != '\0') {
        headers[n++] = (struct http_header){RESEAL_MARK_HEADER, j->mark};
    }
    return (struct s3_put){.bucket = j->how->bucket,
                           .key = j->v->key,
                           .headers = headers,
                           .header_count = n};
}

/* Asks whether the store would reseal the version, whose head is in @j->in. */
static int ask(struct job *j, struct err *err)
{
    struct http_header headers[HEADERS_MAX];
    struct s3_put p = request(j, 0, headers);
    struct buf to = {0}, answer = {0};
    int rc;

    p.body.data = "";
    reseal_describe(&j->keys, &j->in, &to);
    rc = s3_client_post(j->how->client, &p,
                        STRINGS(RESEAL_SUBRESOURCE, (const char *)to.data),
                        &answer, err);
    if (rc == 0 && (answer.len != strlen(RESEAL_YES) ||
                    memcmp(answer.data, RESEAL_YES, answer.len) != 0)) {
        rc = err_set(err, ERR_UNSUPPORTED, "an unexpected answer");
    }
    if (rc == ERR_BAD_INPUT || rc == ERR_UNSUPPORTED) {
        rc = err_wrap(err, ERR_UNSUPPORTED,
                      "only Godwit can reseal, and this store gave");
    }
    buf_free(&to);
    buf_free(&answer);
    return rc;
}

static struct s3_client_upload upload_of(const struct job *j)
{
    return (struct s3_client_upload){
        .bucket = j->how->bucket, .key = j->v->key, .id = j->upload};
}

static int send_part(struct job *j, struct err *err)
{
    const struct s3_body body = {.data = j->out.data, .size = j->out.len};
    struct s3_part part = {.number = (unsigned)j->parts.count + 1};
    struct http_header headers[HEADERS_MAX];
    struct s3_client_upload u;
    int rc = 0;

    if (j->upload == NULL) {
        const struct s3_put p = request(j, WITH_ENCRYPTION, headers);
        reseal_mark(&j->keys, &j->out, j->mark);
        rc = s3_client_create_upload(j->how->client, &p, &j->upload, NULL, err);
    }
    u = upload_of(j);
    if (rc == 0) {
        rc = s3_client_upload_part(j->how->client, &u, part.number, &body,
                                   &part, err);
    }
    if (rc == 0) {
        j->parts.items = mem_realloc(j->parts.items, part.number * sizeof part);
        j->parts.items[j->parts.count++] = part;
        buf_clear(&j->out);
    }
    return rc;
}

/* Sends the rest of the new bytes, and lets them replace the old ones. */
static int commit(struct job *j, struct err *err)
{
    struct http_header headers[HEADERS_MAX];
    struct s3_client_upload u = upload_of(j);
    struct s3_put p;
    int rc;

    if (j->upload == NULL) {
        reseal_mark(&j->keys, &j->out, j->mark);
        p = request(j, WITH_ENCRYPTION | WITH_COMMIT, headers);
        p.body = (struct s3_body){.data = j->out.data, .size = j->out.len};
        return s3_client_put_object(j->how->client, &p, NULL, err);
    }
    rc = send_part(j, err);
    u.headers = headers;
    u.header_count = request(j, WITH_COMMIT, headers).header_count;
    return rc == 0
               ? s3_client_complete_upload(j->how->client, &u, j->parts.items,
                                           j->parts.count, err)
               : rc;
}

/* @j->in has the head. */
static int rewrite(struct job *j, struct err *err)
{
    uint64_t part_bytes = upload_part_size(j->v->size + GROWTH_MAX, PART_BYTES);
    struct reseal_stream *s = NULL;
    uint64_t at = 0;
    int rc = reseal_begin(&j->keys, &j->in, &j->out, &s, err);

    while (rc == 0 &&
           (rc = reseal_update(s, j->in.data, j->in.len, err)) == 0 &&
           (at += j->in.len) < j->v->size) {
        if (atomic_load(j->how->stop)) {
            rc = err_set(err, ERR_UNAVAILABLE, "the run was stopped");
        } else if (j->out.len >= part_bytes) {
            rc = send_part(j, err);
        }
        rc = rc == 0 ? read_range(j, at, PART_BYTES, err) : rc;
    }
    rc = rc == 0 ? reseal_final(s, err) : rc;
    reseal_free(s);
    rc = rc == 0 ? commit(j, err) : rc;
    if (rc != 0 && j->upload != NULL) {
        const struct s3_client_upload u = upload_of(j);
        s3_client_abort_upload(j->how->client, &u, NULL);
    }
    return rc;
}

/* ---- the whole ---- */

static enum reseal_result result_of(int rc)
{
    switch (rc) {
        case 0:
            return RESEAL_DONE;
        case ERR_NO_KEY:
            return RESEAL_GONE;
        case ERR_PRECONDITION:
        case ERR_NO_UPLOAD: /* an erasure aborts uploads */
            return RESEAL_CHANGED;
        case ERR_UNAVAILABLE: /* no connection, or the run was stopped */
        case ERR_NO_BUCKET:
            return RESEAL_STOPPED;
        default:
            return RESEAL_LEFT;
    }
}

static enum reseal_result run(struct job *j, struct err *err)
{
    enum reseal_need need = RESEAL_NOT_SEALED;
    int rc = j->v->size > 0 ? read_range(j, 0, RESEAL_HEAD, err) : 0;

    if (rc == 0 && j->in.len > 0) {
        rc = reseal_choose(j->how->wish, &j->in, j->old_mark, &j->keys, &need,
                           err);
    }
    if (rc != 0) {
        return result_of(rc);
    }
    if (need == RESEAL_NOT_MEANT) {
        return RESEAL_OTHER;
    }
    if (need != RESEAL_NEEDED) {
        return need == RESEAL_NOT_NEEDED ? RESEAL_ALREADY : RESEAL_PLAIN;
    }
    rc = ask(j, err);
    if (rc == ERR_UNSUPPORTED || rc == ERR_EXISTS) { /* InvalidBucketState */
        return RESEAL_STOPPED;
    }
    return result_of(rc == 0 && !j->how->dry_run ? rewrite(j, err) : rc);
}

enum reseal_result reseal_version(const struct reseal_how *how,
                                  const struct s3_version *v, struct err *err)
{
    const char *etag = v->etag + (v->etag[0] == '"');
    struct job j = {.how = how,
                    .v = v,
                    .target = mem_printf("%s %.*s", v->version,
                                         (int)strcspn(etag, "\""), etag)};
    enum reseal_result result = run(&j, err);

    names_free_each(j.encrypted, ENCRYPTION);
    buf_free(&j.in);
    buf_free(&j.out);
    free(j.old_mark);
    free(j.target);
    free(j.upload);
    s3_parts_free(&j.parts);
    return result;
}
