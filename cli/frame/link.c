#include "cli/frame/link.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/credentials.h"
#include "client/http_endpoint.h"
#include "crypto/requests/sigv4.h"

static void add_parameter(struct buf *query, const char *name,
                          const char *value)
{
    if (value != NULL) {
        buf_printf(query, "%s%s=", query->len > 0 ? "&" : "", name);
        text_uri_encode(query, value, strlen(value), false);
    }
}

char *link_sign(const struct link *l, const struct http_endpoint *e,
                const struct credentials *keys)
{
    struct buf path = {0}, query = {0}, signed_query = {0};
    struct sigv4_header host = {"host", e->authority};
    struct sigv4_request r = {
        .method = l->method,
        .headers = &host,
        .header_count = 1,
    };
    char *url;

    buf_char(&path, '/');
    text_uri_encode(&path, l->bucket, strlen(l->bucket), false);
    buf_char(&path, '/');
    text_uri_encode(&path, l->key, strlen(l->key), true);
    add_parameter(&query, "versionId", l->version);
    add_parameter(&query, "X-Amz-Security-Token", keys->session_token);
    r.path = (const char *)path.data;
    r.query = query.len > 0 ? (const char *)query.data : "";
    sigv4_presign(&r, keys->access_key, keys->secret_key, keys->region,
                  l->now_ms, l->expires_ms / 1000, &signed_query);
    /* Browsers and curl would resolve "." and "..". The signature is the same
     * with encoded slashes. */
    if (strstr(r.path, "/./") != NULL || strstr(r.path, "/../") != NULL ||
        text_ends(r.path, "/.") || text_ends(r.path, "/..")) {
        path.len = strcspn(r.path + 1, "/") + 2; /* after "/BUCKET/" */
        text_uri_encode(&path, l->key, strlen(l->key), false);
    }
    url = mem_printf("%s://%s%s?%s", e->tls ? "https" : "http", e->authority,
                     (const char *)path.data, (const char *)signed_query.data);
    buf_free(&signed_query);
    buf_free(&query);
    buf_free(&path);
    return url;
}
