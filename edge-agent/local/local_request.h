/* local_request.h: a request to the local S3 interface, shared by the files
 * local_*.c. */
#ifndef GODWIT_EDGE_LOCAL_REQUEST_H
#define GODWIT_EDGE_LOCAL_REQUEST_H

#include "base/buf.h"
#include "base/list.h"
#include "base/threads/loop.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/local/checksum.h"
#include "edge-agent/local/http.h"
#include "edge-agent/local/local_s3.h"

struct local_s3 {
    struct intake *intake;
    struct local_s3_options options;
    struct list_node uploads; /* multipart */
    size_t upload_count;
    struct loop_timer expiry; /* of uploads */
};

/* What an exchange needs until it is done. */
struct request {
    struct local_s3 *s3;
    struct http_exchange *x;
    struct buf name; /* "BUCKET/KEY", decoded */
    struct buf body; /* of a trigger */
    size_t bucket_len;
    const char *place; /* that the bucket in the path stands for, or NULL */
    struct checksum *checksum;  /* of the body */
    struct http_chunks *chunks; /* NULL unless the body is aws-chunked */
    bool chunks_ended;
    struct intake_put *put;
    struct parts_request *parts; /* NULL: it is not of a multipart upload */
    struct intake_read *read;
    struct intake_envelope *envelope; /* of a refused object */
    struct cache_read *cached;
    uint64_t skip, left; /* of the object that is being read */
    uint8_t md5[PRIM_MD5];
    bool waiting; /* the intake will call back */
    bool flushing;
    bool offers; /* an object: an error answer counts as a rejection */
};

/* An object as the headers of its request describe it. Borrows from them. */
struct local_object {
    struct intake_what what;
    const char *meta[2 * INTAKE_META_MAX];
    const char *headers[2 * INTAKE_HEADERS_MAX];
};

/* local_s3.c: answer with an S3 error; with the one that fits an ERR_* code. */
void local_error(struct request *r, int status, const char *code,
                 const char *message);
void local_fail(struct request *r, int code, const char *why);
/* Returns the decoded value of @name in the query, or "". Sets *@bad if it is
 * malformed. The caller frees it. */
char *local_parameter(const char *query, const char *name, bool *bad);
/* Takes the next decoded bytes of the body. */
void local_body(struct request *r, const uint8_t *p, size_t len);

/* local_admit.c: returns false after answering that the caller may not ask. */
[[nodiscard]] bool local_admit(struct request *r);

/* local_chunked.c: if the body comes in signed chunks, sets r->chunks, and
 * makes the head describe the decoded body. Returns ERR_BAD_INPUT without its
 * length. */
int local_chunked_begin(struct request *r, struct err *err);
void local_chunked_body(struct request *r, const uint8_t *p, size_t len);
/* Returns false after answering that the body is incomplete. */
bool local_chunked_end(struct request *r);

/* local_refused.c: answers a request for /-/refused, followed by @rest. */
void local_refused(struct request *r, const char *rest);

/* local_put.c */
/* ERR_UNSUPPORTED: a header asks for something that an agent cannot do. */
int local_describe(struct request *r, struct local_object *out,
                   struct err *err);
/* Both return false after answering with an error: if the body has no length or
 * too much; if a checksum is wrong. */
bool local_has_length(struct request *r);
bool local_checked(struct request *r, struct checksum *c);
/* Answers 200 with the ETag r->md5 and the checksums that were checked. */
void local_stored(struct request *r);
void local_put_begin(struct request *r);
void local_put_body(struct request *r, const uint8_t *p, size_t len);
void local_put_end(struct request *r);

/* local_parts.c */
void local_parts_init(struct local_s3 *s);
void local_parts_free(struct local_s3 *s);
/* Returns true, and sets r->parts, for a request of a multipart upload. */
bool local_parts_route(struct request *r);
void local_parts_begin(struct request *r);
void local_parts_body(struct request *r, const uint8_t *p, size_t len);
void local_parts_end(struct request *r);
void local_parts_done(struct request *r); /* for any request */

#endif
