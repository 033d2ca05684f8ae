#include "gateway/s3/upload/s3_upload.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "crypto/requests/aws_chunked.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"
#include "gateway/s3/forms/s3_form.h"
#include "gateway/s3/forms/s3_form_policy.h"
#include "gateway/s3/forms/s3_post.h"
#include "gateway/s3/replicas/s3_replica.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/envelope.h"
#include "gateway/s3/sealed/hidden_part.h"
#include "gateway/s3/upload/s3_claims.h"
#include "gateway/s3/upload/s3_room.h"
#include "gateway/s3/upload/s3_snowball.h"
#include "gateway/s3/upload/s3_upload_internal.h"
#include "object/object_put.h"
#include "store/objects/bundle.h"
#include "store/objects/store_put.h"

/* ---- judging the headers ---- */

static bool parse_length(struct request *r, struct s3_upload *u)
{
    bool streaming = sigv4_is_streaming(&r->auth);
    const char *decoded = request_header(r, "x-amz-decoded-content-length");

    if (!r->has_length && !r->chunked) {
        return reply_refuse(r, S3_MissingContentLength, NULL);
    }
    u->declared = r->content_length;
    if (streaming) {
        if (decoded == NULL) {
            return reply_refuse(r, S3_MissingContentLength,
                                "x-amz-decoded-content-length is missing");
        }
        if (!text_u64(decoded, &u->declared)) {
            return reply_refuse(r, S3_InvalidArgument,
                                "x-amz-decoded-content-length is not a number");
        }
        u->chunked = aws_chunked_new(&r->auth, r->signing_key,
                                     request_header(r, "x-amz-trailer"));
    }
    if (r->op == S3_OP_PostObject && !r->has_length) {
        return reply_refuse(r, S3_MissingContentLength, NULL);
    }
    u->no_length = r->op == S3_OP_PostObject || (r->chunked && !streaming);
    if (r->chunked && !streaming) {
        u->declared = S3_PUT_MAX;
    }
    if (u->declared > S3_PUT_MAX &&
        !(s3_sse_is_replica(r) &&
          u->declared <= sse_sealed_bytes(S3_PUT_MAX))) {
        return reply_refuse(r, S3_EntityTooLarge,
                            "%s The limit for one request is %llu bytes.",
                            s3_error_message(S3_EntityTooLarge),
                            (unsigned long long)S3_PUT_MAX);
    }
    return true;
}

/* A body in HTTP chunks has no length of its own, so it must have the one that
 * its Content-Range gives the object. */
static void take_length_of_range(struct s3_upload *u, const char *range)
{
    const char *slash = strchr(range, '/');
    uint64_t bytes;

    if (u->no_length && slash != NULL && text_u64(slash + 1, &bytes) &&
        bytes <= u->declared) {
        u->declared = bytes;
        u->no_length = false;
    }
}

/* Refuses a body whose own headers say that it is not the whole, plain payload.
 * To store it as it came would give a damaged object with a success. */
static bool is_payload(struct request *r, struct s3_upload *u)
{
    const char *range = request_header(r, "content-range");
    const char *encoding = request_header(r, "content-encoding");
    const char *decoded = request_header(r, "x-amz-decoded-content-length");
    uint64_t decoded_bytes;
    char whole[64];

    if (u->chunked == NULL && decoded != NULL && encoding != NULL &&
        strcasestr(encoding, "aws-chunked") != NULL &&
        !(text_u64(decoded, &decoded_bytes) && decoded_bytes == u->declared)) {
        return reply_refuse(r, S3_InvalidArgument,
                            "an aws-chunked body needs a STREAMING value in "
                            "x-amz-content-sha256");
    }
    if (range == NULL || r->op != S3_OP_PutObject) {
        return true;
    }
    take_length_of_range(u, range);
    snprintf(whole, sizeof whole, "bytes 0-%lld/%lld",
             (long long)u->declared - 1, (long long)u->declared);
    return strcmp(range, whole) == 0 ||
           reply_refuse(r, S3_NotImplemented,
                        "Content-Range: a PUT cannot write a piece of an "
                        "object; use a multipart upload");
}

