/* event_erased.h: finds the events that are about erased objects.
 *
 * Such an event is kept, because its target may have to delete what it has
 * derived from the object. But operators are no longer shown its key.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_EVENT_ERASED_H
#define GODWIT_STORE_EVENT_ERASED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct meta;

struct event_object {
    char *bucket, *key; /* NULL if the event could not be read */
    uint64_t time_ms;   /* of the event */
    bool erased;
};

/* Sets @erased of each object whose key was named by an erasure that ended
 * after the event, or is among the versions that such an erasure lists. */
int event_find_erased(struct meta *m, struct event_object *objects,
                      size_t count, struct err *err);

#endif
