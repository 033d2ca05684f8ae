#include "gateway/access/s3_context.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "gateway/access/s3_effect.h"
#include "gateway/http/request.h"
#include "store/documents/minio_replica.h"
#include "store/documents/replica_name.h"
#include "store/identity/access.h"
#include "store/identity/web_token.h"

/* More than the headers and tags of a request can give. Only the metadata of a
 * copy's source can exceed it. */
#define VALUES_MAX 256
_Static_assert(60 + 2 * IAM_LIST_MAX + WEB_KEYS_MAX + VALUES_MAX <=
                   ACCESS_KEYS_MAX,
               "every key of a request fits");
#define EFFECT_KEYS \
    (2 * action_key_bit(KEY_INVENTORY_FIELDS) - action_key_bit(KEY_PREFIX))

/* The keys of a question, and the strings that were made for them. */
struct context {
    struct access_keys keys;
    uint64_t asks; /* no other key needs a value */
    char age[24];
    const char *texts[VALUES_MAX];
    size_t text_count;
};

bool s3_is_put(enum s3_op op)
{
    return op == S3_OP_PutObject || op == S3_OP_PostObject ||
           op == S3_OP_CopyObject || op == S3_OP_CreateMultipartUpload;
}

bool s3_is_replica(const struct request *r)
{
    return !s3_op_has(r->op, ROUTE_DEVICE) && /* They ignore these headers. */
           (request_header(r, REPLICA_HEADER) != NULL ||
            request_header(r, MINIO_REPLICATION) != NULL);
}

const char *s3_source_ip(const struct request *r)
{
    if (r->is_client_unknown) {
        return IAM_UNKNOWN_ADDRESS;
    }
    return r->peer[0] != '\0' ? r->peer : nullptr;
}

static void add(struct context *c, enum action_key key, const char *name,
                const char *value)
{
    if ((c->asks & action_key_bit(key)) != 0) {
        access_keys_add(&c->keys, name, value);
    }
}

static void add_signature(struct context *c, const struct request *r)
{
    bool form = r->op == S3_OP_PostObject;
    bool signs_body = !form && !r->by_version_2 && !r->auth.payload_not_signed;

    add(c, KEY_SIGNATURE_VERSION, "s3:signatureversion",
        r->by_version_2 ? "AWS" : "AWS4-HMAC-SHA256");
    add(c, KEY_AUTH_TYPE, "s3:authtype",
        form                ? "POST"
        : r->auth.presigned ? "REST-QUERY-STRING"
                            : "REST-HEADER");
    add(c, KEY_CONTENT_SHA256, "s3:x-amz-content-sha256",
        signs_body && r->auth.payload_text[0] != '\0' ? r->auth.payload_text
                                                      : SIGV4_UNSIGNED);
    if ((c->asks & action_key_bit(KEY_SIGNATURE_AGE)) != 0 &&
        (r->auth.presigned || (form && !r->by_version_2))) {
        snprintf(
            c->age, sizeof c->age, "%llu",
            r->time_ms > r->auth.time_ms ? r->time_ms - r->auth.time_ms : 0ULL);
        add(c, KEY_SIGNATURE_AGE, "s3:signatureage", c->age);
    }
}

/* How the request came. */
static void add_request(struct context *c, const struct request *r)
{
    add(c, KEY_SOURCE_IP, "aws:sourceip", s3_source_ip(r));
    add(c, KEY_SECURE_TRANSPORT, "aws:securetransport",
        r->is_https ? "true" : "false");
    add(c, KEY_TLS_VERSION, "s3:tlsversion", r->tls_version);
    add(c, KEY_USER_AGENT, "aws:useragent", request_header(r, "user-agent"));
    add(c, KEY_REFERER, "aws:referer", request_header(r, "referer"));
    if (r->user != NULL && r->user->device == 0) {
        add_signature(c, r);
    } else {
        add(c, KEY_CONTENT_SHA256, "s3:x-amz-content-sha256",
            request_header(r, "x-amz-content-sha256"));
    }
}

/* Adds the values that are @implied, or the others. Returns false if they are
 * too many. */
