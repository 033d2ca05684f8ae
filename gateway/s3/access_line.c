#include "gateway/s3/access_line.h"

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/requests/canonical.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/s3/upload/s3_upload.h"
#include "store/documents/owner_id.h"
#include "store/identity/access.h"
#include "store/identity/session.h"
#include "store/logs/server_log.h"

static const char *resource_of(const struct request *r)
{
    const char *name = s3_operation(r->op)->resource;

    if (name != NULL) {
        return name;
    }
    return r->key != NULL ? "OBJECT" : "BUCKET";
}

static const char *verb_of(const struct request *r)
{
    return r->op == S3_OP_CopyObject || r->op == S3_OP_UploadPartCopy
               ? "COPY"
               : r->method;
}

/* [23/Nov/2026:01:02:03 +0000] */
static void put_time(struct buf *b, uint64_t ms)
{
    time_t s = (time_t)(ms / 1000);
    char text[40];
    struct tm tm;

    gmtime_r(&s, &tm);
    strftime(text, sizeof text, "[%d/%b/%Y:%H:%M:%S +0000]", &tm);
    buf_printf(b, " %s", text);
}

static void put_word(struct buf *b, const char *text)
{
    buf_printf(b, " %s", text != NULL && text[0] != '\0' ? text : "-");
}

static void put_count(struct buf *b, uint64_t n, bool known)
{
    if (known) {
        buf_printf(b, " %llu", (unsigned long long)n);
    } else {
        buf_str(b, " -");
    }
}

/* In quotes; one inside would end it. */
static void put_quoted(struct buf *b, const char *text)
{
    if (text == NULL || text[0] == '\0') {
        buf_str(b, " \"-\"");
        return;
    }
    buf_str(b, " \"");
    for (; *text != '\0'; text++) {
        if (*text == '"') {
            buf_str(b, "%22");
        } else {
            buf_char(b, *text);
        }
    }
    buf_char(b, '"');
}

/* A parameter that who reads the log could use. */
static bool is_secret(const struct canonical_param *q)
{
    static const char *const names[] = {
        "X-Amz-Signature",
        "Signature",
        "X-Amz-Security-Token",
        "x-amz-server-side-encryption-customer-key",
        "x-amz-copy-source-server-side-encryption-customer-key",
        NULL};
    struct buf name = {0};
    bool secret = !text_query_decode(&name, q->name, q->name_len);

    buf_str(&name, "");
    secret = secret || names_have_any_case(names, (const char *)name.data);
    buf_free(&name);
    return secret;
}

/* @uri without their values; free(). */
static char *without_secrets(const char *uri)
{
    const char *from = uri, *query = uri + strcspn(uri, "?");
    struct canonical_param q;
    struct buf out = {0};
    size_t len;

    query += *query == '?';
    while (canonical_next_param(&query, &q)) {
        if (q.value_len > 0 && is_secret(&q)) {
            buf_append(&out, from, (size_t)(q.value - from));
            buf_str(&out, "REDACTED");
            from = q.value + q.value_len;
        }
    }
    buf_str(&out, from);
    return (char *)buf_take(&out, &len);
}

/* Returns NULL for a text that could break the line into words or lines. */
static const char *plain_word(const char *text)
{
    return text != NULL && strpbrk(text, " \"") == NULL &&
                   !text_has_control(text, strlen(text))
               ? text
               : NULL;
}

static bool size_of(const struct request *r, uint64_t *size)
{
    switch (r->op) {
        case S3_OP_PutObject:
        case S3_OP_PostObject:
        case S3_OP_UploadPart:
            *size = r->upload != NULL ? s3_upload_content(r->upload)->size_bytes
                                      : 0;
            return r->upload != NULL && r->status == 200;
        case S3_OP_Website:
        case S3_OP_GetObject:
            *size = r->bytes_out;
            return r->status == 200;
        case S3_OP_HeadObject:
            *size = r->head_bytes;
            return r->status == 200;
        default:
            return false;
    }
}

static gnutls_session_t session_of(const struct request *r)
{
    const union MHD_ConnectionInfo *info =
        gateway_is_https(r->gateway) && r->connection != NULL
            ? MHD_get_connection_info(r->connection,
                                      MHD_CONNECTION_INFO_GNUTLS_SESSION)
            : NULL;

    return info != NULL ? info->tls_session : NULL;
}

/* " SigV4 cipher AuthHeader host TLSv1.3 - aclRequired" */
static void put_security(struct buf *b, const struct request *r)
{
    gnutls_session_t session = session_of(r);
    bool is_signed = r->auth.access_key[0] != '\0';
    char version[16] = "";

    if (session != NULL) {
        const char *name =
            gnutls_protocol_get_name(gnutls_protocol_get_version(session));
        snprintf(version, sizeof version, "TLSv%s",
                 name != NULL && text_starts(name, "TLS") ? name + 3 : "?");
    }
    put_word(b, !is_signed ? NULL : r->by_version_2 ? "SigV2" : "SigV4");
    put_word(b, session != NULL ? gnutls_ciphersuite_get(session) : NULL);
    put_word(b, !is_signed          ? NULL
                : r->auth.presigned ? "QueryString"
                                    : "AuthHeader");
    put_word(b, plain_word(request_header(r, "host")));
    put_word(b, version);
    put_word(b, NULL); /* access points are none */
    put_word(b, r->rule == AUDIT_BY_BUCKET_ACL || r->rule == AUDIT_BY_OBJECT_ACL
                    ? "Yes"
                    : NULL);
}

