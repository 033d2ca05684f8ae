/* readonly_body.h: the body of a GET from a read-only source.
 *
 * A source pushes bytes, and libmicrohttpd pulls them. So a long body is read
 * by a thread of its own, a little ahead of the client. A failure within a
 * short body, or at the start of a long one, becomes an error reply. A later
 * one breaks the connection before Content-Length is reached.
 *
 * Threads: the connection's.
 */
#ifndef GODWIT_GATEWAY_READONLY_BODY_H
#define GODWIT_GATEWAY_READONLY_BODY_H

#include "gateway/readonly/readonly_source.h"

struct request;

/* Makes @range of @object the body of @r's reply. It takes @object, even if it
 * fails. */
int readonly_body(struct request *r, const struct readonly_source *source,
                  void *object, const struct readonly_range *range,
                  struct err *err);

/* A readonly_sink that appends to the struct buf @arg. */
int readonly_collect(void *arg, const void *p, size_t len, struct err *err);

#endif
