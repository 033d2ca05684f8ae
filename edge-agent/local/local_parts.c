/* local_parts.c: the requests of a multipart upload at the local S3 interface:
 * create, upload a part, complete and abort. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "edge-agent/intake/stage.h"
#include "edge-agent/local/local_list.h"
#include "edge-agent/local/local_request.h"
#include "edge-agent/local/multipart.h"

#define UPLOADS_MAX 64
#define IDLE_MS (60 * 60 * 1000)   /* then an upload's room is freed */
#define XML_MAX (2U * 1024 * 1024) /* 10,000 parts with their checksums */
#define RUNS_AT_ONCE 16 /* of 64 KiB, between other work of the loop */
#define ID_BYTES 16
#define XML_START "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"

struct upload {
    struct list_node node;
    char id[2 * ID_BYTES + 1];
    struct multipart *parts;
    uint64_t used_ms;
    bool completing;   /* a request has it for itself */
    bool claims_whole; /* its start has announced a checksum of the whole */
};

enum verb { CREATE, PART, COMPLETE, ABORT };

struct parts_request {
    struct request *r;
    enum verb verb;
    char *id;

    uint64_t number, size; /* of a part */
    struct stage *stage;
    struct prim_hash md5;

    struct buf xml; /* of a completion */
    struct upload *completing;
    struct checksum *whole;
    struct loop_timer turn;
    char etag[MULTIPART_ETAG_MAX];
};

/* ---- uploads ---- */

static void remove_upload(struct local_s3 *s, struct upload *u)
{
    list_remove(&u->node);
    s->upload_count--;
    multipart_free(u->parts);
    free(u);
}

static void on_expiry(struct loop_timer *t)
{
    struct local_s3 *s = LIST_OF(t, struct local_s3, expiry);

    LIST_EACH_SAFE (node, &s->uploads) {
        struct upload *u = LIST_OF(node, struct upload, node);
        if (!u->completing && clock_mono_ms() - u->used_ms >= IDLE_MS) {
            remove_upload(s, u);
        }
    }
    if (s->upload_count > 0) {
        loop_timer_set(s->options.loop, t, IDLE_MS / 10);
    }
}

void local_parts_init(struct local_s3 *s)
{
    list_init(&s->uploads);
    loop_timer_init(&s->expiry, on_expiry);
}

void local_parts_free(struct local_s3 *s)
{
    loop_timer_clear(&s->expiry);
    LIST_EACH_SAFE (node, &s->uploads) {
        remove_upload(s, LIST_OF(node, struct upload, node));
    }
}

static int find(struct request *r, struct upload **out, struct err *err)
{
    LIST_EACH (node, &r->s3->uploads) {
        struct upload *u = LIST_OF(node, struct upload, node);
        if (strcmp(u->id, r->parts->id) == 0 &&
            multipart_is_of(u->parts, r->name.data, r->name.len)) {
            u->used_ms = clock_mono_ms();
            *out = u;
            return u->completing
                       ? err_set(err, ERR_BUSY, "the upload is being completed")
                       : 0;
        }
    }
    err_set(err, ERR_NO_UPLOAD,
            "no such upload: it was completed or aborted, was idle for an "
            "hour, or began before the agent's last start");
    return ERR_NO_UPLOAD;
}

/* Answers with the element @root, which holds bucket, key and one more. */
static void answer(struct request *r, const char *root, const char *name,
                   const char *quote, const char *value)
{
    const char *key = (const char *)r->name.data + r->bucket_len + 1;
    struct buf b = {0};

    buf_printf(&b, XML_START "<%s><Bucket>%.*s</Bucket><Key>", root,
               (int)r->bucket_len, (char *)r->name.data);
    local_xml_text(&b, key, r->name.len - r->bucket_len - 1);
    buf_printf(&b, "</Key><%s>%s%s%s</%s></%s>\n", name, quote, value, quote,
               name, root);
    http_answer(r->x, 200, "Content-Type: application/xml\r\n", b.data, b.len);
    buf_free(&b);
}

/* A composite checksum follows from those of the parts, which were checked. */
static bool claims_whole(const struct http_head *h)
{
    const char *type = http_field(h, "x-amz-checksum-type");

    return type != NULL ? strcmp(type, "FULL_OBJECT") == 0
                        : http_field(h, "x-amz-checksum-crc64nvme") != NULL;
}