bool s3_upload_take_kind(struct request *r, const void *attrs, size_t len)
{
    /* No upload: a copy makes it as it must be. */
    return r->upload == NULL ||
           s3_claims_take_kind(&r->upload->claims, r, attrs, len);
}

/* The checks of a form come with its fields. */
static bool begin_form(struct request *r, struct s3_upload *u)
{
    const char *type = request_header(r, "content-type");

    if (type == NULL || strncasecmp(type, "multipart/form-data", 19) != 0) {
        return reply_refuse(r, S3_PreconditionFailed,
                            "Bucket POST must be of the enclosure-type "
                            "multipart/form-data");
    }
    u->form = s3_form_new(type);
    if (u->form == NULL) {
        return reply_refuse(r, S3_MalformedPOSTRequest, NULL);
    }
    return true;
}

/* Small ones stay here, unless they are sealed. No byte has come yet. */
static void choose_inline(struct s3_upload *u)
{
    bool is_inline =
        u->declared <= META_INLINE_MAX && (u->sse == NULL || u->declared == 0);

    if (is_inline && u->inline_bytes == NULL) {
        u->inline_bytes = mem_realloc(NULL, META_INLINE_MAX + 1);
    } else if (!is_inline) {
        free(u->inline_bytes);
        u->inline_bytes = NULL;
    }
}

/* An archive waits on the drives until its files are judged, and a rule may
 * forbid them to be there in plain form (P7). So it is encrypted with a key
 * that only this request ever has. */
static bool hide_archive(struct s3_upload *u)
{
    struct sse_how how = {.kind = SSE_C};

    if (u->sse != NULL || u->declared <= META_INLINE_MAX ||
        !s3_snowball_asked(u->request)) {
        return true;
    }
    u->is_hidden = true;
    rng_bytes(how.client, sizeof how.client);
    return request_ok(
        u->request,
        sse_make(u->store, &how, false, NULL, &u->sse, &u->request->err), NULL);
}

/* Returns false if an error reply was sent. */
static bool ask_catalogue(struct s3_upload *u)
{
    return s3_sse_new(u->request, &u->sse) && hide_archive(u) &&
           (u->request->op != S3_OP_UploadPart ||
            hidden_part_prepare(u->request, NULL, &u->sse)) &&
           (!u->ask_room || s3_room_check(u->request, u->declared));
}

/* A replica keeps its source's ETag, and an MD5 is most of an upload's cost. */
static bool has_given_etag(struct request *r)
{
    return r->op == S3_OP_PutObject && s3_replica_etag(r, NULL) != NULL &&
           !s3_snowball_asked(r);
}

static bool parse_all_checks(struct request *r, struct s3_upload *u)
{
    if (!s3_claims_read(r, &u->claims)) {
        return false;
    }
    if (has_given_etag(r)) {
        s3_claims_skip_md5(&u->claims);
    }
    u->ask_room = !u->no_length && s3_room_is_doubtful(r, u->declared);
    if (u->store->cluster != NULL && (u->ask_room || s3_sse_must_ask(r))) {
        u->ask_sse = true; /* the catalogue may be elsewhere */
        return true;
    }
    if (!ask_catalogue(u)) {
        return false;
    }
    choose_inline(u);
    return true;
}

