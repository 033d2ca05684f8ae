/* command_refused.h: events that their target has refused as invalid.
 *
 * Such an event is set aside, so that later events can be sent. It stays until
 * an operator drops it, or asks for a retry. A retry takes two commands,
 * because only the sender may put an event back: EVENT_SENT removes all events
 * up to a number, and would also remove one that came back during the delivery.
 *
 * All commands fail with ERR_NOT_FOUND if there is no such target.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_REFUSED_H
#define GODWIT_META_COMMAND_REFUSED_H

#include "meta/command/command.h"

/* For each target and partition, so that one command can change them all. */
#define META_REFUSED_MAX 10000
/* Operators name an event by its partition and its number. */
#define META_REFUSED_ID "%u-%llu"

/* The sender proposes these two to one partition. The first moves the event
 * @number out of the queue. It fails with ERR_LIMIT if META_REFUSED_MAX events
 * are set aside, or as many as the queue has room for. The second moves the
 * oldest events whose retry was asked for back, into at most half of the
 * queue's free room. */
struct command_event_set_aside {
    struct command_bytes target, reason;
    uint64_t number, time_ms;
};
FIELD_LIST(event_set_aside,
           FIELD_TEXT(target, 1, META_EVENT_NAME_MAX, .role = AS_NAME),
           FIELD_TEXT(reason, 0, META_EVENT_TROUBLE_MAX),
           FIELD_U64(number, FIELD_SIGNED), FIELD_TIME(time_ms))

struct command_event_requeue {
    struct command_bytes target;
};
FIELD_LIST(event_requeue,
           FIELD_TEXT(target, 1, META_EVENT_NAME_MAX, .role = AS_NAME))

/* EVENT_RETRY asks for a retry of the event @number of @partition, and
 * EVENT_DROP drops it. The number 0 means all events of all partitions. */
struct command_event_retry {
    struct command_bytes target;
    uint32_t partition;
    uint64_t number, time_ms;
};
FIELD_LIST(event_retry,
           FIELD_TEXT(target, 1, META_EVENT_NAME_MAX, .role = AS_NAME),
           FIELD_U32(partition, 0, UINT32_MAX), FIELD_U64(number, FIELD_SIGNED),
           FIELD_TIME(time_ms))

#endif
