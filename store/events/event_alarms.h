/* event_alarms.h: raises the alarms about event targets, on the servers that
 * lead a partition of the catalogue.
 *
 * Threads: the job's.
 */
#ifndef GODWIT_STORE_EVENT_ALARMS_H
#define GODWIT_STORE_EVENT_ALARMS_H

#include <stdbool.h>

#include "base/buf.h"

struct meta_event_target;

/* What is wrong with the targets that were seen. It starts zeroed. */
struct event_alarms {
    struct buf targets;
};

/* Returns true if events wait for the target @t, and its last attempt failed.
 * Without waiting events, no attempt would ever end the trouble. */
bool event_alarms_target_fails(const struct meta_event_target *t);
/* Adds what one partition says about the target @t. */
void event_alarms_add(struct event_alarms *a,
                      const struct meta_event_target *t);
/* Raises the alarms for what was added, and clears the others. */
void event_alarms_show(const struct event_alarms *a);
void event_alarms_free(struct event_alarms *a);

#endif