/* As on AWS, a member of an account goes by its ARN. Whoever assumes a role
 * chooses the session's name, so the field also says who that was. */
static void put_requester(struct buf *b, const struct request *r)
{
    const char *person = r->session != NULL ? r->session->assumed_by : "";
    struct session_names names = {.arn = ""};

    if (r->user == NULL || r->rule == AUDIT_BY_SIGNATURE) {
        put_word(b, NULL);
    } else if (person[0] != '\0') {
        session_names(r->user, &r->session->claims, &names);
        buf_printf(b, " %s;%.*s", names.arn, (int)strcspn(person, " "), person);
    } else if (r->user->member) {
        buf_char(b, ' ');
        session_log_word(b, r->user->arn);
    } else {
        put_word(b, r->user->canonical_id);
    }
}

/* Up to the operation. */
static void put_who(struct buf *b, const struct request *r, const char *owner,
                    const char *bucket)
{
    char id[65];

    owner_id(owner, id);
    buf_printf(b, "%s %s", id, bucket);
    put_time(b, r->time_ms);
    put_word(b, r->peer);
    put_requester(b, r);
    put_word(b, r->id);
}

static void put_key(struct buf *b, const char *key)
{
    buf_char(b, ' ');
    if (key != NULL && key[0] != '\0') {
        text_uri_encode(b, key, strlen(key), true);
    } else {
        buf_char(b, '-');
    }
}

static void put_line(struct buf *b, const struct request *r)
{
    uint64_t now = clock_mono_us(), size = 0;
    bool sized = size_of(r, &size);
    const char *referer = request_header(r, "referer");
    char *uri = without_secrets(r->uri);
    char *from = without_secrets(referer != NULL ? referer : "");
    char *line = mem_printf("%s %s HTTP/1.1", r->method, uri);

    put_who(b, r, r->target->owner, r->bucket);
    buf_printf(b, " %s.%s.%s", r->op == S3_OP_Website ? "WEBSITE" : "REST",
               verb_of(r), resource_of(r));
    put_key(b, r->key);
    put_quoted(b, line);
    put_count(b, (uint64_t)r->status, true);
    put_word(b, r->error != S3_OK ? s3_error_code(r->error) : NULL);
    put_count(b, r->bytes_out, r->bytes_out > 0);
    put_count(b, size, sized);
    put_count(b, (now - r->start_us) / 1000, true);
    put_count(b, (r->answer_us - r->start_us) / 1000, r->answer_us != 0);
    put_quoted(b, from);
    put_quoted(b, request_header(r, "user-agent"));
    put_word(b, plain_word(request_param(r, "versionId")));
    put_word(b, NULL); /* host id */
    put_security(b, r);
    buf_char(b, '\n');
    free(line);
    free(from);
    free(uri);
}

static void put_object(struct buf *b, const struct request *r,
                       const char *owner, const struct access_line_object *o)
{
    bool failed = o->error != S3_OK;

    put_who(b, r, owner, o->bucket);
    put_word(b, o->operation);
    put_key(b, o->key);
    put_word(b, NULL); /* request-URI */
    put_count(b, (uint64_t)(failed ? s3_error_status(o->error) : o->status),
              true);
    put_word(b, failed ? s3_error_code(o->error) : NULL);
    buf_str(b, " - - - - - -"); /* bytes to user agent */
    put_key(b, o->version);
    put_word(b, NULL); /* host id */
    put_security(b, r);
    buf_char(b, '\n');
}

/* ---- requests ---- */

static bool is_logged(const struct request *r, const struct access_bucket *b)
{
    return r->store->server_logs != NULL && b != NULL && b->logging != NULL;
}

/* Frees @line. */
static void add(const struct request *r, const char *bucket,
                const struct access_bucket *b, struct buf *line)
{
    server_logs_add(r->store->server_logs, bucket, b->owner, b->logging,
                    line->data, line->len);
    buf_free(line);
}

void access_line_request(const struct request *r)
{
    struct buf line = {0};

    if (is_logged(r, r->target)) {
        put_line(&line, r);
        add(r, r->bucket, r->target, &line);
    }
}

void access_line_object(const struct request *r,
                        const struct access_line_object *o)
{
    struct access_bucket *b = NULL;
    struct buf line = {0};

    if (access_bucket(r->store, o->bucket, &b, NULL) == 0 && is_logged(r, b)) {
        put_object(&line, r, b->owner, o);
        add(r, o->bucket, b, &line);
    }
    access_bucket_free(b);
}
