/* trace_line.h: describes a request to those who trace it.
 *
 * A line is built from a list of fields. It has no header, no query and no
 * error message, because any of these can hold a secret.
 *
 * Threads: the request's loop.
 */
#ifndef GODWIT_GATEWAY_TRACE_LINE_H
#define GODWIT_GATEWAY_TRACE_LINE_H

#include <stdbool.h>

struct request;

/* Tells the watchers that @r has ended; call it only if watches_any. @whole is
 * false if the answer was not sent completely. */
void trace_line_request(const struct request *r, bool whole);

#endif
