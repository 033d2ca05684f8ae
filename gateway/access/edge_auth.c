#include "gateway/access/edge_auth.h"

#include <gnutls/gnutls.h>
#include <microhttpd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/ca_cert.h"
#include "cluster/cluster.h"
#include "crypto/tls/pki.h"
#include "fleet/agent_needs.h"
#include "fleet/batch.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/http_loop.h"
#include "gateway/http/request.h"
#include "gateway/tls_auto.h"
#include "meta/tables/devices/meta_device.h"
#include "store/identity/access.h"
#include "store/witness/witness.h"

#define SEQUENCE "x-godwit-sequence"
#define FLOOR "x-godwit-floor"
#define MARK "x-godwit-mark"

struct edge_peer {
    int rc; /* 0, or why it is no device's */
    struct err err;
    struct pki_cert cert;
};

void edge_peer_free(struct edge_peer *p)
{
    free(p);
}

bool edge_peer_is_device(const struct edge_peer *p)
{
    return p != NULL && p->rc == 0;
}

/* ---- what a connection showed ---- */

static gnutls_session_t session_of(const struct request *r)
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(
        r->connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);

    return info != NULL ? (gnutls_session_t)info->tls_session : NULL;
}

/* NULL: nothing. */
static struct edge_peer *look(const struct request *r)
{
    gnutls_session_t session = session_of(r);
    const gnutls_datum_t *chain;
    struct edge_peer *p;
    unsigned count = 0;

    /* Only a full handshake proves a certificate: serve/http_handshake.c. */
    if (session == NULL || gnutls_session_is_resumed(session) ||
        gnutls_certificate_type_get2(session, GNUTLS_CTYPE_CLIENT) !=
            GNUTLS_CRT_X509) {
        return NULL;
    }
    chain = gnutls_certificate_get_peers(session, &count);
    if (chain == NULL || count == 0) {
        return NULL;
    }
    p = mem_alloc(sizeof *p);
    p->rc =
        pki_device_verify(&tls_auto_ca(r->gateway->tls)->pem, chain[0].data,
                          chain[0].size, r->time_ms / 1000, &p->cert, &p->err);
    return p;
}

static struct edge_peer *peer_of(struct request *r)
{
    struct http_connection *conn = r->conn;

    if (conn == NULL || r->gateway->tls == NULL) {
        return NULL;
    }
    if (!conn->looked) {
        conn->looked = true;
        conn->peer = look(r);
    }
    return conn->peer;
}

/* ---- who asks ---- */

void edge_error(struct request *r, int status, const char *fmt, ...)
{
    struct json_writer w;
    struct err err;
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(err.text, sizeof err.text, fmt, ap);
    va_end(ap);
    r->err = err;
    w = json_write_start(&r->reply_body);
    json_write_text(&w, "error", err.text);
    reply_json_finish(r, status, &w);
}

/* In the form that the path has. Not AccessDenied: that is about an object,
 * and a device sets aside what it is denied. */
static bool refuse(struct request *r, const char *why)
{
    if (text_starts(r->path, EDGE_PATH)) {
        edge_error(r, 403, "%s", why);
    } else {
        reply_error(r, S3_InvalidAccessKeyId, "%s", why);
    }
    return false;
}

static bool judge_peer(struct request *r, const struct edge_peer *p)
{
    struct err err = {{0}};
    int rc;

    if (p->rc != 0) {
        return refuse(r, p->err.text);
    }
    if (r->time_ms / 1000 >= p->cert.not_after_s) {
        return refuse(r, "the certificate has expired");
    }
    rc = witness_admit_others(r->store->witness, &err);
    if (rc == 0) {
        rc = access_device(r->store, p->cert.device, &r->user, &err);
    }
    if (rc == ERR_NOT_FOUND) {
        return refuse(r, "the device is not enrolled, or was revoked");
    }
    if (rc != 0 && text_starts(r->path, EDGE_PATH)) {
        edge_error(r, 503, "%s", err.text);
        return false;
    }
    if (!request_ok(r, rc, &err)) {
        return false;
    }
    if (mem_diff(r->user->key, p->cert.key, sizeof p->cert.key) != 0) {
        return refuse(r, "the device is now enrolled with a different key");
    }
    return true;
}

static bool is_delivering(const struct request *r)
{
    return r->op == S3_OP_EdgeBatch ||
           !(text_starts(r->path, EDGE_PATH) || text_ieq(r->method, "GET") ||
             text_ieq(r->method, "HEAD"));
}

/* Returns ERR_UNSUPPORTED if the agent's deliveries would break the device's
 * policy, or the error that keeps this from being decided. */
static int check_agent(struct request *r, struct err *err)
{
    const char *user_agent = request_header(r, "user-agent");
    const struct agent_release named = agent_release_named(user_agent);
    struct meta_device d = {.policy = nullptr};
    struct agent_need need;
    int rc;

    if (named.name[0] == '\0' ||
        !release_is_newer(r->user->least_agent, named.name)) {
        return 0;
    }
    rc = meta_device_local(r->store->meta, r->user->device, &d, err);
    if (rc != 0) {
        return rc;
    }
    need = agent_need_of_settings(agent_release_asking(user_agent, d.report),
                                  d.settings);
    meta_device_free(&d);
    if (need.fit != AGENT_LEAKS) {
        return 0;
    }
    return err_set(err, ERR_UNSUPPORTED,
                   "the agent is too old for its policy: " AGENT_NEED_FORMAT,
                   AGENT_NEED_ARGS(need));
}