bool s3_upload_new(struct request *r)
{
    struct s3_upload *u = mem_alloc(sizeof *u);

    u->magic = UPLOAD_MAGIC;
    u->request = r;
    u->store = r->store;
    r->upload = u;
    list_init(&u->filling);
    if (!parse_length(r, u) || !is_payload(r, u) ||
        !(r->op == S3_OP_PostObject ? begin_form(r, u)
                                    : parse_all_checks(r, u))) {
        return false;
    }
    /* A part always: its command does not name bucket and key. An object only
     * when there is much to send: the commit judges its bucket anyway. */
    if (u->store->cluster == NULL && /* there it asks other servers */
        (r->op == S3_OP_UploadPart || u->declared > META_INLINE_MAX) &&
        !s3_put_target_exists(r)) {
        return false;
    }
    choose_inline(u);
    u->small_bytes = u->inline_bytes != NULL ? bundle_saving(u->declared) : 0;
    atomic_fetch_add(&r->gateway->small_bytes, u->small_bytes);
    return true;
}

/* ---- chunks ---- */

void s3_upload_fail(struct s3_upload *u, int status, enum s3_error error)
{
    if (u->status == 0) {
        u->status = status;
        u->error = error;
    }
}

static void start_job(struct s3_upload *u);
static void start_end(struct s3_upload *u);

void s3_upload_wake(struct s3_upload *u, enum wait came)
{
    if (u->wait != came) {
        return;
    }
    u->wait = WAIT_NONE;
    if (u->ended) {
        s3_upload_end(u->request);
    } else {
        request_move(u->request, REQUEST_RECEIVING);
    }
}

static void on_job_done(struct loop_call *call)
{
    struct s3_upload *u = LIST_OF(call, struct s3_upload, call);
    struct request *r = u->request;

    CHECK_OBJ(u, UPLOAD_MAGIC);
    u->busy = false;
    s3_upload_count_job(u, false);
    if (u->next.data != NULL) {
        u->job = u->next;
        u->next = (struct chunk){0};
        start_job(u);
    }
    if (u->wait != WAIT_NONE) {
        s3_upload_wake(u, WAIT_WORKER);
    } else if (!u->busy && u->ended) {
        start_end(u);
    }
    request_release(r);
}

/* Worker: it is done with the job, or with all that comes. */
static void end_job(struct s3_upload *u)
{
    u->call.fn = on_job_done;
    loop_post(u->request->http->loop, &u->call);
}

void s3_upload_on_committed(struct store_put_then *then, int rc)
{
    struct s3_upload *u = LIST_OF(then, struct s3_upload, then);

    CHECK_OBJ(u, UPLOAD_MAGIC);
    if (rc != 0) {
        s3_upload_fail(u, rc, S3_OK);
    }
    u->committed = rc == 0;
    end_job(u);
}

/* Worker: compare the digests; s3_upload_on_committed, when the drives have
 * all. */
static void commit(struct s3_upload *u)
{
    u->then.done = s3_upload_on_committed;
    if (s3_upload_check_digests(u)) {
        store_put_commit_then(u->put, u->received, &u->content, &u->err,
                              &u->then, true);
    } else {
        end_job(u);
    }
}

const char *s3_upload_shared_key(const struct s3_upload *u)
{
    const struct request *r = u->request;

    return bundle_wanted(u->store, BUNDLE_BODY_MIN) &&
                   r->op == S3_OP_PutObject && !s3_snowball_asked(r)
               ? r->key
               : NULL;
}

static void job_in_worker(struct work *w)
{
    struct s3_upload *u = LIST_OF(w, struct s3_upload, work);
    struct chunk *c = &u->job;
    bool last = c->last;
    int rc = u->status;

    CHECK_OBJ(u, UPLOAD_MAGIC);
    if (rc == 0) {
        s3_claims_end(&u->claims);
        if (u->put == NULL) {
            struct store_put_how how = {
                .bucket = u->request->bucket,
                .key = c->whole ? s3_upload_shared_key(u) : NULL,
                .sse = u->sse,
                .size_bytes = STORE_PUT_UNKNOWN};
            u->put = store_put_open(u->store, &how);
        }
        rc = store_put_chunk(u->put, c->data, c->room, c->len,
                             s3_claims_crc64(&u->claims), &u->err);
        if (rc == 0) {
            c->data = NULL; /* taken */
        } else {
            s3_upload_fail(u, rc, S3_OK);
        }
    } else {
        s3_claims_cancel(&u->claims);
    }
    s3_upload_chunk_free(u, c);
    if (rc == 0 && last) {
        commit(u); /* now, not after another turn over the loop */
    } else {
        end_job(u);
    }
}

