#include "client/s3_client.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "client/peer_release.h"
#include "client/s3_address.h"
#include "client/s3_code.h"
#include "client/s3_head.h"
#include "client/s3_internal.h"
#include "client/xml_walk.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "crypto/requests/sigv4.h"

#define ATTEMPTS 4
#define WAIT_FIRST_MS 100
#define WAIT_MAX_MS 5000
#define TURN_WAIT_MAX_MS 2000 /* a rate limit's allowance is for one second */
#define TURN_WAITS_MAX 120    /* without progress: about three minutes */
#define SIGN_BODY_MAX ((uint64_t)1 << 20) /* plain HTTP: SHA-256 up to here */
#define PIECE ((size_t)256 << 10)
#define MESSAGE_MAX ERR_TEXT_SIZE     /* of an error document */
#define JOIN_MAX ((uint64_t)32 << 10) /* sent from memory, with the head */

int s3_client_new(const struct s3_client_options *options,
                  struct s3_client **out, struct err *err)
{
    struct http_client_options h = {
        .endpoint = options->endpoint,
        .ca_file = options->ca_file,
        .insecure = options->insecure,
        .pinned_key = options->pinned_key,
        .remote = options->remote,
        .direct = options->direct,
        .connect_timeout_ms = options->connect_timeout_ms,
        .stall_timeout_ms = options->stall_timeout_ms,
    };
    struct s3_client *c = mem_alloc(sizeof *c);
    int rc = http_client_new(&h, &c->http, err);

    if (rc != 0) {
        free(c);
        return rc;
    }
    c->region =
        mem_strdup(options->region != NULL ? options->region : "us-east-1");
    c->to_remote = options->remote != NULL;
    c->access_key = mem_strdup(options->access_key);
    c->secret_key = mem_strdup(options->secret_key);
    c->session_token = options->session_token != NULL
                           ? mem_strdup(options->session_token)
                           : NULL;
    c->attempts_max =
        options->attempts_max != 0 ? options->attempts_max : ATTEMPTS;
    c->tls = http_client_endpoint(c->http)->tls;
    c->may_change = options->may_change;
    c->may_change_arg = options->may_change_arg;
    *out = c;
    return 0;
}

void s3_client_break(struct s3_client *c)
{
    http_client_break(c->http);
}

void s3_client_guard(struct s3_client *c, s3_guard_fn *fn, void *arg)
{
    c->guard = fn;
    c->guard_arg = arg;
}

void *s3_client_guard_arg(const struct s3_client *c)
{
    return c->guard_arg;
}

void s3_client_free(struct s3_client *c)
{
    if (c == NULL) {
        return;
    }
    free(c->guard_arg);
    http_client_free(c->http);
    mem_wipe(c->secret_key, strlen(c->secret_key));
    free(c->secret_key);
    free(c->session_token);
    free(c->access_key);
    free(c->region);
    free(c);
}

/* ---- errors ---- */

static int take_message(void *arg, const char *path, const char *text,
                        struct err *err)
{
    (void)err;
    if (text != NULL && strcmp(path, "Error/Message") == 0) {
        snprintf(arg, MESSAGE_MAX, "%s", text);
    }
    return 0;
}

/* Why a signature may be wrong: quotes around a secret that a person chose may
 * be a part of it, so they are signed with (client/credentials.h). */
static const char *hint(const char *code, const char *secret)
{
    size_t len = strlen(secret);

    return strcmp(code, "SignatureDoesNotMatch") == 0 && len > 2 &&
                   (*secret == '"' || *secret == '\'') &&
                   secret[len - 1] == *secret
               ? " (the secret key is in quotes, which were read as part of it)"
               : "";
}

static const char *header_of(const void *response, const char *name)
{
    return http_response_header(response, name);
}

static struct s3_outcome classify(const struct http_response *r,
                                  const struct s3_expected *expected)
{
    const struct s3_answer a = {r->status, r->body.data, r->body.len, header_of,
                                r};

    return s3_answer_classify(&a, expected);
}

static struct s3_peer peer_of(const struct http_response *r)
{
    struct s3_peer peer = {.offer = s3_trial_offer(r),
                           .is_device = s3_head_is_device(r)};

