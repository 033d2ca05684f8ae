/* event_batch.h: makes messages from the first events of a target's queue.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_EVENT_BATCH_H
#define GODWIT_STORE_EVENT_BATCH_H

#include <stddef.h>

struct buf;
struct meta_event;
struct protocol_batch;
struct store;

/* Appends the message of the first events to the empty @body, and returns how
 * many it has. A test event goes alone. */
size_t event_batch_for_http(struct store *store, const struct meta_event *list,
                            size_t count, struct buf *body);

/* Fills @batch, and sets @places[i] to the index in @list of its message i. A
 * test event gets no message, because MinIO's consumers do not expect one; it
 * only makes the sender connect. */
void event_batch_for_broker(struct store *store, const struct meta_event *list,
                            size_t count, struct protocol_batch *batch,
                            size_t *places);

/* Returns an event that may be sent before the first one, because no event of
 * its object precedes it, or NULL. It is chosen at random, so that repeated
 * calls get past other events that the target refuses. */
const struct meta_event *event_batch_overtaker(const struct meta_event *list,
                                               size_t count);

#endif
