/* http.h: the listening sockets, and a request from its first byte to its last.
 *
 * Transfer-Encoding: chunked is accepted only for the data of objects and
 * parts, which SDKs and `curl -T -` send without a length, and by the admin
 * API. Other operations get 501. A request that also has a Content-Length gets
 * 400, which prevents request smuggling. One gap remains: libmicrohttpd accepts
 * a bare LF after a chunk's length, and its caller cannot see that. The library
 * also joins folded headers (RFC 9112, section 5.2), so the signature is
 * checked over the joined line.
 *
 * The library zeroes a connection's memory between requests. So a connection
 * has only 44 KiB, which is enough for the longest accepted headers, and the
 * server parses the query string itself. A PUT that waits for the catalogue
 * suspends its connection. That costs three system calls, but the library would
 * otherwise call the handler in a busy loop.
 *
 * Threads: the thread that starts the gateway opens, starts and stops;
 * any may call the rest.
 */
#ifndef GODWIT_GATEWAY_HTTP_H
#define GODWIT_GATEWAY_HTTP_H

#include <stdbool.h>
#include <stdint.h>

#include "base/monitor/metrics.h"

struct err;
struct gateway;
struct traffic;
struct http;
struct request;
struct server_options;

/* Can the addresses of @o be listened on? Asked before anything is opened. */
int http_check_address(const struct server_options *o, struct err *err);
/* Listens on @g->store->options->listen. Connections wait until http_start. */
int http_open(struct gateway *g, struct http **out, struct err *err);
/* Closes what was never started. @h may be NULL. */
void http_close(struct http *h);
/* Starts the I/O loops. They read the struct gateway without a lock, so it must
 * be complete. */
void http_start(struct http *h);
/* Stop accepting, give requests at hand @grace_ms to end, close. */
void http_stop(struct http *h, uint64_t grace_ms);
/* The address that is listened on, "127.0.0.1:9000"; borrowed. @admin: for what
 * is below /-/. */
const char *http_address(const struct http *h, bool admin);

/* Did @r come to where what is below /-/ is served? */
bool http_serves_admin(const struct request *r);

/* What S3 was asked for here since the start: all operations up to Website
 * in S3_OPS_TABLE. */
void http_traffic(struct traffic *out);

#endif