    text_parse_http_date(http_response_text(r, "date"), &peer.time_ms);
    snprintf(peer.release, sizeof peer.release, "%s",
             http_response_text(r, PEER_RELEASE_HEADER));
    s3_address_named_region(r, peer.region, sizeof peer.region);
    return peer;
}

static bool is_skewed(const struct http_response *r)
{
    uint64_t theirs = peer_of(r).time_ms, ours = clock_real_ms();

    return theirs != 0 &&
           (theirs > ours ? theirs - ours : ours - theirs) > SIGV4_SKEW_MAX_MS;
}

/* Stores have no common code for that, and the answer to a HEAD has no text. A
 * checksum that does not match is no refusal of the header. */
static bool may_refuse_checksums(const struct http_response *r,
                                 const struct s3_outcome *o)
{
    bool named = r->body.len == 0 ||
                 strcasestr((char *)r->body.data, "checksum") != NULL;

    return (r->status == 501 || (r->status == 400 && named)) &&
           s3_trial_offer(r) != REMOTE_GODWIT &&
           o->verdict == S3_VERDICT_SETTINGS && !text_ends(o->code, "Mismatch");
}

int s3_check_object(const struct http_response *r, struct err *err)
{
    const struct s3_answer a = {r->status, NULL, 0, header_of, r};
    const char *flaw =
        s3_answer_classify(&a, &(struct s3_expected){.object = true}).flaw;

    return flaw == NULL ? 0
                        : err_set(err, ERR_CORRUPT, "the server answered %d %s",
                                  r->status, flaw);
}

/* Returns 0 if @r shows that @k was done, and otherwise the error. */
static int read_answer(const struct s3_client *c, struct s3_call *k,
                       const struct http_response *r, struct err *err)
{
    struct s3_outcome o = classify(r, &k->expected);
    char message[MESSAGE_MAX] = "";
    const char *region;
    int rc;

    k->status = r->status;
    k->verdict = o.verdict;
    k->over_limit = r->status == 503 && s3_trial_offer(r) == REMOTE_GODWIT &&
                    http_response_header(r, "retry-after") != NULL;
    k->checksums = k->checksums && may_refuse_checksums(r, &o);
    if (k->peer != NULL) {
        *k->peer = peer_of(r);
    }
    if (o.verdict == S3_VERDICT_DONE) {
        return 0;
    }
    rc = s3_code_error(o.code, r->status);
    if (rc == ERR_BAD_INPUT && o.verdict == S3_VERDICT_RETRY) {
        rc = ERR_IO; /* callers take ERR_BAD_INPUT for a final refusal */
    }
    if (o.flaw != NULL) {
        return err_set(err, o.mismatch ? ERR_MISMATCH : rc,
                       "the server answered %d %s", r->status, o.flaw);
    }
    region = s3_address_other_region(r, o.code, c->region);
    if (region != NULL) {
        k->checksums = false;
        return err_set(err, rc,
                       "%s%s" S3_OTHER_REGION
                       "%s%s: use that region and its endpoint",
                       o.code, o.code[0] != '\0' ? ": " : "",
                       region[0] != '\0' ? ", " : "", region);
    }
    if (o.code[0] == '\0') {
        return err_set(err, rc, "the server answered %d (%s)", r->status,
                       r->status == 403 && is_skewed(r)
                           ? "its clock and this machine's differ too much"
                       : r->status / 100 == 3 && r->status != 304
                           ? "a redirect; check the endpoint and its scheme"
                       : r->status == 413
                           ? "too large; a proxy may limit the size of requests"
                           : err_text(rc));
    }
    xml_walk(r->body.data, r->body.len, take_message, message, NULL);
    if (strcmp(o.code, "InvalidAccessKeyId") == 0) {
        return err_set(err, rc, "%s: %s (at %s)", o.code, message,
                       http_client_endpoint(c->http)->authority);
    }
    return err_set(err, rc, "%s: %s%s", o.code, message,
                   hint(o.code, c->secret_key));
}

/* ---- a call ---- */