/* Has one of @workers go on in @fn. If none can, the upload has failed, and the
 * caller must release the request. */
static bool hand_over(struct s3_upload *u, struct workers *workers,
                      void (*fn)(struct work *w))
{
    u->busy = true;
    u->work.fn = fn;
    request_hold(u->request);
    if (workers_run(workers, &u->work)) {
        return true;
    }
    u->busy = false;
    s3_upload_fail(
        u, err_set(&u->err, ERR_BUSY, "too many requests are waiting"), S3_OK);
    return false;
}

/* Only the first part begins as its object does, and its recipients are left to
 * the completion. Other parts are hidden meanwhile (hidden_part.h). The files
 * of an archive are judged one by one. */
static bool can_judge_sealing(const struct s3_upload *u)
{
    const struct request *r = u->request;
    uint64_t number;

    if (r->op != S3_OP_UploadPart) {
        return !s3_snowball_asked(r);
    }
    return u->envelope.len == 0 &&
           text_u64(request_param_text(r, "partNumber"), &number) &&
           number == 1;
}

bool s3_upload_check_sealing(struct s3_upload *u, const void *p, size_t len)
{
    const struct request *r = u->request;

    envelope_attr(p, len, &u->envelope);
    if (!can_judge_sealing(u) ||
        !envelope_is_refused(r->target, r->key, &u->envelope)) {
        return true;
    }
    s3_upload_fail(u, err_set(&u->err, ERR_POLICY, "the object is not sealed"),
                   S3_OK);
    return false;
}

static void start_job(struct s3_upload *u)
{
    if (u->put == NULL && u->status == 0) {
        s3_upload_check_sealing(u, u->job.data, u->job.len);
    }
    s3_claims_begin(&u->claims, u->job.data, u->job.len);
    s3_upload_count_job(u, u->job.len > OBJECT_PUT_SMALL_BYTES);
    if (!hand_over(
            u, u->has_large_job ? u->store->chunk_workers : u->store->workers,
            job_in_worker)) {
        s3_upload_count_job(u, false);
        s3_claims_cancel(&u->claims);
        s3_upload_chunk_free(u, &u->job);
        request_release(u->request);
    }
}

void s3_upload_submit(struct s3_upload *u)
{
    list_remove(&u->filling);
    if (!u->busy) {
        u->job = u->fill;
        u->fill = (struct chunk){0};
        start_job(u);
    } else {
        CHECK(u->next.data == NULL);
        u->next = u->fill;
        u->fill = (struct chunk){0};
    }
}

/* ---- is it to be sealed? ---- */

static void on_sse_asked(struct loop_call *call)
{
    struct s3_upload *u = LIST_OF(call, struct s3_upload, call);
    struct request *r = u->request;

    CHECK_OBJ(u, UPLOAD_MAGIC);
    u->busy = false;
    if (u->sse_refused) {
        u->wait = WAIT_NONE;
        request_done(r);
    } else {
        choose_inline(u);
        if (u->ended) {
            s3_upload_end(r);
        }
        s3_upload_wake(u, WAIT_SSE);
    }
    request_release(r);
}

static void ask_in_worker(struct work *w)
{
    struct s3_upload *u = LIST_OF(w, struct s3_upload, work);

    u->sse_refused = !ask_catalogue(u);
    u->call.fn = on_sse_asked;
    loop_post(u->request->http->loop, &u->call);
}