static int create(struct request *r, struct err *err)
{
    struct local_s3 *s = r->s3;
    struct local_object object;
    struct multipart *parts;
    uint8_t id[ID_BYTES];
    struct upload *u;
    int code =
        s->upload_count < UPLOADS_MAX
            ? local_describe(r, &object, err)
            : err_set(err, ERR_BUSY,
                      "the limit of %d open multipart uploads is reached",
                      UPLOADS_MAX);

    if (code == 0) {
        code = multipart_new(s->intake, &object.what, &parts, err);
    }
    if (code != 0) {
        return code;
    }
    u = mem_alloc(sizeof *u);
    rng_bytes(id, sizeof id);
    text_hex(id, sizeof id, u->id);
    u->parts = parts;
    u->claims_whole = claims_whole(&r->x->head);
    u->used_ms = clock_mono_ms();
    list_push(&s->uploads, &u->node);
    if (s->upload_count++ == 0) {
        loop_timer_set(s->options.loop, &s->expiry, IDLE_MS);
    }
    answer(r, "InitiateMultipartUploadResult", "UploadId", "", u->id);
    return 0;
}

/* ---- parts ---- */

static int begin_part(struct request *r, struct err *err)
{
    struct parts_request *p = r->parts;
    struct local_object ignored;
    struct upload *u;
    bool bad = false;
    char *number = local_parameter(r->x->head.query, "partNumber", &bad);
    int code = local_describe(r, &ignored, err); /* refuses copies */

    if (code == 0 && (!text_u64(number, &p->number) || p->number < 1 ||
                      p->number > MULTIPART_PARTS_MAX)) {
        code = err_set(err, ERR_BAD_INPUT, "partNumber must be 1 to %d",
                       MULTIPART_PARTS_MAX);
    }
    free(number);
    if (code == 0) {
        code = find(r, &u, err);
    }
    if (code == 0) {
        prim_hash_init(&p->md5, PRIM_HASH_MD5);
        code = multipart_stage(u->parts, r->x->head.content_length, &p->stage,
                               err);
    }
    return code;
}

static int end_part(struct request *r, struct upload *u, struct err *err)
{
    struct parts_request *p = r->parts;
    uint8_t digest[PRIM_HASH_MAX];
    int code = stage_end(p->stage, err);

    if (code == 0) {
        prim_hash_final(&p->md5, digest);
        memcpy(r->md5, digest, sizeof r->md5);
        multipart_add(u->parts, (unsigned)p->number, p->stage, p->size, r->md5);
        p->stage = NULL;
        local_stored(r);
    }
    return code;
}

/* ---- completing ---- */

static void on_durable(void *arg, int code, const char *why)
{
    struct request *r = arg;

    r->waiting = false;
    if (code != 0) {
        local_fail(r, code, why);
    } else {
        answer(r, "CompleteMultipartUploadResult", "ETag", "&quot;",
               r->parts->etag);
    }
}

/* An answer may free the request, so it is the last thing done. */
static void on_turn(struct loop_timer *t)
{
    struct parts_request *p = LIST_OF(t, struct parts_request, turn);
    struct request *r = p->r;
    struct buf run = {0};
    struct err err;
    bool more = true;
    int code = r->put == NULL
                   ? multipart_open(p->completing->parts, &r->put, &err)
                   : 0;

    for (int i = 0; i < RUNS_AT_ONCE && code == 0 && r->put != NULL && more;
         i++) {
        buf_clear(&run);
        code = multipart_next(p->completing->parts, &run, &more, &err);
        if (code == 0) {
            checksum_update(p->whole, run.data, run.len);
            code = intake_put_update(r->put, run.data, run.len, &err);
        }
    }
    buf_wipe(&run);
    if (code == 0 && more) {
        loop_timer_set(r->s3->options.loop, t, 1);
        return;
    }
    if (code == 0 && !local_checked(r, p->whole)) {
        return;
    }
    if (code == 0) {
        code = intake_put_finish(r->put, on_durable, r, &err);
    }
    if (code != 0) {
        code = multipart_explain(p->completing->parts, code, &err);
        local_fail(r, code, err.text);
        return;
    }
    r->put = NULL;
    r->waiting = true;
}