void s3_query(struct s3_call *k, const char *name, const char *value)
{
    if (k->query.len > 0) {
        buf_char(&k->query, '&');
    }
    text_uri_encode(&k->query, name, strlen(name), false);
    buf_char(&k->query, '=');
    if (value != NULL) {
        text_uri_encode(&k->query, value, strlen(value), false);
    }
}

void s3_query_given(struct s3_call *k, const char *name, const char *value)
{
    if (value != NULL) {
        s3_query(k, name, value);
    }
}

void s3_query_u64(struct s3_call *k, const char *name, uint64_t value)
{
    s3_query(k, name, DECIMAL(value));
}

void s3_call_header(struct s3_call *k, const char *name, const char *value)
{
    if (value != NULL) {
        CHECK(k->header_count < S3_CALL_HEADERS_MAX);
        k->headers[k->header_count++] = (struct http_header){name, value};
    }
}

/* A body on its way out: of memory or of a file. */
struct outgoing {
    const struct s3_body *body;
    uint64_t sent;
};

static int read_at(const struct s3_body *b, uint64_t at, void *p, size_t max,
                   size_t *len, struct err *err)
{
    ssize_t n;

    if (max > b->size - at) {
        max = (size_t)(b->size - at);
    }
    if (b->data != NULL || max == 0) {
        if (max > 0) {
            memcpy(p, (const uint8_t *)b->data + at, max);
        }
        *len = max;
        return 0;
    }
    if (b->read != NULL) {
        return b->read(b->read_arg, at, p, max, len, err);
    }
    n = pread(b->fd, p, max, (off_t)(b->offset + at));
    if (n < 0) {
        return err_errno(err, "read");
    }
    if (n == 0) {
        return err_set(err, ERR_IO,
                       "the file became shorter during the upload");
    }
    *len = (size_t)n;
    return 0;
}

static void count_sent(struct outgoing *o, uint64_t bytes)
{
    o->sent += bytes;
    if (o->body->progress != NULL) {
        o->body->progress(o->body->progress_arg, (int64_t)bytes);
    }
}

static int send_some(void *arg, void *p, size_t max, size_t *len,
                     struct err *err)
{
    struct outgoing *o = arg;
    int rc = read_at(o->body, o->sent, p, max, len, err);

    if (rc == 0) {
        count_sent(o, *len);
    }
    return rc;
}

static void take_back(struct outgoing *o)
{
    if (o->body != NULL && o->body->progress != NULL && o->sent > 0) {
        o->body->progress(o->body->progress_arg, -(int64_t)o->sent);
    }
    o->sent = 0;
}

/* Values of the headers that say what the body is. */
struct body_headers {
    bool plain; /* Content-MD5 takes the place of the checksum headers */
    char sha256[65];
    char crc[BASE64_MAX(8)];
    char md5[BASE64_MAX(16)];
};

/* Makes at most one pass over the body for the digests that a request needs. */
static int digest_body(const struct s3_client *c, const struct s3_call *k,
                       struct body_headers *h, struct err *err)
{
    const struct s3_body *b = k->body;
    bool sign = !c->tls && b->size <= SIGN_BODY_MAX;
    bool has_md5 = k->md5 || h->plain;
    bool reads = sign || has_md5 || b->crc64 == NULL;
    uint8_t out[DIGEST_MAX];
    struct digest sha = {0}, md5 = {0};
    uint64_t crc = reads ? 0 : *b->crc64;
    uint8_t *piece = mem_realloc(NULL, PIECE);
    size_t len = 0;
    int rc = 0;

    digest_init(&sha, DIGEST_SHA256);
    digest_init(&md5, DIGEST_MD5);
    for (uint64_t at = 0; reads && at < b->size; at += len) {
        rc = read_at(b, at, piece, PIECE, &len, err);
        if (rc != 0) {
            break;
        }
        crc = crc64nvme(crc, piece, len);
        if (sign) {
            digest_update(&sha, piece, len);
        }
        if (has_md5) {
            digest_update(&md5, piece, len);
        }
    }
    free(piece);
    digest_final(&sha, out);
    if (sign) {
        text_hex(out, 32, h->sha256);
    } else {
        strcpy(h->sha256, SIGV4_UNSIGNED);
    }
    digest_final(&md5, out);
    base64_write(out, 16, h->md5);
    for (unsigned i = 0; i < 8; i++) {
        out[i] = (uint8_t)(crc >> (56 - 8 * i));
    }
    base64_write(out, 8, h->crc);
    return rc;
}