/* Loop: true when it is known; else a worker asks, and on_sse_asked goes on. */
static bool sse_known(struct s3_upload *u)
{
    if (!u->ask_sse) {
        return true;
    }
    u->ask_sse = false;
    if (!hand_over(u, u->store->workers, ask_in_worker)) {
        request_release(u->request);
        return true;
    }
    return false;
}

/* ---- taking bytes ---- */

/* Where payload bytes go now and how many may; 0 when the declared length is
 * reached. False: the upload must wait. */
static bool room_now(struct s3_upload *u, uint8_t **out, size_t *room)
{
    uint64_t left = u->declared - u->received;

    *out = NULL;
    *room = 0;
    if (left == 0 || (u->form != NULL && !s3_form_has_file(u->form))) {
        return true;
    }
    if (u->inline_bytes != NULL) {
        *out = u->inline_bytes + u->received;
        *room = (size_t)left;
        return true;
    }
    if (!s3_upload_fill_room(u, out, room)) {
        return false;
    }
    if (*room > left) {
        *room = (size_t)left;
    }
    return true;
}

static void placed(struct s3_upload *u, size_t n)
{
    u->received += n;
    if (u->inline_bytes == NULL) {
        s3_upload_fill_add(u, (uint32_t)n);
    }
}

static void refuse_body(struct s3_upload *u, enum s3_error error)
{
    u->bad_body =
        err_set(&u->body_err, ERR_BAD_INPUT, "%s", s3_error_message(error));
    u->bad_error = error;
}

static void refuse_form(struct s3_upload *u)
{
    size_t fields = 0;

    refuse_body(u, S3_MalformedPOSTRequest);
    s3_form_fields(u->form, &fields);
    if (fields == S3_FORM_FIELDS_MAX) {
        err_wrap(&u->body_err, 0, "a form has at most %d fields",
                 S3_FORM_FIELDS_MAX);
    }
}

static void refuse_over_limit(struct s3_upload *u, enum s3_error error,
                              uint64_t max_bytes)
{
    u->bad_body =
        err_set(&u->body_err, ERR_BAD_INPUT, "%s The limit is %llu bytes.",
                s3_error_message(error), (unsigned long long)max_bytes);
    u->bad_error = error;
}

/* Bytes of a form. False: a reply was made. */
static bool feed_form(struct s3_upload *u, const char *data, size_t *used,
                      uint8_t *out, size_t room, size_t *made)
{
    struct request *r = u->request;

    switch (s3_form_feed(u->form, data, used, out, room, made)) {
        case S3_FORM_FILE:
            if (!s3_post_fields(r, u->form, &u->limits) ||
                !parse_all_checks(r, u)) {
                request_done(r);
                return false;
            }
            break;
        case S3_FORM_END:
            u->form_ended = true;
            break;
        case S3_FORM_TOO_LONG:
            refuse_over_limit(u, S3_MaxPostPreDataLengthExceeded,
                              S3_FORM_FIELDS_BYTES_MAX);
            break;
        case S3_FORM_BAD:
            refuse_form(u);
            break;
        default:
            break;
    }
    if (u->bad_body == 0 && u->received + *made > u->limits.max_bytes &&
        s3_form_has_file(u->form)) {
        refuse_over_limit(u, S3_EntityTooLarge, u->limits.max_bytes);
        *made = 0;
    }
    return true;
}