static bool add_values(struct context *c, const struct buf *values,
                       bool implied)
{
    struct iam_key *last = NULL;
    struct s3_value v;

    for (size_t at = 0; s3_values_next(values, &at, &v);) {
        if (v.implied != implied || (c->asks & action_key_bit(v.key)) == 0) {
            continue;
        }
        if (c->text_count == VALUES_MAX) {
            return false;
        }
        if (last == NULL || strcmp(last->name, v.name) != 0) {
            last = &c->keys.keys[c->keys.count++];
            *last = (struct iam_key){v.name, &c->texts[c->text_count], 0};
        }
        c->texts[c->text_count++] = v.text;
        last->count++;
    }
    return true;
}

void s3_caller(const struct request *r, struct access_question *q)
{
    q->user = r->user;
    q->session = r->session;
    q->web = r->web;
    q->time_ms = r->time_ms;
}

/* The audit log has fewer names, which programs rely on. */
static enum audit_rule audit_rule_of(enum decision_rule rule)
{
    static const enum audit_rule rules[] = {
        [DECISION_BY_NOTHING] = AUDIT_BY_NOBODY,
        [DECISION_BY_ROOT] = AUDIT_BY_ROOT,
        [DECISION_BY_OWNER] = AUDIT_BY_OWNER,
        [DECISION_BY_IDENTITY_POLICY] = AUDIT_BY_USER_POLICY,
        [DECISION_BY_ACCOUNT_POLICY] = AUDIT_BY_USER_POLICY,
        [DECISION_BY_KEY_POLICY] = AUDIT_BY_SESSION_POLICY,
        [DECISION_BY_SESSION_POLICY] = AUDIT_BY_SESSION_POLICY,
        [DECISION_BY_BUCKET_POLICY] = AUDIT_BY_BUCKET_POLICY,
        [DECISION_BY_TRUST_POLICY] = AUDIT_BY_OTHER,
        [DECISION_BY_BUCKET_ACL] = AUDIT_BY_BUCKET_ACL,
        [DECISION_BY_OBJECT_ACL] = AUDIT_BY_OBJECT_ACL,
        [DECISION_BY_PUBLIC_BLOCK] = AUDIT_BY_BLOCK,
        [DECISION_BY_MAY_OPEN] = AUDIT_BY_STORE_POLICY,
        [DECISION_BY_OTHER_ACCOUNT] = AUDIT_BY_OTHER};

    return rules[rule];
}

static struct decision judge_in_context(const struct request *r,
                                        struct access_question *q,
                                        const struct buf *values, uint64_t asks)
{
    MEM_UNZEROED struct context c;
    struct access_keys *given = q->keys;
    struct decision d = {.allow = false};
    struct buf existing = {0}, headers = {0};
    size_t count;

    c.keys.count = c.text_count = 0;
    c.asks = asks;
    add_request(&c, r);
    if (r->existing != NULL && access_needs_tags(q)) {
        s3_values_tags(&existing, KEY_EXISTING_TAG, KEY_UNKNOWN, r->existing);
    }
    if ((asks & action_key_bit(KEY_OTHER_HEADER)) != 0) {
        s3_values_other_headers(&headers, r);
    }
    q->keys = &c.keys;
    if (add_values(&c, &existing, false) && add_values(&c, &headers, false) &&
        add_values(&c, values, false)) {
        for (size_t i = 0; given != NULL && i < given->count; i++) {
            CHECK(c.keys.count < ACCESS_KEYS_MAX);
            c.keys.keys[c.keys.count++] = given->keys[i];
        }
        d = access_judge(r->store, q);
    }
    count = c.keys.count;
    if (d.allow && !add_values(&c, values, true)) {
        d = (struct decision){.allow = false};
    } else if (d.allow && c.keys.count > count) {
        d = access_judge(r->store, q);
    }
    q->keys = given;
    buf_free(&existing);
    buf_wipe(&headers); /* one may be the key of SSE-C */
    return d;
}

struct decision s3_judge_effect(struct request *r, struct access_question *q,
                                const struct buf *values)
{
    struct decision d;
    uint64_t asks;

    s3_caller(r, q);
    asks = access_asks(q);
    if (values == &r->values) {
        values = (asks & EFFECT_KEYS) != 0 ? s3_effect_of(r) : NULL;
    }
    d = asks != 0 ? judge_in_context(r, q, values, asks)
                  : access_judge(r->store, q);
    r->rule = audit_rule_of(d.rule);
    r->lacked_address |= !d.allow && r->is_client_unknown &&
                         (asks & action_key_bit(KEY_SOURCE_IP)) != 0;
    return d;
}

struct decision s3_judge(struct request *r, struct access_question *q)
{
    return s3_judge_effect(r, q, NULL);
}
