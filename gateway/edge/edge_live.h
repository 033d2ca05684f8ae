/* edge_live.h: hands what a device has sent to its followers (fleet/live.h).
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_EDGE_LIVE_H
#define GODWIT_GATEWAY_EDGE_LIVE_H

#include <stddef.h>

struct batch_object;
struct request;

/* Passes on @o, which @r has just stored in @bucket, if it may have readings or
 * log lines that somebody follows. Of a backlog, only its arrival is told. */
void edge_live_stored(struct request *r, const struct batch_object *o,
                      const char *bucket, bool is_backlog);

/* edge_batch.c: returns true if the device of @r may store @o in @bucket. */
[[nodiscard]] bool edge_batch_may_put(struct request *r,
                                      const struct batch_object *o,
                                      const char *bucket);

#endif