void s3_upload_data(struct request *r, const char *data, size_t *len)
{
    struct s3_upload *u = r->upload;
    size_t left = *len;

    CHECK_OBJ(u, UPLOAD_MAGIC);
    while (left > 0 && u->bad_body == 0 && !u->form_ended) {
        uint8_t *out;
        size_t room, used = left, made = 0;
        if (!sse_known(u)) {
            u->wait = WAIT_SSE;
        }
        if (u->wait != WAIT_NONE || !room_now(u, &out, &room)) {
            request_move(r, REQUEST_STALLED);
            *len = left;
            return;
        }
        if (u->chunked != NULL) {
            int rc = aws_chunked_decode(u->chunked, data, &used, out, room,
                                        &made, &u->body_err);
            if (rc == 0 && used == 0 && made == 0) {
                rc = err_set(&u->body_err, ERR_BAD_INPUT,
                             "the body is longer than "
                             "x-amz-decoded-content-length");
            }
            if (rc != 0) {
                u->bad_body = rc;
                break;
            }
        } else if (u->form != NULL) {
            if (!feed_form(u, data, &used, out, room, &made)) {
                break;
            }
        } else if (room == 0) { /* of one without a length */
            refuse_over_limit(u, S3_EntityTooLarge, u->declared);
        } else {
            used = made = left < room ? left : room;
            memcpy(out, data, made);
        }
        data += used;
        left -= used;
        if (made > 0) {
            placed(u, made);
        }
    }
    *len = 0; /* what follows a failure is drained */
}

bool s3_upload_has_failed(const struct request *r)
{
    const struct s3_upload *u = r->upload;

    return u->bad_body != 0 || (!u->busy && u->status != 0);
}

/* ---- the end ---- */

/* Was the body whole and well framed? No worker has the upload now. */
static bool check_complete(struct s3_upload *u)
{
    if (u->status != 0) {
        return false;
    }
    if (u->bad_body != 0) {
        u->err = u->body_err;
        s3_upload_fail(u, u->bad_body,
                       u->bad_error != S3_OK         ? u->bad_error
                       : u->bad_body == ERR_MISMATCH ? S3_SignatureDoesNotMatch
                                                     : S3_InvalidRequest);
        return false;
    }
    if (u->received != u->declared ||
        (u->chunked != NULL && !aws_chunked_done(u->chunked))) {
        err_set(&u->err, 0, "%s", s3_error_message(S3_IncompleteBody));
        s3_upload_fail(u, ERR_BAD_INPUT, S3_IncompleteBody);
        return false;
    }
    return true;
}

bool s3_upload_check_digests(struct s3_upload *u)
{
    enum s3_error error = S3_OK;
    uint8_t md5[16];
    int rc = s3_claims_judge(&u->claims, u->request, u->chunked, md5,
                             u->check_text, &error, &u->err);

    if (rc != 0) {
        s3_upload_fail(u, rc, error);
        return false;
    }
    if (u->sse != NULL && !u->is_hidden) {
        sse_etag(u->sse, md5, u->etag);
    } else {
        text_hex(md5, sizeof md5, u->etag);
    }
    return true;
}

void s3_upload_reply_failure(struct s3_upload *u)
{
    struct request *r = u->request;

    if (u->error != S3_OK) {
        reply_error(r, u->error, "%s", u->err.text);
    } else {
        reply_err(r, u->status, &u->err);
    }
    request_done(r);
}

void s3_upload_name(struct s3_upload *u)
{
    s3_operation(u->request->op)->handler(u->request);
}

static void again_in_worker(struct work *w)
{
    struct s3_upload *u = LIST_OF(w, struct s3_upload, work);
    int rc = store_put_again(u->put, &u->content, &u->err);

    buf_clear(&u->request->command);
    if (rc != 0) {
        s3_upload_fail(u, rc, S3_OK);
        s3_upload_reply_failure(u);
    } else {
        s3_upload_name(u);
    }
}

bool s3_upload_again(struct request *r)
{
    struct s3_upload *u = r->upload;

    u->work.fn = again_in_worker;
    return r->proposal.status == ERR_BUSY && store_put_is_shared(u->put) &&
           workers_run(u->store->workers, &u->work);
}

/* Worker: every chunk is coded and on its way. */
static void end_in_worker(struct work *w)
{
    commit(LIST_OF(w, struct s3_upload, work));
}