static int md5_of(const struct s3_body *b, uint8_t out[DIGEST_MAX],
                  struct err *err)
{
    uint8_t *piece = mem_realloc(NULL, PIECE);
    struct digest md5 = {0};
    size_t len = 0;
    int rc = 0;

    digest_init(&md5, DIGEST_MD5);
    for (uint64_t at = 0; at < b->size && rc == 0; at += len) {
        rc = read_at(b, at, piece, PIECE, &len, err);
        if (rc == 0) {
            digest_update(&md5, piece, len);
        }
    }
    digest_final(&md5, out);
    free(piece);
    return rc;
}

/* Returns true if only the body's MD5 can tell whether @r confirms @k. That is
 * so if @r would be refused with one MD5 or another. */
static bool needs_md5(const struct s3_call *k, const struct http_response *r)
{
    static const uint8_t guesses[2][DIGEST_MAX] = {{0}, {1}};
    const char *etag = http_response_header(r, "etag");
    struct s3_expected e = k->expected;
    bool needs = false;

    if (!e.stored || etag == NULL) {
        return false;
    }
    etag += etag[0] == '"';
    if (k->body->etag != NULL && strlen(k->body->etag) == strcspn(etag, "\"") &&
        text_starts(etag, k->body->etag)) {
        return false;
    }
    for (size_t i = 0; i < 2; i++) {
        e.md5 = guesses[i];
        needs = needs || classify(r, &e).mismatch;
    }
    return needs;
}

/* An MD5 takes far longer than the checksum, which most stores repeat. So the
 * body is read again for it, and only when it is needed. */
static int judge_answer(const struct s3_client *c, struct s3_call *k,
                        const struct http_response *r, struct err *err)
{
    uint8_t md5[DIGEST_MAX];
    int rc = 0;

    if (needs_md5(k, r)) {
        rc = md5_of(k->body, md5, err);
        k->expected.md5 = md5;
    }
    rc = rc == 0 ? read_answer(c, k, r, err) : rc;
    k->expected.md5 = NULL;
    return rc;
}

/* Take a small body of a file into memory, whence it goes out with the head. */
static int hold_small(struct s3_call *k, struct s3_body *held, struct err *err)
{
    uint8_t *p;
    size_t len = 0;
    int rc = 0;

    if (k->body == NULL || k->body->data != NULL || k->body->size == 0 ||
        k->body->size > JOIN_MAX) {
        return 0;
    }
    p = mem_realloc(NULL, (size_t)k->body->size);
    for (uint64_t at = 0; at < k->body->size && rc == 0; at += len) {
        rc = read_at(k->body, at, p + at, JOIN_MAX, &len, err);
    }
    *held = *k->body;
    held->data = p;
    k->body = held;
    return rc;
}

/* Where a request goes. */
struct address {
    struct buf authority, path;
};

static void write_address(const struct s3_client *c, const struct s3_call *k,
                          struct address *out)
{
    if (k->is_virtual) {
        buf_printf(&out->authority, "%s.", k->bucket);
    }
    buf_str(&out->authority, http_client_endpoint(c->http)->authority);
    buf_str(&out->path, k->path != NULL ? k->path : "/");
    if (k->path != NULL || k->bucket == NULL) {
        return;
    }
    if (!k->is_virtual) {
        text_uri_encode(&out->path, k->bucket, strlen(k->bucket), false);
        buf_str(&out->path, k->key != NULL ? "/" : "");
    }
    if (k->key != NULL) {
        text_uri_encode(&out->path, k->key, strlen(k->key), true);
    }
}

