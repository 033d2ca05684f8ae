/* event_holds.h: keeps the events of paused tasks (store/tasks/task.h) from
 * their target, so that they neither reach it nor use up its room.
 *
 * Threads: the one that sends the target's events of the partition.
 */
#ifndef GODWIT_STORE_EVENT_HOLDS_H
#define GODWIT_STORE_EVENT_HOLDS_H

#include <stdint.h>

struct err;
struct meta;
struct store;

/* Begins and ends the holds (meta/tables/events/command_task.h) of @target in
 * the partition @part, as the present rights demand. Lowers *@until_ms to the
 * monotonic time at which it must be called again, which is 0 if events may
 * remain to be released. */
int event_holds_settle(struct store *store, struct meta *part,
                       const char *target, uint64_t *until_ms, struct err *err);

#endif
