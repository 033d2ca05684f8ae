#include "gateway/serve/trace_line.h"

#include <string.h>

#include "base/clock.h"
#include "base/json/json_mend.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/access/audit_request.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/http/watches.h"
#include "policy/store_policy.h"
#include "store/identity/access.h"
#include "store/logs/audit.h"

/* As in nginx, for a client that left before there was an answer. */
#define STATUS_CLIENT_GONE 499

/* Is the key one that the bucket's rules want to be sealed, and is not? */
static bool is_unsealed(const struct request *r)
{
    struct access_bucket *b = NULL;
    const struct access_bucket *known = r->target;
    bool unsealed;

    if (known == NULL) {
        int rc = access_bucket(r->store, r->bucket, &b, NULL);
        if (rc != 0) {
            return rc != ERR_NO_BUCKET;
        }
        known = b;
    }
    unsealed =
        store_policy_readable(known->demands, r->key, strlen(r->key)) != NULL;
    access_bucket_free(b);
    return unsealed;
}

/* A server that is not ready does not know the settings yet. */
static bool hides_key(const struct request *r)
{
    return !atomic_load(&r->store->ready) ||
           audit_hashes_keys(r->store->audit) || is_unsealed(r);
}

/* A presigned URL that was encoded once too often has its query in its key.
 * Returns the length of what precedes that. */
static size_t length_to_show(const char *key)
{
    size_t len = strcspn(key, "?&");

    if (strcasestr(key + len, "signature=") == NULL &&
        strcasestr(key + len, "x-amz-") == NULL) {
        len = strlen(key);
    }
    return len < META_KEY_MAX ? len : META_KEY_MAX;
}

static void put_key(struct json_writer *w, const struct request *r)
{
    const char *key = r->key != NULL ? r->key : "";
    size_t len = length_to_show(key);
    struct buf shown = {0};
    char hashed[72];

    if (r->key != NULL && hides_key(r)) {
        audit_hash_key(r->bucket, strlen(r->bucket), key, strlen(key), hashed);
        json_write_text(w, "key", hashed);
        return;
    }
    if (text_utf8(key, len)) {
        buf_append(&shown, key, len);
    } else {
        text_uri_encode(&shown, key, len, true);
    }
    buf_str(&shown, key[len] != '\0' ? "..." : "");
    json_write_text(w, "key", (const char *)shown.data);
    buf_free(&shown);
}

static const char *method_of(const struct request *r)
{
    static const char *const known[] = {"GET",    "PUT",     "HEAD", "POST",
                                        "DELETE", "OPTIONS", NULL};

    return names_have(known, r->method) ? r->method : "OTHER";
}

static const char *error_of(const struct request *r, bool whole)
{
    return r->status == 0      ? "ClientGone"
           : r->error != S3_OK ? s3_error_code(r->error)
           : whole             ? ""
                               : "BrokenOff";
}

static void put_line(struct buf *line, const struct request *r,
                     const struct watch_facts *f, bool whole)
{
    struct json_writer w = json_write_start(line);

    json_write_u64(&w, "time_ms", r->time_ms + f->duration_us / 1000);
    json_write_u64(&w, "server", audit_server(r->store));
    json_write_text(&w, "request", r->id);
    json_write_text(&w, "method", method_of(r));
    json_write_text(&w, "operation",
                    r->op != S3_OP_NONE ? s3_operation(r->op)->name : "");
    json_write_text(&w, "bucket", f->bucket);
    put_key(&w, r);
    json_write_text(&w, "user", f->user);
    json_write_text(&w, "address", r->peer);
    json_write_u64(&w, "status", (uint64_t)f->status);
    json_write_text(&w, "error", error_of(r, whole));
    json_write_u64(&w, "duration_us", f->duration_us);
    json_write_u64(&w, "received_bytes", r->bytes_in);
    json_write_u64(&w, "sent_bytes", r->bytes_out);
    json_write_finish(&w);
    json_mend(line);
}

void trace_line_request(const struct request *r, bool whole)
{
    struct watches *w = r->gateway->watches;
    uint64_t now_us = clock_mono_us();
    const struct watch_facts facts = {
        .bucket = r->bucket,
        .user = audit_is_stranger(r) ? "" : r->user->name,
        .status = r->status != 0 ? r->status : STATUS_CLIENT_GONE,
        .duration_us = now_us - r->start_us,
        .is_public_route = s3_op_has(r->op, ROUTE_PUBLIC)};
    struct buf line = {0};

    if (watches_want(w, &facts, now_us / 1000) && r->method != NULL &&
        (r->op != S3_OP_AdminTrace || r->status != 200)) {
        put_line(&line, r, &facts, whole);
        watches_add(w, &facts, &line);
        buf_free(&line);
    }
}
