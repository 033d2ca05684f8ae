#include "gateway/access/s3_task.h"

#include "gateway/access/s3_context.h"
#include "gateway/http/request.h"
#include "store/identity/access.h"
#include "store/identity/person_keys.h"
#include "store/identity/session.h"
#include "store/store.h"
#include "store/tasks/author.h"

static void put_caller(const struct request *r, unsigned flags, struct buf *out)
{
    bool signs = r->user != NULL && r->user->device == 0;
    const char *const keys[] = {"aws:sourceip",
                                s3_source_ip(r),
                                "aws:securetransport",
                                r->is_https ? "true" : "false",
                                "s3:tlsversion",
                                r->tls_version,
                                "s3:signatureversion",
                                !signs            ? NULL
                                : r->by_version_2 ? "AWS"
                                                  : "AWS4-HMAC-SHA256",
                                "s3:authtype",
                                !signs              ? NULL
                                : r->auth.presigned ? "REST-QUERY-STRING"
                                                    : "REST-HEADER",
                                NULL};

    author_put(out, r->user, r->session, r->auth.access_key, keys, flags);
}

void s3_task_put_caller(const struct request *r, struct buf *out)
{
    put_caller(r, 0, out);
}

int s3_task_caller(const struct request *r, struct author *out, struct err *err)
{
    struct buf b = {0};
    int rc;

    put_caller(r, 0, &b);
    rc = author_load(r->store, (struct command_bytes){b.data, b.len}, out, err);
    buf_free(&b);
    return rc;
}

static void append_caller(const struct request *r, unsigned flags,
                          struct buf *value)
{
    buf_char(value, '\0');
    put_caller(r, flags, value);
}

bool s3_task_allowed(struct request *r, enum task_kind kind,
                     const struct buf *value)
{
    struct task t = {.kind = kind, .bucket = r->bucket, .is_new = true};
    struct buf whole = {0};
    struct err err = {{0}};
    int rc = meta_barrier(r->store->meta, &err);

    buf_append(&whole, value->data, value->len);
    append_caller(r, 0, &whole);
    t.value = whole.data;
    t.len = whole.len;
    if (rc == 0) {
        rc = task_check(r->store, &t, &err);
    }
    if (rc == ERR_DENIED) {
        reply_error(r, S3_AccessDenied, "%s", err.text);
    } else if (rc == ERR_NO_BUCKET && kind == TASK_INVENTORY) {
        reply_error(r, S3_InvalidArgument, "Destination: %s", err.text);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    }
    buf_free(&whole);
    return rc == 0;
}

bool s3_task_sign(struct request *r, struct buf *value, bool loops)
{
    unsigned flags = loops ? AUTHOR_LOOPS : 0;

    if (r->session != nullptr && r->session->claims.kind == SESSION_PERSON) {
        struct err err = {};
        int rc =
            person_keys_keep_for_tasks(r->store, &r->session->claims, &err);
        if (!request_ok(r, rc, &err)) {
            return false;
        }
        flags |= AUTHOR_KEPT;
    }
    append_caller(r, flags, value);
    return value->len <= META_CONFIG_MAX ||
           reply_refuse(r, S3_MalformedXML,
                        "the document is too long: at most %d bytes",
                        META_CONFIG_MAX);
}
