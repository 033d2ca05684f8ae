#include "client/http_endpoint.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"

#define HOST_MAX 255

static int bad_endpoint(struct err *err, const char *url, const char *why)
{
    return err_set(err, ERR_BAD_INPUT, "endpoint %s: %s", url, why);
}

static bool host_chars_ok(const char *host)
{
    for (; *host != '\0'; host++) {
        if ((unsigned char)*host >= 0x7f) {
            return false;
        }
    }
    return true;
}

/* Lets libcurl find the host and the port, as it will for each request. Returns
 * why it cannot, or NULL. */
static const char *split(const char *url, struct http_endpoint *e)
{
    CURLU *u = curl_url();
    char *host = nullptr, *port = nullptr, *zone = nullptr;
    CURLUcode code;

    CHECK(u != nullptr);
    code = curl_url_set(u, CURLUPART_URL, url, 0);
    if (code == CURLUE_OK &&
        curl_url_get(u, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
        curl_url_get(u, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) ==
            CURLUE_OK) {
        e->host = mem_strndup(host + (*host == '['),
                              strcspn(host, "]") - (*host == '['));
        e->port = mem_strdup(port);
    }
    if (e->host != nullptr &&
        curl_url_get(u, CURLUPART_ZONEID, &zone, 0) == CURLUE_OK) {
        char *address = e->host;

        e->host = mem_printf("%s%%%s", address, zone);
        free(address);
    }
    curl_free(zone);
    curl_free(host);
    curl_free(port);
    curl_url_cleanup(u);
    if (code == CURLUE_BAD_PORT_NUMBER ||
        (e->port != nullptr && strcmp(e->port, "0") == 0)) {
        return "the port must be from 1 to 65535";
    }
    if (e->host == nullptr || strlen(e->host) > HOST_MAX ||
        text_ends(e->authority, ":")) {
        return "is not host:port";
    }
    /* The header Host is signed as it is written, so it must be ASCII. */
    return host_chars_ok(e->host)
               ? nullptr
               : "has a character that is not valid in a host name";
}

int http_endpoint_parse(const char *url, struct http_endpoint *out,
                        struct err *err)
{
    struct http_endpoint e = {.tls = strncasecmp(url, "https://", 8) == 0};
    const char *p, *why;
    size_t len;

    if (strchr(url, '@') != NULL) { /* what is before it may be a password */
        return bad_endpoint(err, strrchr(url, '@'),
                            "has a user or password; give only host and port");
    }
    if (!e.tls && strncasecmp(url, "http://", 7) != 0) {
        return bad_endpoint(err, url,
                            "does not begin with http:// or https://");
    }
    p = strchr(url, '/') + 2;
    len = strcspn(p, "/?#");
    if (p[len] != '\0' && strcmp(p + len, "/") != 0) {
        return bad_endpoint(err, url, "has a path; give only host and port");
    }
    e.authority = mem_strndup(p, len);
    why = split(url, &e);
    if (why != nullptr) {
        http_endpoint_free(&e);
        return bad_endpoint(err, url, why);
    }
    *out = e;
    return 0;
}

void http_endpoint_free(struct http_endpoint *e)
{
    free(e->host);
    free(e->port);
    free(e->authority);
    memset(e, 0, sizeof *e);
}

static bool is_same_host(const char *a, const char *b)
{
    size_t len = strlen(a) - text_ends(a, ".");
    struct in6_addr x, y;

    if (inet_pton(AF_INET6, a, &x) == 1 && inet_pton(AF_INET6, b, &y) == 1) {
        return memcmp(&x, &y, sizeof x) == 0;
    }
    return len == strlen(b) - text_ends(b, ".") && strncasecmp(a, b, len) == 0;
}

bool http_endpoint_same(const char *a, const char *b)
{
    struct http_endpoint x = {0}, y = {0};
    bool same = http_endpoint_parse(a, &x, NULL) == 0 &&
                http_endpoint_parse(b, &y, NULL) == 0 && x.tls == y.tls &&
                is_same_host(x.host, y.host) && strcmp(x.port, y.port) == 0;

    http_endpoint_free(&x);
    http_endpoint_free(&y);
    return same;
}

bool http_endpoint_is_loopback(const struct http_endpoint *e)
{
    struct in_addr v4;

    if (inet_pton(AF_INET, e->host, &v4) == 1) {
        return ntohl(v4.s_addr) >> 24 == 127;
    }
    return strcmp(e->host, "::1") == 0 || text_ieq(e->host, "localhost");
}

void http_url_split(const char *url, char **endpoint, const char **path)
{
    const char *host = strstr(url, "://");
    size_t len = host != NULL ? (size_t)(host + 3 - url) : 0;

    len += strcspn(url + len, "/?");
    *endpoint = mem_strndup(url, len);
    *path = url + len;
}

int http_url_endpoint(const char *url, struct http_endpoint *out,
                      struct err *err)
{
    const char *path;
    char *endpoint;
    int rc;

    http_url_split(url, &endpoint, &path);
    rc = http_endpoint_parse(endpoint, out, err);
    free(endpoint);
    return rc;
}
