/* local_admit.c: decides whose requests the agent hears at all.
 *
 * Without a token, only the socket file and the loopback address may ask. Once
 * the agent has one, every request over TCP needs it, because a proxy or a
 * tunnel on the device connects from that address, whoever has asked. The
 * socket stays free, unless a request or the settings show that a proxy may
 * lead there too.
 */
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/link/s3_sign.h"
#include "edge-agent/local/local_request.h"

static constexpr char BEARER[] = "Bearer ";

/* A page can let its own name stand for 127.0.0.1, and then asks without an
 * Origin; the name it is asked by tells. Nobody else's has no dot, is an
 * address or ends in .localhost. */
static bool is_foreign(const char *host)
{
    static const char own[] = ".localhost";
    size_t len = host != NULL ? strcspn(host, ":") : 0;

    return len > 0 && host[0] != '[' && memchr(host, '.', len) != NULL &&
           strspn(host, "0123456789.") < len &&
           (len < strlen(own) ||
            strncmp(host + len - strlen(own), own, strlen(own)) != 0);
}

static bool is_forwarded(const struct http_head *h)
{
    return http_field(h, "X-Forwarded-For") != nullptr ||
           http_field(h, "X-Real-IP") != nullptr ||
           http_field(h, "Forwarded") != nullptr;
}

static bool needs_token(const struct request *r)
{
    if (r->s3->options.token == nullptr) {
        return r->x->peer == HTTP_PEER_REMOTE;
    }
    return r->x->peer != HTTP_PEER_SOCKET || r->s3->options.guards_socket ||
           is_forwarded(&r->x->head);
}

/* An S3 client shows that it has the token by signing with it. */
static bool shows_token(const struct http_head *h, const char *token)
{
    const char *given = http_field(h, "Authorization");

    if (given == nullptr || !text_starts(given, BEARER)) {
        return s3_sign_matches(h, token);
    }
    given += strlen(BEARER);
    return strlen(given) == strlen(token) &&
           mem_diff(given, token, strlen(token)) == 0;
}

static void refuse_stranger(struct request *r)
{
    const char *given = http_field(&r->x->head, "Authorization");

    if (given != nullptr && text_starts(given, S3_SIGN_ALGORITHM)) {
        local_error(r, 403, "SignatureDoesNotMatch",
                    "the secret key must be the agent's token, and the request "
                    "must have x-amz-date and x-amz-content-sha256");
        return;
    }
    local_error(r, 403, "AccessDenied",
                "this request needs the agent's token: send Authorization: "
                "Bearer TOKEN, or use it as the secret key of signature "
                "version 4");
}

bool local_admit(struct request *r)
{
    const struct http_head *h = &r->x->head;
    const char *token = r->s3->options.token;

    if (token != nullptr && shows_token(h, token)) {
        return true;
    }
    if (needs_token(r)) {
        refuse_stranger(r);
        return false;
    }
    if (http_field(h, "Origin") != nullptr ||
        is_foreign(http_field(h, "Host"))) {
        local_error(r, 403, "AccessDenied",
                    "the agent refuses requests from web pages");
        return false;
    }
    return true;
}