/* Append the Authorization header's value for @headers. */
static void sign(const struct s3_client *c, const struct s3_call *k,
                 const struct address *to, const struct http_header *headers,
                 size_t count, uint64_t now_ms, struct buf *out)
{
    struct sigv4_header signed_headers[S3_CALL_HEADERS_MAX + 8];
    struct sigv4_request r = {
        .method = k->method,
        .path = (const char *)to->path.data,
        .query = k->query.len > 0 ? (const char *)k->query.data : "",
        .headers = signed_headers,
        .header_count = count + 1,
    };

    CHECK(count + 1 <= sizeof signed_headers / sizeof signed_headers[0]);
    signed_headers[0].name = "host";
    signed_headers[0].value = (const char *)to->authority.data;
    for (size_t i = 0; i < count; i++) {
        signed_headers[i + 1].name = headers[i].name;
        signed_headers[i + 1].value = headers[i].value;
    }
    sigv4_sign(&r, c->access_key, c->secret_key, c->region, now_ms, out);
}

static bool is_change(const struct s3_call *k)
{
    return strcmp(k->method, "GET") != 0 && strcmp(k->method, "HEAD") != 0;
}

/* Signs the request for the present time, sends it, and receives the answer. */
static int exchange(struct s3_client *c, struct s3_call *k,
                    const struct body_headers *h, struct outgoing *o,
                    struct http_response *r, struct err *err)
{
    struct http_header headers[S3_CALL_HEADERS_MAX + 8];
    size_t n = 0;
    struct address to = {{0}, {0}};
    struct buf authorization = {0};
    uint64_t now_ms = clock_real_ms();
    char date[TEXT_TIME_MAX];
    struct http_request q = {.method = k->method,
                             .sink = k->sink,
                             .sink_arg = k->sink_arg,
                             .edit_head = k->expected.object || k->sink != NULL
                                              ? s3_head_normalize
                                              : NULL,
                             .large = k->path != NULL && !c->to_remote,
                             .once = k->conditional};
    int rc;

    q.unrepeated = c->attempts_max == 1 && is_change(k);
    k->checksums = k->body != NULL && !k->no_crc && !h->plain;
    for (size_t i = 0; i < k->header_count; i++) {
        bool is = text_starts(k->headers[i].name, "x-amz-checksum-");
        if (!h->plain || !is) {
            k->checksums |= is;
            headers[n++] = k->headers[i];
        }
    }
    headers[n++] =
        (struct http_header){"x-amz-date", text_basic8601(now_ms, date)};
    headers[n++] = (struct http_header){"x-amz-content-sha256", h->sha256};
    if (c->session_token != NULL) {
        headers[n++] =
            (struct http_header){"x-amz-security-token", c->session_token};
    }
    if (k->body != NULL) {
        if (!k->no_crc && !h->plain) {
            headers[n++] =
                (struct http_header){"x-amz-checksum-crc64nvme", h->crc};
        }
        if (k->md5 || h->plain) {
            headers[n++] = (struct http_header){"content-md5", h->md5};
        }
    }
    write_address(c, k, &to);
    sign(c, k, &to, headers, n, now_ms, &authorization);
    headers[n++] =
        (struct http_header){"authorization", (char *)authorization.data};
    headers[n++] =
        (struct http_header){"user-agent", PEER_RELEASE_AGENT GODWIT_VERSION};
    if (k->accepts_gzip) { /* unsigned, because Google's front end edits it */
        headers[n++] = (struct http_header){"accept-encoding", "gzip"};
    }
    if (k->query.len > 0) {
        buf_printf(&to.path, "?%s", (char *)k->query.data);
    }
    q.target = (char *)to.path.data;
    q.authority = (char *)to.authority.data;
    q.headers = headers;
    q.header_count = n;
    if (k->body != NULL && k->body->data != NULL && k->body->size <= JOIN_MAX) {
        q.body = k->body->data;
        q.body_len = (size_t)k->body->size;
        count_sent(o, k->body->size);
    } else if (k->body != NULL && k->body->size > 0) {
        q.body_read = send_some;
        q.body_arg = o;
        q.body_size = k->body->size;
    }
    rc = http_client_request(c->http, &q, r, err);
    k->was_heard |= rc == 0;
    if (http_response_header(r, "x-guploader-uploadid") != NULL) {
        atomic_store(&c->soft_deletes, true);
    }
    buf_free(&to.path);
    buf_free(&to.authority);
    buf_free(&authorization);
    return rc;
}