static int complete(struct request *r, struct upload *u, struct err *err)
{
    struct parts_request *p = r->parts;
    struct local_object ignored;
    int code = local_describe(r, &ignored, err); /* refuses conditions */

    if (code == 0 && (u->claims_whole || claims_whole(&r->x->head))) {
        code = checksum_new(&r->x->head, CHECKSUM_OF_OBJECT, &p->whole, err);
    }
    if (code == 0) {
        buf_char(&p->xml, '\0');
        code = multipart_complete(u->parts, (char *)p->xml.data, p->etag, err);
    }
    buf_free(&p->xml);
    if (code == 0) {
        u->completing = true;
        p->completing = u;
        loop_timer_set(r->s3->options.loop, &p->turn, 0);
    }
    return code;
}

/* ---- requests ---- */

static bool has_parameter(const char *query, const char *name)
{
    size_t len = strlen(name);

    for (const char *p = query; *p != '\0';
         p += strcspn(p, "&"), p += *p == '&') {
        if (strncmp(p, name, len) == 0 && strcspn(p, "=&") == len) {
            return true;
        }
    }
    return false;
}

bool local_parts_route(struct request *r)
{
    const struct http_head *h = &r->x->head;
    bool post = strcmp(h->method, "POST") == 0,
         put = strcmp(h->method, "PUT") == 0;
    bool creates = post && has_parameter(h->query, "uploads");
    bool bad = false; /* such an id is not found */

    if (!creates && !(has_parameter(h->query, "uploadId") &&
                      (post || put || strcmp(h->method, "DELETE") == 0))) {
        return false;
    }
    r->parts = mem_alloc(sizeof *r->parts);
    r->parts->r = r;
    r->parts->verb = creates ? CREATE : post ? COMPLETE : put ? PART : ABORT;
    r->parts->id = local_parameter(h->query, "uploadId", &bad);
    r->offers = r->parts->verb != ABORT;
    loop_timer_init(&r->parts->turn, on_turn);
    return true;
}

void local_parts_begin(struct request *r)
{
    bool part = r->parts->verb == PART;
    struct err err;
    int code;

    if (part && !local_has_length(r)) {
        return;
    }
    code = checksum_new(&r->x->head,
                        CHECKSUM_OF_BODY | (part ? CHECKSUM_OF_OBJECT : 0),
                        &r->checksum, &err);
    if (code == 0 && part) {
        code = begin_part(r, &err);
    }
    if (code != 0) {
        local_fail(r, code, err.text);
    }
}

void local_parts_body(struct request *r, const uint8_t *bytes, size_t len)
{
    struct parts_request *p = r->parts;
    struct err err;
    int code = 0;

    p->size += len;
    if (p->verb == PART) {
        prim_hash_update(&p->md5, bytes, len);
        code = stage_write(p->stage, bytes, len, &err);
    } else if (p->size > XML_MAX) {
        code = err_set(&err, ERR_LIMIT,
                       "the list of parts may have at most %u bytes", XML_MAX);
    } else {
        buf_append(&p->xml, bytes, len);
    }
    if (code != 0) {
        local_fail(r, code, err.text);
    }
}

void local_parts_end(struct request *r)
{
    enum verb verb = r->parts->verb;
    struct upload *u = NULL;
    struct err err;
    int code = verb == CREATE ? create(r, &err) : find(r, &u, &err);

    if (code == 0 && verb == PART) {
        code = end_part(r, u, &err);
    } else if (code == 0 && verb == COMPLETE) {
        code = complete(r, u, &err);
    } else if (code == 0 && verb == ABORT) {
        remove_upload(r->s3, u);
        http_answer(r->x, 204, "", NULL, 0);
    }
    if (code != 0) {
        local_fail(r, code, err.text);
    }
}

void local_parts_done(struct request *r)
{
    struct parts_request *p = r->parts;

    if (p == NULL) {
        return;
    }
    if (p->completing != NULL && multipart_is_spent(p->completing->parts)) {
        remove_upload(r->s3, p->completing);
    } else if (p->completing != NULL) {
        multipart_pause(p->completing->parts);
        p->completing->completing = false;
    }
    loop_timer_clear(&p->turn);
    stage_free(p->stage);
    prim_hash_free(&p->md5);
    checksum_free(p->whole);
    buf_free(&p->xml);
    free(p->id);
    free(p);
}
