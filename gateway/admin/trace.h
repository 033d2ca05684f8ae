/* trace.h: shows the requests of all servers as they end.
 *
 * A watcher asks any server for GET /-/trace again and again. That server
 * collects the watcher's queue (watches.h) from every server, and keeps nothing
 * itself. A line is built from a list of fields. It has no header, no query and
 * no error message, because any of these can hold a secret.
 *
 * Threads: any, unless noted.
 */
#ifndef GODWIT_GATEWAY_TRACE_H
#define GODWIT_GATEWAY_TRACE_H

#include <stdbool.h>

struct gateway;
struct request;

/* Call the first before store_begin, and the second after the last request and
 * topics_close. */
void trace_open(struct gateway *g);
void trace_close(struct gateway *g);

/* Tells the watchers that @r has ended; call it only if watches_any. @whole is
 * false if the client did not get all of the answer. Loop only. */
void trace_request(const struct request *r, bool whole);

#endif
