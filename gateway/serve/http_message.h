/* http_message.h: turns what libmicrohttpd has received into a struct request,
 * and its reply into a response. None of this needs a store or a loop.
 *
 * Threads: the one that owns the request.
 */
#ifndef GODWIT_GATEWAY_HTTP_MESSAGE_H
#define GODWIT_GATEWAY_HTTP_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

struct MHD_Response;
struct request;

/* Copies @uri, the target as it was sent. */
struct request *http_message_new(const char *uri, uint64_t id);
void http_message_free(struct request *r);

/* Reads the headers of r->connection, the parameters, and the bucket and key in
 * the path (http_judge.c). Returns false if an error reply was made. */
bool http_message_parse(struct request *r);

/* Returns true if the reply tells a length, but has no body. */
bool http_message_is_bodyless(const struct request *r);
/* Gives the reply's body as a response, which has no headers yet. */
struct MHD_Response *http_message_response(struct request *r);

#endif