static void start_end(struct s3_upload *u)
{
    if (!check_complete(u)) {
        s3_upload_reply_failure(u);
        return;
    }
    if (u->committed) {
        s3_upload_name(u);
        return;
    }
    if (!hand_over(u, u->store->workers, end_in_worker)) {
        s3_upload_reply_failure(u);
        request_release(u->request);
    }
}

/* The body is complete: was it a form, with a file that may be stored? */
static void end_form(struct s3_upload *u)
{
    if (!u->form_ended) {
        refuse_body(u, s3_form_has_file(u->form) ? S3_IncompleteBody
                                                 : S3_MalformedPOSTRequest);
    } else if (!s3_form_has_file(u->form)) {
        refuse_body(u, S3_IncorrectNumberOfFilesInPostRequest);
    } else if (u->received < u->limits.min_bytes) {
        refuse_body(u, S3_EntityTooSmall);
    }
}

/* Now the length is known. */
static void end_no_length(struct s3_upload *u)
{
    u->declared = u->received;
    if (u->inline_bytes == NULL && u->received <= META_INLINE_MAX &&
        (u->sse == NULL || u->received == 0)) {
        /* So little that no chunk of it has gone. */
        u->inline_bytes = mem_alloc(META_INLINE_MAX + 1);
        if (u->fill.len > 0) {
            memcpy(u->inline_bytes, u->fill.data, u->fill.len);
        }
        s3_upload_chunk_free(u, &u->fill);
    } else if (u->fill.len > 0) {
        u->fill.last = true;
        u->fill.whole = u->received == u->fill.len;
        s3_upload_submit(u);
    }
}

void s3_upload_end(struct request *r)
{
    struct s3_upload *u = r->upload;

    CHECK_OBJ(u, UPLOAD_MAGIC);
    u->ended = true;
    if (!sse_known(u) || !s3_upload_fill_end(u)) {
        return;
    }
    if (u->form != NULL && u->bad_body == 0) {
        end_form(u);
    }
    if (u->no_length && u->bad_body == 0) {
        end_no_length(u);
    }
    if (u->inline_bytes != NULL) {
        if (check_complete(u)) {
            s3_upload_small_whole(u);
        } else {
            s3_upload_reply_failure(u);
        }
        return;
    }
    if (u->busy || u->next.data != NULL) {
        return; /* on_job_done goes on */
    }
    start_end(u);
}

void s3_upload_close(struct s3_upload *u, bool stored)
{
    if (u->put != NULL && stored) {
        store_put_close(u->put, true);
        u->put = NULL;
    }
}

void s3_upload_free(struct s3_upload *u)
{
    if (u == NULL) {
        return;
    }
    CHECK_OBJ(u, UPLOAD_MAGIC);
    CHECK(!u->busy);
    if (u->put != NULL) {
        store_put_drop(u->put);
    }
    s3_upload_fill_free(u);
    s3_upload_chunk_free(u, &u->next);
    aws_chunked_free(u->chunked);
    s3_form_free(u->form);
    sse_free(u->sse);
    s3_claims_free(&u->claims);
    buf_free(&u->envelope);
    free(u->inline_bytes);
    atomic_fetch_sub(&u->request->gateway->small_bytes, u->small_bytes);
    u->magic = 0;
    free(u);
}

const struct meta_content *s3_upload_content(const struct s3_upload *u)
{
    return &u->content;
}

const struct sse *s3_upload_sse(const struct s3_upload *u)
{
    return u->sse;
}

void s3_upload_attrs(const struct s3_upload *u, struct buf *attrs)
{
    buf_append(attrs, u->envelope.data, u->envelope.len);
}

const struct s3_form *s3_upload_form(const struct s3_upload *u)
{
    return u->form;
}

const char *s3_upload_etag(const struct s3_upload *u)
{
    return u->etag;
}

const char *s3_upload_checksum(const struct s3_upload *u, const char **header)
{
    *header = s3_checksum_header(u->claims.kind);
    return u->check_text;
}
