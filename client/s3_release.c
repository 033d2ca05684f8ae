/* Keeps Godwit's own requests from a server that is too old (peer_release.h).
 *
 * A client that has found its server recent enough never asks again. A refusal
 * is not remembered, so work goes on as soon as the server is upgraded. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/text.h"
#include "client/http_endpoint.h"
#include "client/peer_release.h"
#include "client/s3_internal.h"

/* A proxy may spoil each question, and yet pass all other requests on. */
static constexpr uint64_t ASK_AGAIN_MS = 60'000;
static constexpr uint64_t NEVER = UINT64_MAX;

/* store/documents/replica_name.h describes the headers of replication. */
static bool is_godwits_own(const struct s3_call *k)
{
    for (size_t i = 0; i < k->header_count; i++) {
        if (names_have(STRINGS("x-amz-godwit-replica", "x-amz-godwit-link"),
                       k->headers[i].name)) {
            return true;
        }
    }
    return k->path != nullptr && text_starts(k->path, "/-/");
}

/* Such a request needs no question beforehand, because its answer can be
 * dropped. */
static bool has_no_effect(const struct s3_call *k)
{
    return strcmp(k->method, "GET") == 0 && k->sink == nullptr;
}

static bool is_due(struct s3_client *c)
{
    return clock_mono_ms() >= atomic_load(&c->release_due_ms);
}

/* Fills in the release of @peer if its status has it. Returns false if it may
 * help to ask again, which it does not if the key lacks the right. */
static bool ask_status(struct s3_client *c, struct s3_peer *peer)
{
    struct s3_call k = {.method = "GET", .path = "/-/status", .once = true};
    struct http_response r = {};

    if (s3_call_unchecked(c, &k, &r, &(struct err){}) == 0) {
        struct json_tree *status = json_tree_of((const char *)r.body.data);

        snprintf(peer->release, sizeof peer->release, "%s",
                 json_text_or(json_tree_root(status), "version", ""));
        json_tree_free(status);
        http_response_free(&r);
    }
    return k.status != 0 && k.status < 500;
}

/* @peer is what an answer has shown of its server. */
static int validate(struct s3_client *c, struct s3_peer peer, struct err *err)
{
    if (peer.release[0] == '\0' &&
        (peer.offer != REMOTE_GODWIT || !ask_status(c, &peer))) {
        return 0;
    }
    if (!peer_release_is_too_old(peer.release)) {
        atomic_store(&c->release_due_ms, NEVER);
        return 0;
    }
    /* A server's work waits, as it does during an outage. */
    return err_set(err, c->to_remote ? ERR_UNAVAILABLE : ERR_PRECONDITION,
                   "the server at %s runs release %s, " PEER_RELEASE_TOO_OLD
                   " release " GODWIT_VERSION
                   "; upgrade it to " PEER_RELEASE_OLDEST " or later",
                   http_client_endpoint(c->http)->authority, peer.release);
}

/* /-/live needs no right, costs the server nothing, and is served at each of
 * its addresses. */
int s3_client_validate_release(struct s3_client *c, struct err *err)
{
    struct s3_peer peer = {};
    struct s3_call k = {.method = "GET", .path = "/-/live", .peer = &peer};
    struct http_response r = {};
    struct err why = {};

    if (!is_due(c)) {
        return 0;
    }
    int rc = s3_call_unchecked(c, &k, &r, &why);
    http_response_free(&r);
    /* The next request would only wait as long for the same failure. */
    if (rc == ERR_UNAVAILABLE && !k.was_heard) {
        return err_set(err, rc, "%s", why.text);
    }
    return validate(c, peer, err);
}

int s3_client_ask_as_minio(struct s3_client *c, bool *out, struct err *err)
{
    struct s3_call k = {.method = "GET", .path = "/-/live"};
    struct http_response r = {};
    int rc = s3_call_unchecked(c, &k, &r, err);

    if (rc != 0) {
        return rc;
    }
    *out = http_response_text(&r, PEER_RELEASE_AS_MINIO_HEADER)[0] != '\0';
    http_response_free(&r);
    return 0;
}

/* Makes the request, and copies to @seen what its answer shows of the server.
 */
static int call_and_observe(struct s3_client *c, struct s3_call *k,
                            struct http_response *r, struct s3_peer *seen,
                            struct err *err)
{
    struct s3_peer *wanted = k->peer;

    k->peer = wanted != nullptr ? wanted : seen;
    int rc = s3_call_unchecked(c, k, r, err);
    *seen = *k->peer;
    k->peer = wanted;
    return rc;
}

static int call_own(struct s3_client *c, struct s3_call *k,
                    struct http_response *r, struct err *err)
{
    struct s3_peer peer = {};
    int refusal = has_no_effect(k) ? 0 : s3_client_validate_release(c, err);

    if (refusal != 0) {
        buf_free(&k->query);
        return refusal;
    }
    int rc = call_and_observe(c, k, r, &peer, err);
    if (has_no_effect(k) && (refusal = validate(c, peer, err)) != 0) {
        http_response_free(r);
        return refusal;
    }
    if (rc == 0 && is_due(c)) {
        atomic_store(&c->release_due_ms, clock_mono_ms() + ASK_AGAIN_MS);
    }
    return rc;
}

int s3_call(struct s3_client *c, struct s3_call *k, struct http_response *r,
            struct err *err)
{
    struct s3_peer peer = {};

    if (!is_due(c)) {
        return s3_call_unchecked(c, k, r, err);
    }
    if (is_godwits_own(k)) {
        return call_own(c, k, r, err);
    }
    int rc = call_and_observe(c, k, r, &peer, err);
    if (peer.release[0] != '\0' && !peer_release_is_too_old(peer.release)) {
        atomic_store(&c->release_due_ms, NEVER);
    }
    return rc;
}
