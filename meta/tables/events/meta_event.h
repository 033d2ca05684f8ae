/* meta_event.h: reads event targets and the events queued for them.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_EVENT_H
#define GODWIT_META_META_EVENT_H

#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/tables/events/event.h"

struct err;
struct meta;

struct meta_event_target {
    char name[META_EVENT_NAME_MAX + 1];
    char *url, *secret;
    uint64_t created_ms;
    uint64_t room;          /* capacity of the queue */
    uint64_t waiting, sent; /* events queued, and events sent */
    uint64_t lost;          /* events dropped because the queue was full */
    uint64_t sent_ms;       /* time of the last delivery; 0: never */
    char *trouble;       /* why the last attempt failed; "" if it succeeded */
    uint64_t trouble_ms; /* when the failures began */
    /* Who may use the target. Only the first partition has this. It is NULL if
     * an older release made the target. */
    char *users;
    uint64_t held; /* events in holds, which @waiting does not count */
    /* Events that were set aside (meta/tables/events/command_refused.h): those
     * that wait for an operator, and those whose retry was asked for. */
    uint64_t refused, retrying;
};
/* Lists all event targets in name order. If @m is the whole catalogue, the
 * counts are summed over all partitions. If @m is one partition, they cover
 * only that partition. Free the targets with meta_event_targets_free. */
int meta_event_targets(struct meta *m, struct meta_event_target **out,
                       size_t *count, struct err *err);
void meta_event_targets_free(struct meta_event_target *list, size_t count);
/* For an EVENT_TARGET that replaces @t, which is NULL if there is none. */
struct revision meta_event_target_revision(const struct meta_event_target *t);

struct meta_event {
    /* Increases with each event, and so orders the events of a key. */
    uint64_t number;
    uint8_t *content;
    /* The length of @content. Decode @content with event_read. */
    size_t len;
};
/* Lists the first @max events queued for @target, in order. @m must be a single
 * partition (meta_partition). The command EVENT_SENT must also be proposed to a
 * single partition. Free the events with meta_events_free. */
int meta_events(struct meta *m, const char *target, size_t max,
                struct meta_event **out, size_t *count, struct err *err);
void meta_events_free(struct meta_event *list, size_t count);

struct meta_refused_event { /* meta/tables/events/command_refused.h */
    struct meta_event event;
    uint64_t time_ms; /* of the refusal */
    const char *reason;
};
/* Calls @fn for the first @max events of @target, from the number @from on,
 * that wait for an operator. @m must be a single partition. The event is valid
 * only during the call, in which @fn must not use the catalogue. */
int meta_refused_events(struct meta *m, const char *target, uint64_t from,
                        size_t max,
                        void (*fn)(void *arg,
                                   const struct meta_refused_event *e),
                        void *arg, struct err *err);

struct meta_event_hold { /* meta/tables/events/command_task.h */
    char bucket[META_BUCKET_MAX + 1];
    bool releasing; /* some of its events are back in the target's queue */
};
/* Lists the holds of @target in the single partition @m, ordered by bucket. The
 * caller frees the list. */
int meta_event_holds(struct meta *m, const char *target,
                     struct meta_event_hold **out, size_t *count,
                     struct err *err);

/* Registers @fn to be called whenever an event target changes, and whenever
 * this server records events. @fn runs on the apply thread and must be quick.
 * Register @fn before the first proposal. After the last proposal, unregister
 * it by passing NULL. */
void meta_on_events(struct meta *m, void (*fn)(void *arg), void *arg);

#endif
