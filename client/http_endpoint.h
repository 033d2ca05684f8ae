/* http_endpoint.h: parses a server's URL.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLIENT_HTTP_ENDPOINT_H
#define GODWIT_CLIENT_HTTP_ENDPOINT_H

#include <stdbool.h>

struct err;

/* A parsed URL such as "http://host:port" or "https://[::1]:9000". The URL may
 * end in '/'. */
struct http_endpoint {
    char *host;      /* without brackets */
    char *port;      /* "80" or "443" when not given */
    char *authority; /* host and port, as in the Host header */
    bool tls;
};

/* Parses @url. Returns ERR_BAD_INPUT, with the reason, if it is invalid. */
int http_endpoint_parse(const char *url, struct http_endpoint *out,
                        struct err *err);
void http_endpoint_free(struct http_endpoint *e);
/* Splits a URL such as "http://host:9000/hook?x=1". The caller frees
 * *@endpoint; *@path points into @url. */
void http_url_split(const char *url, char **endpoint, const char **path);
/* Like http_endpoint_parse, but the URL may have a path. */
int http_url_endpoint(const char *url, struct http_endpoint *out,
                      struct err *err);
/* Returns true if @a and @b are valid, and spell the same scheme, host and
 * port. */
bool http_endpoint_same(const char *a, const char *b);
/* Returns true for 127.0.0.0/8, ::1 and localhost. */
bool http_endpoint_is_loopback(const struct http_endpoint *e);

#endif