/* After a 503, every agent holds on to its objects, and still reports and takes
 * updates. The oldest would drop an object that they are denied. */
static bool admit_delivery(struct request *r)
{
    struct err err = {};

    if (r->user->least_agent == nullptr || !is_delivering(r) ||
        check_agent(r, &err) == 0) {
        return true;
    }
    if (r->op == S3_OP_EdgeBatch) {
        edge_error(r, 503, "%s", err.text);
        return false;
    }
    return reply_refuse(r, S3_ServiceUnavailable, "%s", err.text);
}

bool edge_authenticate(struct request *r)
{
    const struct edge_peer *p = peer_of(r);

    return p == NULL || (judge_peer(r, p) && admit_delivery(r));
}

bool edge_judge(struct request *r)
{
    bool enrols = r->op == S3_OP_EdgeEnroll;
    size_t max = r->op == S3_OP_EdgeBatch ? BATCH_BYTES_MAX : EDGE_DOCUMENT_MAX;

    r->auth.payload = SIGV4_PAYLOAD_UNSIGNED;
    if (r->gateway->tls == NULL) {
        edge_error(
            r, 403,
            "to serve devices, the server must be started with --tls auto");
        return false;
    }
    if (!atomic_load(&r->store->ready) || cluster_removed(r->store->cluster)) {
        edge_error(r, 503,
                   "the server is starting, or was removed from the cluster");
        return false;
    }
    if (r->chunked || r->content_length > max) {
        edge_error(r, 413,
                   "the body needs a Content-Length of at most %zu bytes", max);
        return false;
    }
    if (enrols) {
        struct err err = {};
        const bool is_admitted =
            witness_admit_others(r->store->witness, &err) == 0;
        if (!is_admitted) {
            edge_error(r, 503, "%s", err.text);
        }
        return is_admitted;
    }
    if (!edge_authenticate(r)) {
        return false;
    }
    return r->user != NULL ||
           refuse(r, "this request needs a device's certificate");
}

/* ---- deliveries ---- */

static bool number(struct request *r, const char *name, uint64_t min,
                   uint64_t *out)
{
    const char *text = request_header(r, name);

    if (text != NULL &&
        (!text_u64(text, out) || *out < min || *out > INT64_MAX)) {
        return reply_refuse(r, S3_InvalidArgument,
                            "%s must be a number of at least %llu", name,
                            (unsigned long long)min);
    }
    return true;
}

static bool is_delivery(const struct request *r)
{
    return r->user != NULL && r->user->device != 0 &&
           request_header(r, SEQUENCE) != NULL;
}

bool edge_delivery(struct request *r, struct command_more *more)
{
    uint64_t sequence = 0, floor = 0, mark = 0;

    if (request_header(r, SEQUENCE) == NULL &&
        request_header(r, FLOOR) == NULL) {
        return true;
    }
    if (!is_delivery(r)) {
        return reply_refuse(r, S3_InvalidArgument,
                            request_header(r, SEQUENCE) != NULL
                                ? SEQUENCE " is for devices"
                                : FLOOR " requires " SEQUENCE
                                        ", and only devices may send it");
    }
    if (!number(r, SEQUENCE, 1, &sequence) || !number(r, FLOOR, 0, &floor) ||
        !number(r, MARK, 1, &mark)) {
        return false;
    }
    if (floor > sequence) {
        return reply_refuse(r, S3_InvalidArgument, FLOOR " is above " SEQUENCE);
    }
    more->device = r->user->device;
    more->sequence = sequence;
    more->floor = meta_device_floor(r->store->meta, more->device, floor);
    more->mark = mark;
    return true;
}

bool edge_is_repeat(const struct request *r, int code)
{
    return code == ERR_EXISTS && is_delivery(r);
}

void edge_reply_floor(struct request *r)
{
    struct meta *m = r->store->meta;
    struct meta_device d = {.policy = NULL};

    if (meta_device_local(m, r->user->device, &d, NULL) == 0) {
        reply_header(
            r, FLOOR, "%llu",
            (unsigned long long)meta_device_floor(m, d.number, d.floor));
        meta_device_free(&d);
    }
}

void edge_reply_repeated(struct request *r)
{
    reply_header(r, "x-godwit-repeated", "true");
    edge_reply_floor(r);
}

bool edge_reply_refused(struct request *r, int code)
{
    if (code == ERR_MISMATCH && is_delivery(r) &&
        request_header(r, MARK) != NULL) {
        reply_error(r, S3_PreconditionFailed,
                    "the device has already delivered a different object with "
                    "the same " SEQUENCE);
        reply_header(r, EDGE_CONFLICT, "%s", request_header(r, SEQUENCE));
        return true;
    }
    if (code == ERR_PRECONDITION &&
        access_only_adds(r->user, r->bucket, r->key)) {
        reply_error(r, S3_PreconditionFailed,
                    "a device replaces no object of its former owner");
        reply_header_text(r, BATCH_NAME_TAKEN_HEADER, "true");
        return true;
    }
    if (!is_delivery(r) || (code != ERR_DENIED && code != ERR_LIMIT)) {
        return false;
    }
    if (code == ERR_LIMIT) {
        /* Not for ever: the floor rises. */
        reply_error(r, S3_SlowDown,
                    SEQUENCE
                    " is too far ahead of x-godwit-floor (by %llu or more); "
                    "deliver older objects first",
                    (unsigned long long)META_DELIVERED_MAX);
    } else {
        reply_error(r, S3_InvalidAccessKeyId,
                    "the device is not enrolled, or was revoked");
    }
    return true;
}
