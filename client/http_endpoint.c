#include "client/http_endpoint.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"

#define HOST_MAX 255

static int bad_endpoint(struct err *err, const char *url, const char *why)
{
    return err_set(err, ERR_BAD_INPUT, "endpoint %s: %s", url, why);
}

/* "host", "host:port", "[v6]" or "[v6]:port"; *@port is what follows or "". */
static bool split_authority(const char *p, size_t len, char **host, char **port)
{
    const char *end = p + len;
    const char *host_end;
    const char *host_start = p;

    if (len > 0 && p[0] == '[') {
        host_start = p + 1;
        host_end = memchr(p, ']', len);
        if (host_end == NULL) {
            return false;
        }
        p = host_end + 1;
    } else {
        host_end = memchr(p, ':', len);
        host_end = host_end != NULL ? host_end : end;
        p = host_end;
    }
    if (host_end == host_start || host_end - host_start > HOST_MAX ||
        (p != end && (*p != ':' || p + 1 == end))) {
        return false;
    }
    *host = mem_strndup(host_start, (size_t)(host_end - host_start));
    *port =
        p == end ? mem_strdup("") : mem_strndup(p + 1, (size_t)(end - p - 1));
    return true;
}

static bool host_chars_ok(const char *host)
{
    for (; *host != '\0'; host++) {
        if ((unsigned char)*host <= ' ' || strchr("/?#@\\\"<>", *host) ||
            (unsigned char)*host >= 0x7f) {
            return false;
        }
    }
    return true;
}

int http_endpoint_parse(const char *url, struct http_endpoint *out,
                        struct err *err)
{
    struct http_endpoint e = {0};
    const char *p = url;
    uint64_t port;
    size_t len;

    if (strchr(url, '@') != NULL) { /* what is before it may be a password */
        return bad_endpoint(err, strrchr(url, '@'),
                            "has a user or password; give only host and port");
    }
    if (strncasecmp(p, "https://", 8) == 0) {
        e.tls = true;
        p += 8;
    } else if (strncasecmp(p, "http://", 7) == 0) {
        p += 7;
    } else {
        return bad_endpoint(err, url,
                            "does not begin with http:// or https://");
    }
    len = strcspn(p, "/?#");
    if (p[len] != '\0' && strcmp(p + len, "/") != 0) {
        return bad_endpoint(err, url, "has a path; give only host and port");
    }
    if (!split_authority(p, len, &e.host, &e.port)) {
        return bad_endpoint(err, url, "is not host:port");
    }
    if (!host_chars_ok(e.host)) {
        http_endpoint_free(&e);
        return bad_endpoint(err, url,
                            "has a character that is not valid in a host name");
    }
    if (e.port[0] == '\0') {
        free(e.port);
        e.port = mem_strdup(e.tls ? "443" : "80");
    }
    if (!text_u64(e.port, &port) || port == 0 || port > 65535) {
        http_endpoint_free(&e);
        return bad_endpoint(err, url, "the port must be from 1 to 65535");
    }
    e.authority = mem_strndup(p, len);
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
                is_same_host(x.host, y.host) &&
                strtoul(x.port, NULL, 10) == strtoul(y.port, NULL, 10);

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