/* Returns true if @r refuses @k for the bucket's name in its path. The answer
 * to a HEAD has no error code, so a small GET asks for the reason. */
static bool refuses_path(struct s3_client *c, const struct s3_call *k,
                         const struct body_headers *h,
                         const struct http_response *r)
{
    struct s3_call get = {.method = "GET", .bucket = k->bucket};
    struct http_response answer = {0};
    bool refuses;

    if (r->status / 100 == 2) {
        atomic_store(&c->takes_paths, true);
    }
    if ((r->status != 400 && r->status != 403) ||
        s3_trial_offer(r) != REMOTE_PLAIN) {
        return false;
    }
    if (strcmp(k->method, "HEAD") != 0 || atomic_load(&c->takes_paths)) {
        return s3_address_needs_virtual(classify(r, &get.expected).code);
    }
    s3_query(&get, "max-keys", "1");
    refuses = exchange(c, &get, h, &(struct outgoing){0}, &answer, NULL) == 0 &&
              s3_address_needs_virtual(classify(&answer, &get.expected).code);
    http_response_free(&answer);
    buf_free(&get.query);
    return refuses;
}

/* Makes one attempt, with the form of address that the store takes. */
static int attempt(struct s3_client *c, struct s3_call *k,
                   const struct body_headers *h, struct outgoing *o,
                   struct http_response *r, struct err *err)
{
    bool can_be_virtual = s3_address_can_be_virtual(
        k->bucket, http_client_endpoint(c->http)->host);
    int rc;

    if (is_change(k) && c->may_change != NULL &&
        !c->may_change(c->may_change_arg, err)) {
        return ERR_UNAVAILABLE;
    }
    k->is_virtual = can_be_virtual && atomic_load(&c->virtual_hosts);
    rc = exchange(c, k, h, o, r, err);
    if (rc != 0 || !can_be_virtual || k->is_virtual ||
        !refuses_path(c, k, h, r)) {
        return rc;
    }
    atomic_store(&c->virtual_hosts, true);
    k->is_virtual = true;
    http_response_free(r);
    take_back(o);
    return exchange(c, k, h, o, r, err);
}

/* The answer to a HEAD has no error code, and some stores send no request id.
 * It counts if a GET is refused in the same way, and with a code. */
static int guarded_attempt(struct s3_client *c, struct s3_call *k,
                           const struct body_headers *h, struct outgoing *o,
                           struct http_response *r, struct err *err)
{
    struct s3_exchange x = {k->bucket, k->key, k->sink != NULL,
                            k->expected.stored, .sent_us = clock_mono_us()};
    const struct s3_expected any = {0};
    bool head = strcmp(k->method, "HEAD") == 0;
    int rc = c->guard(c->guard_arg, &x, err), status;

    x.sent_us = clock_mono_us();
    rc = rc == 0 ? attempt(c, k, h, o, r, err) : rc;
    status = r->status;
    if (head && classify(r, &any).foreign) {
        struct s3_call get = *k;
        get.method = "GET";
        s3_call_header(&get, "range", "bytes=0-0");
        http_response_free(r);
        rc = attempt(c, &get, h, o, r, err);
    }
    x.response = r;
    x.anonymous = classify(r, &any).anonymous;
    x.bare = k->setting && x.anonymous && r->status == 404 && r->body.len == 0;
    if (rc == 0 && !x.bare &&
        (r->status != status || classify(r, &any).foreign)) {
        rc = err_set(err, ERR_IO, "the answer %d is not the store's", status);
    }
    r->body.len = head ? 0 : r->body.len;
    rc = rc == 0 ? c->guard(c->guard_arg, &x, err) : rc;
    if (rc != 0) {
        http_response_free(r);
    }
    return rc;
}

bool s3_again(struct s3_client *c, const struct s3_call *k, int rc,
              unsigned tried)
{
    bool again;

    if ((k->status == 429 ||
         (k->status == 409 && k->verdict == S3_VERDICT_RETRY &&
          strcmp(k->method, "POST") != 0)) &&
        tried + 1 < ATTEMPTS) {
        again = true; /* it was certainly not executed */
    } else if (tried + 1 >= c->attempts_max) {
        again = false;
    } else if (k->conditional) {
        again = rc == ERR_UNAVAILABLE;
    } else {
        again = rc == ERR_UNAVAILABLE || rc == ERR_CLOSED ||
                k->verdict == S3_VERDICT_RETRY;
    }
    if (again) {
        clock_sleep_ms(rng_pause_ms(tried, WAIT_FIRST_MS, WAIT_MAX_MS));
    }
    return again;
}

