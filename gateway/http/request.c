#include "gateway/http/request.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/json/json_mend.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/s3/blank_header.h"
#include "base/text.h"
#include "gateway/http/dialect.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/same_bucket.h"
#include "gateway/http/sts_reply.h"
#include "gateway/http/website_reply.h"
#include "meta/meta_current.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/version_order.h"
#include "meta/tables/usage/meta_limit.h"
#include "meta/tables/users/revocation.h"
#include "policy/metadata.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_xml.h"
#include "store/identity/access.h"
#include "store/identity/session.h"
#include "store/jobs/policy_walk.h"
#include "store/logs/audit.h"
#include "store/remotes/sites/site_group.h"
#include "store/store.h"

#define HEADERS_USUAL 255 /* bytes of an answer's headers, made room for */

#define BODY_OF(flags)                                    \
    ((flags)&ROUTE_FAST                    ? S3_BODY_FAST \
     : (flags) & (ROUTE_BODY | ROUTE_JSON) ? S3_BODY_XML  \
                                           : S3_BODY_NONE)
#define S3_ROW(op, kind, fn, route, action, resource) \
    {#op, S3_BODY_##kind, fn, action, resource, NULL, NULL, 0, NULL},
#define PLAIN_ROW(method, path, op, fn, flags) \
    {#op, BODY_OF(flags), fn, NULL, NULL, #method, path, flags, NULL},
#define ADMIN_ROW(method, path, op, fn, flags) \
    {#op, BODY_OF(flags), admin_dispatch, NULL, NULL, #method, path, flags, fn},

static const struct s3_operation operations[] = {
    {.name = "-", .body = S3_BODY_NONE},
    S3_OPS_TABLE(S3_ROW) PLAIN_ROUTES(PLAIN_ROW) ADMIN_ROUTES(ADMIN_ROW)};

const struct s3_operation *s3_operation(enum s3_op op)
{
    CHECK(op < S3_OPS_COUNT);
    return &operations[op];
}

const char *request_host(const struct request *r)
{
    const char *host = request_header(r, "host");

    return host != NULL ? host : "";
}

void request_put_origin(const struct request *r, struct buf *out)
{
    buf_printf(out, "%s://%s", r->is_https ? "https" : "http", request_host(r));
}

bool request_is_admin(const struct request *r)
{
    return !r->by_host && text_starts(r->path, "/-/");
}

bool s3_control_is(const struct request *r)
{
    return r->path != NULL && text_starts(r->path, S3_CONTROL_PATH) &&
           request_header(r, "x-amz-account-id") != NULL;
}

bool s3_is_region(const struct store *store, const char *name)
{
    return store->options->region == NULL || strcmp(name, store->region) == 0;
}

void request_add_header(struct request *r, const char *name, const char *value)
{
    CHECK(r->header_count < REQUEST_HEADERS_MAX);
    r->headers[r->header_count++] = (struct sigv4_header){name, value};
    r->header_bits |= request_header_bit(name);
}

const char *request_find_header(const struct request *r, const char *name)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (strcasecmp(r->headers[i].name, name) == 0 &&
            !blank_header(name, r->headers[i].value)) {
            return r->headers[i].value;
        }
    }
    return NULL;
}

static bool is_letter_or_dash(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-';
}

/* RFC 9110 section 5.6.2: a field name is a token. MHD lets blanks before the
 * colon pass as part of the name. */
static bool is_token(const char *s)
{
    for (const char *p = s; *p != '\0'; p++) {
        if (!is_letter_or_dash(*p) &&
            (*p <= ' ' || *p >= 127 || strchr("()<>@,;:\\\"/[]?={}", *p))) {
            return false;
        }
    }
    return *s != '\0';
}

const char *request_header_bad(const char *name, const char *value)
{
    if (!is_token(name)) {
        return "a header name contains an invalid character";
    }
    if (text_has_control(value, strlen(value))) {
        return "a header value contains a control character";
    }
    return NULL;
}

const char *request_param(const struct request *r, const char *name)
{
    for (size_t i = 0; i < r->param_count; i++) {
        if (strcmp(r->params[i].name, name) == 0) {
            return r->params[i].value;
        }
    }
    return NULL;
}

const char *request_param_text(const struct request *r, const char *name)
{
    const char *value = request_param(r, name);

    return value != NULL ? value : "";
}

bool request_param_has(const struct request *r, const char *name,
                       const char *value)
{
    for (size_t i = 0; i < r->param_count; i++) {
        if (strcmp(r->params[i].name, name) == 0 &&
            strcmp(r->params[i].value, value) == 0) {
            return true;
        }
    }
    return false;
}

bool request_param_u64(struct request *r, const char *name, uint64_t deflt,
                       uint64_t min, uint64_t max, uint64_t *out)
{
    const char *text = request_param(r, name);
    uint64_t v = deflt;

    if (text != NULL && text[0] != '\0') {
        if (!text_u64(text, &v) || v < min || v > max) {
            return reply_refuse(r, S3_InvalidArgument,
                                "%s must be an integer between %llu and %llu",
                                name, (unsigned long long)min,
                                (unsigned long long)max);
        }
    }
    *out = v;
    return true;
}

bool request_url_encoding(struct request *r, bool *encode)
{
    const char *text = request_param(r, "encoding-type");

    *encode = text != NULL && text_ieq(text, "url");
    if (text != NULL && text[0] != '\0' && !*encode) {
        return reply_refuse(r, S3_InvalidArgument,
                            "Invalid Encoding Method specified in Request");
    }
    return true;
}

bool request_upload_id(struct request *r, uint8_t out[META_UPLOAD_ID])
{
    const char *text = request_param(r, "uploadId");

    if (text == NULL || !text_unhex(text, strlen(text), out, META_UPLOAD_ID)) {
        return reply_refuse(r, S3_NoSuchUpload, NULL);
    }
    return true;
}

bool request_read_xml(struct request *r, const char *root, struct s3_node **out)
{
    struct err err = {{0}};

    if (r->document.len == 0) {
        return reply_refuse(r, S3_MissingRequestBodyError, NULL);
    }
    return s3_tree_read(r->document.data, r->document.len, root, out, &err) ==
               0 ||
           reply_malformed(r, &err);
}

bool request_bucket(struct request *r, struct meta_bucket *out)
{
    struct meta_bucket unused = {0};
    struct err err = {{0}};
    int rc = meta_bucket_get(r->store->meta, r->bucket,
                             out != NULL ? out : &unused, &err);

    meta_bucket_free(&unused);
    return request_ok(r, rc, &err);
}

void reply(struct request *r, int status)
{
    CHECK(r->status == 0);
    r->status = status;
}

static void begin_header(struct request *r, const char *name)
{
    if (r->reply_headers.data == NULL) {
        buf_reserve(&r->reply_headers, HEADERS_USUAL);
    }
    buf_append(&r->reply_headers, name, strlen(name) + 1);
}

void reply_header(struct request *r, const char *name, const char *fmt, ...)
{
    va_list ap;

    begin_header(r, name);
    va_start(ap, fmt);
    buf_vprintf(&r->reply_headers, fmt, ap);
    va_end(ap);
    buf_append(&r->reply_headers, "", 1);
}

void reply_header_text(struct request *r, const char *name, const char *value)
{
    begin_header(r, name);
    buf_append(&r->reply_headers, value, strlen(value) + 1);
}

void reply_length(struct request *r, uint64_t bytes)
{
    r->has_head_bytes = true;
    r->head_bytes = bytes;
}

void reply_forget(struct request *r)
{
    r->status = 0;
    r->error = S3_OK;
    r->err = (struct err){{0}};
    r->has_head_bytes = false;
    buf_clear(&r->reply_headers);
    buf_free(&r->reply_body);
    buf_clear(&r->error_more);
}

struct buf *reply_typed(struct request *r, int status, const char *content_type)
{
    reply(r, status);
    reply_header_text(r, "Content-Type", content_type);
    return &r->reply_body;
}

void reply_json(struct request *r)
{
    reply_typed(r, 200, "application/json");
}

void reply_json_finish(struct request *r, int status, struct json_writer *w)
{
    const char *agent = request_header(r, "user-agent");

    json_write_finish(w);
    /* Our own programs may have to send the same bytes back. */
    if (agent == NULL || !text_starts(agent, "godwit")) {
        json_mend(&r->reply_body);
    }
    buf_char(reply_typed(r, status, "application/json"), '\n');
}

static void begin_xml(struct request *r)
{
    reply_header(r, "Content-Type", "application/xml");
    buf_str(&r->reply_body, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
}

struct buf *reply_xml(struct request *r, int status, const char *root)
{
    buf_printf(reply_document(r, status),
               "<%s xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">", root);
    return &r->reply_body;
}

struct buf *reply_document(struct request *r, int status)
{
    reply(r, status);
    begin_xml(r);
    return &r->reply_body;
}

/* Was it signed for another region? SDKs that are told ours sign again. */
static bool wants_region(const struct request *r, enum s3_error e)
{
    return (e == S3_AuthorizationHeaderMalformed ||
            e == S3_AuthorizationQueryParametersError) &&
           r->store != NULL && r->auth.region[0] != '\0' &&
           !s3_is_region(r->store, r->auth.region);
}

static void reply_error_text(struct request *r, enum s3_error e,
                             const char *message)
{
    struct buf *b = &r->reply_body;
    int status = s3_error_status(e);
    bool wrapped = s3_control_is(r); /* as clients of that API read it */

    r->error = e;
    if (r->err.text[0] == '\0') {
        err_set(&r->err, 0, "%s", message);
    }
    if (sts_answers(r->op)) {
        sts_reply_error(r, e, message);
        return;
    }
    if (r->op == S3_OP_Website) {
        website_reply_error(r, e, message);
        return;
    }
    reply(r, status);
    if (wants_region(r, e)) { /* for HEAD, which has no document */
        reply_header(r, "x-amz-bucket-region", "%s", r->store->region);
    }
    if (status == 304) {
        return;
    }
    buf_clear(b);
    begin_xml(r);
    if (wrapped) {
        xml_open(b, "ErrorResponse");
    }
    xml_open(b, "Error");
    xml_text(b, "Code", s3_error_code(e));
    xml_text(b, "Message", message);
    buf_append(b, r->error_more.data, r->error_more.len);
    if (r->bucket[0] != '\0') {
        xml_text(b, "BucketName", r->bucket);
    }
    if (r->key != NULL) {
        xml_text(b, "Key", r->key);
    }
    if (wants_region(r, e)) {
        xml_text(b, "Region", r->store->region);
    }
    xml_text(b, "Resource", r->path != NULL ? r->path : "");
    xml_text(b, "RequestId", r->id);
    xml_close(b, "Error");
    if (wrapped) {
        xml_text(b, "RequestId", r->id);
        xml_close(b, "ErrorResponse");
    }
}

/* S3's own sentence comes first, because programs look for it. */
static void reply_standard_error(struct request *r, enum s3_error e)
{
    struct buf text = {0};

    buf_str(&text, s3_error_message(e));
    if (e == S3_KeyTooLongError) {
        buf_printf(&text, " The limit is %d bytes.", META_KEY_MAX);
    } else if (e == S3_MetadataTooLarge) {
        buf_printf(&text,
                   " The limits are %d bytes of user metadata, and %d bytes "
                   "with all other stored headers, the ACL and checksums.",
                   METADATA_BYTES_MAX, META_ATTRS_MAX);
    } else if (e == S3_RequestHeaderSectionTooLarge) {
        buf_printf(&text, " The limits are %d headers and %d bytes.",
                   REQUEST_HEADERS_MAX, REQUEST_HEADER_BYTES_MAX);
    } else if (e == S3_MalformedXML && r->err.text[0] != '\0') {
        buf_printf(&text, " Reason: %s.", r->err.text);
    }
    reply_error_text(r, e, (const char *)text.data);
    buf_free(&text);
}

void reply_error(struct request *r, enum s3_error e, const char *fmt, ...)
{
    char message[ERR_TEXT_SIZE];
    va_list ap;

    if (fmt == NULL) {
        reply_standard_error(r, e);
        return;
    }
    va_start(ap, fmt);
    vsnprintf(message, sizeof message, fmt, ap);
    va_end(ap);
    reply_error_text(r, e, message);
}

void reply_error_more(struct request *r, const char *name, const char *fmt, ...)
{
    struct buf text = {0};
    va_list ap;

    va_start(ap, fmt);
    buf_vprintf(&text, fmt, ap);
    va_end(ap);
    xml_text(&r->error_more, name, (const char *)text.data);
    buf_free(&text);
}

/* ERR_POLICY was the answer: a sentence that says why; free(). */
static char *policy_wants(const struct request *r)
{
    switch (r->proposal.body) {
        case COMMAND_REFUSED_ELSEWHERE:
        case COMMAND_REFUSED_AIMLESS:
        case COMMAND_REFUSED_READABLE:
            return mem_strdup(command_refusal_text(r->proposal.body));
        default:
            return policy_wants_sealing(r->store, r->bucket, r->key);
    }
}

void reply_err(struct request *r, int code, const struct err *err)
{
    enum s3_error e = s3_error_of(code);
    const char *message = s3_error_message(e);
    char *wants = NULL;

    if (err != NULL) {
        r->err = *err;
        /* What the client did wrong it is told; what is wrong inside is for
         * the log. */
        if (code == ERR_BAD_INPUT || code == ERR_MISMATCH ||
            err_is_no_room(code) || code == ERR_UNSUPPORTED ||
            code == ERR_UNAVAILABLE || code == ERR_QUOTA || code == ERR_LIMIT) {
            message = err->text;
        }
    }
    if (code == ERR_NO_LOCK) {
        message = "Bucket is missing Object Lock Configuration";
    } else if (code == ERR_RETAINED) {
        r->rule = AUDIT_BY_LOCK;
        message = "Access Denied because object protected by object lock.";
        if (r->op == S3_OP_DeleteObject) {
            e = dialect_error(r, e, S3_InvalidRequest);
        }
    } else if (code == ERR_POLICY) {
        wants = policy_wants(r);
        message = wants;
    }
    reply_error_text(r, e, message);
    free(wants);
}

static void run_work(struct work *w)
{
    struct request *r = LIST_OF(w, struct request, work);

    CHECK_OBJ(r, REQUEST_MAGIC);
    (void)meta_take_access_change(); /* It was not this request's. */
    r->work_fn(r);
}

void request_in_worker(struct request *r, void (*fn)(struct request *r))
{
    request_in_workers(r, r->store->workers, fn);
}

void request_in_workers(struct request *r, struct workers *workers,
                        void (*fn)(struct request *r))
{
    r->work_fn = fn;
    r->work.fn = run_work;
    if (!workers_run(workers, &r->work)) {
        reply_error(r, S3_SlowDown,
                    "too many requests are waiting for a worker thread");
        request_done(r);
    }
}

static void on_proposed(struct loop_call *call)
{
    struct request *r = LIST_OF(call, struct request, call);

    CHECK_OBJ(r, REQUEST_MAGIC);
    r->work_fn(r);
}

static void post_proposed(struct request *r)
{
    r->call.fn = on_proposed;
    loop_post(r->http->loop, &r->call);
}

static void retry_in_worker(struct work *w)
{
    struct request *r = LIST_OF(w, struct request, work);

    CHECK_OBJ(r, REQUEST_MAGIC);
    meta_limit_retry(r->store->meta, r->bucket, r->key, &r->command,
                     &r->proposal);
    post_proposed(r);
}

/* On the catalogue's thread, of which there is one: it makes no answers. */
static void proposal_done(struct meta_proposal *p)
{
    struct request *r = LIST_OF(p, struct request, proposal);

    CHECK_OBJ(r, REQUEST_MAGIC);
    if (p->status == ERR_QUOTA) { /* other partitions may have room */
        r->work.fn = retry_in_worker;
        if (workers_run(r->store->workers, &r->work)) {
            return;
        }
        p->status = err_set(&p->err, ERR_BUSY, "too many requests are waiting");
    }
    post_proposed(r);
}

void request_who(const struct request *r, struct command_actor *out)
{
    *out = (struct command_actor){
        .server = audit_server(r->store),
        .request = r->id,
        .user = r->user != NULL ? r->user->name : NULL,
        .access_key = r->auth.access_key,
        .address = r->peer,
    };
    if (r->session != NULL) {
        out->session = r->session->assumed_by;
    }
}

void request_say_who(struct request *r)
{
    struct command_actor who;

    request_who(r, &who);
    command_add_actor(&r->command, 0, &who);
}

/* A refusal is told in @p too, like one by the catalogue. */
static int check_target(const struct request *r, struct meta_proposal *p,
                        struct err *err)
{
    struct err why = {{0}};
    int rc = same_target_wait(r, &why);

    if (rc == 0) {
        return 0;
    }
    if (p != NULL) {
        p->status = rc;
        p->err = why;
    }
    return err_set(err, rc, "%s", why.text);
}

int request_propose_wait(struct request *r, struct meta_proposal *p,
                         struct err *err)
{
    int rc = check_target(r, p, err);

    if (rc != 0) {
        return rc;
    }
    revocation_add_option(&r->command, r->time_ms);
    request_say_who(r);
    return meta_propose_wait(r->store->meta, &r->command, p, err);
}

int request_configure(struct request *r, const char *bucket,
                      enum meta_config_kind kind, struct command_bytes value,
                      struct err *err)
{
    int rc;

    buf_clear(&r->command);
    COMMAND(&r->command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = kind, .value = value);
    rc = request_propose_wait(r, NULL, err);
    if (rc == 0) {
        site_record_setting(r->store, bucket, kind);
    }
    return rc;
}

int request_abort_upload(struct request *r, const char *key,
                         const uint8_t id[META_UPLOAD_ID], struct err *err)
{
    buf_clear(&r->command);
    COMMAND(&r->command, UPLOAD_ABORT, .bucket = bytes_of(r->bucket),
            .key = bytes_of(key), .upload = id, .time_ms = r->time_ms);
    return meta_propose_wait(r->store->meta, &r->command, NULL, err);
}

/* Adds the options that each change of an object has. Events name its actor,
 * and so does the audit log if a retention is bypassed. */
static void finish_command(struct request *r)
{
    version_order_add_option(&r->command);
    if ((r->target != NULL && r->target->tells) ||
        request_header(r, "x-amz-bypass-governance-retention") != NULL) {
        request_say_who(r);
    }
}

int request_change_wait(struct request *r, struct meta_proposal *p,
                        struct err *err)
{
    int rc = check_target(r, p, err);

    if (rc != 0) {
        return rc;
    }
    finish_command(r);
    return meta_propose_within(r->store->meta, r->bucket, r->key, &r->command,
                               p, err);
}

static void propose_if_same_bucket(struct request *r)
{
    struct meta_proposal *p = &r->proposal;

    p->status = same_bucket(r, r->bucket, r->target->site, &p->err);
    if (p->status != 0) {
        post_proposed(r);
        return;
    }
    meta_propose(r->store->meta, p);
}

static void on_caught_up(struct loop_call *call)
{
    struct request *r = LIST_OF(call, struct request, call);

    CHECK_OBJ(r, REQUEST_MAGIC);
    propose_if_same_bucket(r);
}

/* Runs on a thread of the catalogue. */
static void on_barrier(void *arg, const char *failure)
{
    struct request *r = arg;

    if (failure != NULL) {
        r->proposal.status =
            err_set(&r->proposal.err, ERR_UNAVAILABLE, "%s", failure);
        post_proposed(r);
        return;
    }
    r->call.fn = on_caught_up;
    loop_post(r->http->loop, &r->call);
}

void request_propose(struct request *r, void (*then)(struct request *r))
{
    finish_command(r);
    r->work_fn = then;
    r->proposal.command = r->command.data;
    r->proposal.command_len = r->command.len;
    r->proposal.done = proposal_done;
    if (!same_target_matters(r)) {
        meta_propose(r->store->meta, &r->proposal);
    } else if (same_bucket_needs_barrier(r)) {
        meta_barrier_then(meta_partition(r->store->meta, 0), on_barrier, r);
    } else {
        propose_if_same_bucket(r);
    }
}
