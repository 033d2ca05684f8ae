/* s3_upload_internal.h: the inside of an upload, for s3_upload*.c alone.
 *
 * Threads: as s3_upload.h.
 */
#ifndef GODWIT_GATEWAY_S3_UPLOAD_INTERNAL_H
#define GODWIT_GATEWAY_S3_UPLOAD_INTERNAL_H

#include "base/err.h"
#include "base/list.h"
#include "base/threads/loop.h"
#include "base/threads/pool.h"
#include "base/threads/workers.h"
#include "gateway/s3/forms/s3_form_policy.h"
#include "gateway/s3/upload/s3_claims.h"
#include "meta/command/command.h"
#include "store/objects/store_put.h"

#define UPLOAD_MAGIC 0x4755504cu

/* What a suspended upload waits for; only that may wake it. */
enum wait { WAIT_NONE, WAIT_POOL, WAIT_WORKER, WAIT_SSE };

struct chunk {
    uint8_t *data; /* of the pool */
    uint32_t room; /* chunk bytes that it was got for */
    uint32_t len;
    bool last;  /* the payload ends with it, and nothing follows */
    bool whole; /* it is all of the payload */
};

/* The bytes of the next chunk, while the upload has no buffer. */
struct stash {
    uint8_t *data; /* NULL: there is no stash */
    uint32_t room, len;
};

struct s3_upload {
    uint32_t magic;
    struct request *request;
    struct store *store;
    uint64_t declared; /* payload bytes, without aws-chunked framing */
    uint64_t received;
    bool no_length; /* until the end comes @declared is an upper bound */
    struct aws_chunked *chunked;  /* NULL: the body is the payload */
    struct s3_form *form;         /* NULL: none */
    struct s3_form_limits limits; /* of what its file may have */
    bool form_ended;
    struct sse *sse;  /* NULL: not sealed */
    bool is_hidden;   /* @sse is our own, and the client knows nothing of it */
    bool ask_sse;     /* is it to be? A worker asks, before the first byte */
    bool ask_room;    /* ... and whether a limit leaves room for it */
    bool sse_refused; /* and it replied */

    struct s3_claims claims;
    uint8_t *inline_bytes;  /* of small objects, instead of chunks */
    uint64_t small_bytes;   /* its part of gateway.small_bytes */
    struct list_node small; /* of those, in http_loop.small */
    struct chunk fill, next, job;
    struct stash stash;
    struct list_node filling; /* in http_loop.filling */
    /* When the client's speed was last judged, and @received at that time. */
    uint64_t period_ms, period_received;
    bool slow;          /* it counts in gateway.slow_uploads */
    bool has_large_job; /* it counts in gateway.chunk_jobs */
    bool busy;          /* a worker has job */
    bool ended;         /* the body is complete */
    enum wait wait;
    struct pool_waiter waiter;
    uint8_t *granted;
    struct work work;
    struct loop_call call;
    struct loop_call grant_call;
    struct store_put *put;
    struct store_put_then then;
    bool committed;

    int bad_body; /* loop: the framing is wrong; the rest is drained */
    enum s3_error bad_error; /* S3_OK: by bad_body */
    struct err body_err;
    int status; /* the first failure; the worker's while busy */
    enum s3_error error;
    struct err err;
    struct buf envelope; /* an attr, of what came sealed */
    struct meta_content content;
    char etag[33];
    char check_text[S3_CHECKSUM_TEXT];
};

/* ---- s3_upload.c ---- */

/* The first failure counts. */
void s3_upload_fail(struct s3_upload *u, int status, enum s3_error error);
void s3_upload_reply_failure(struct s3_upload *u);
/* Loop: notes what the payload's first bytes say of its sealing. If the
 * bucket's rules refuse it, the upload fails before a byte of it is stored
 * (P7). */
bool s3_upload_check_sealing(struct s3_upload *u, const void *p, size_t len);
/* Compare what was received with what was said of it. */
bool s3_upload_check_digests(struct s3_upload *u);
/* All bytes are stored. The operation's handler now puts the object or part
 * that they belong to into the catalogue (s3_put.c). */
void s3_upload_name(struct s3_upload *u);
/* May the bytes share a chunk with others'? NULL: no. */
const char *s3_upload_shared_key(const struct s3_upload *u);
/* Of u->then. */
void s3_upload_on_committed(struct store_put_then *then, int rc);

/* Hands u->fill to a worker, or queues it as u->next, which must be free. */
void s3_upload_submit(struct s3_upload *u);
/* Lets the upload go on if it was waiting for what @came. */
void s3_upload_wake(struct s3_upload *u, enum wait came);

/* ---- s3_upload_fill.c ---- */

/* Gives the place for the next bytes of the payload. Returns false, and sets
 * u->wait, if the upload must wait for one. */
bool s3_upload_fill_room(struct s3_upload *u, uint8_t **out, size_t *room);
/* Takes @len bytes that were put there, and that u->received already counts. */
void s3_upload_fill_add(struct s3_upload *u, uint32_t len);
/* The body has ended. If the result is true, the bytes that no worker has are
 * in u->fill. Otherwise u->wait is set, and the call must be repeated. */
bool s3_upload_fill_end(struct s3_upload *u);
void s3_upload_fill_free(struct s3_upload *u);
/* Notes whether a worker now has a large chunk of the upload. */
void s3_upload_count_job(struct s3_upload *u, bool is_large);
/* Gives the chunk's buffer back, if it has one. Any thread. */
void s3_upload_chunk_free(struct s3_upload *u, struct chunk *c);

/* ---- s3_upload_small.c ---- */

/* A small object is whole. */
void s3_upload_small_whole(struct s3_upload *u);

#endif