/* How long a request has waited for a rate limit. */
struct turn {
    unsigned waits;    /* since the client last got a request through */
    unsigned admitted; /* the client's count at that time */
};

/* Returns true, after a pause, if @k is over a limit and is to be sent again.
 */
static bool wait_for_turn(struct s3_client *c, const struct s3_call *k,
                          struct turn *t)
{
    unsigned admitted = atomic_load(&c->admitted);

    if (!k->over_limit || c->attempts_max == 1) {
        return false;
    }
    if (admitted != t->admitted) {
        /* The pauses stay long, because others compete for the allowance. */
        *t = (struct turn){t->waits < ATTEMPTS ? t->waits : ATTEMPTS, admitted};
    }
    if (t->waits == TURN_WAITS_MAX) {
        return false;
    }
    clock_sleep_ms(rng_pause_ms(t->waits++, WAIT_FIRST_MS, TURN_WAIT_MAX_MS));
    return true;
}

/* A deletion gets a 204, and a change by the admin API gets JSON. */
static bool expects_document(const struct s3_call *k)
{
    bool gets = strcmp(k->method, "GET") == 0;

    if (k->path != NULL) {
        return !gets;
    }
    return strcmp(k->method, "DELETE") == 0 || (gets && k->key == NULL);
}

int s3_call_unchecked(struct s3_client *c, struct s3_call *k,
                      struct http_response *r, struct err *err)
{
    struct body_headers h = {.plain = atomic_load(&c->no_checksums)};
    struct s3_body held = {0};
    int rc = hold_small(k, &held, err);
    struct outgoing o = {.body = k->body};
    struct turn turn = {0};

    k->expected.document = k->sink == NULL && expects_document(k);
    strcpy(h.sha256, SIGV4_EMPTY_SHA256);
    if (rc == 0 && k->body != NULL) {
        rc = digest_body(c, k, &h, err);
        k->expected.crc64nvme = h.crc;
    }
    for (unsigned tried = 0; rc == 0;) {
        k->status = 0;
        k->over_limit = false;
        k->verdict = S3_VERDICT_DONE;
        rc = (c->guard != NULL ? guarded_attempt : attempt)(c, k, &h, &o, r,
                                                            err);
        if (rc == 0 && (rc = judge_answer(c, k, r, err)) != 0) {
            http_response_free(r);
        }
        if (rc == 0) {
            atomic_fetch_add(&c->admitted, 1);
            break;
        }
        take_back(&o);
        if (wait_for_turn(c, k, &turn)) {
            rc = 0;
            continue;
        }
        if (k->status != 0 && k->checksums) {
            h.plain = true;
            rc = k->body != NULL ? digest_body(c, k, &h, err) : 0;
            tried++;
            continue;
        }
        if (k->once || !s3_again(c, k, rc, tried++)) {
            break;
        }
        rc = 0;
    }
    if (rc == 0 && h.plain && k->body != NULL) {
        atomic_store(&c->no_checksums, true);
    }
    k->expected.crc64nvme = NULL;
    free((void *)held.data);
    buf_free(&k->query);
    return rc;
}

int s3_call_plain(struct s3_client *c, struct s3_call *k, struct err *err)
{
    struct http_response r = {0};
    int rc = s3_call(c, k, &r, err);

    http_response_free(&r);
    return rc;
}

char *s3_url_text(const char *s)
{
    struct buf b = {0};
    size_t len;
    bool ok;

    buf_reserve(&b, 1);
    ok = text_query_decode(&b, s, strlen(s)) &&
         (b.len == 0 || memchr(b.data, '\0', b.len) == NULL);
    if (!ok) {
        buf_free(&b);
        return NULL;
    }
    buf_char(&b, '\0');
    return (char *)buf_take(&b, &len);
}
