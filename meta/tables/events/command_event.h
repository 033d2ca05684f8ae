/* command_event.h: commands on the targets of event notifications (event.h).
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_EVENT_H
#define GODWIT_META_COMMAND_EVENT_H

#include "meta/command/command.h"
#include "meta/tables/events/event.h"
#include "meta/tables/keys/command_secret.h"

/* Creates or changes a target for event notifications. @secret is used to sign
 * the notifications. If @secret is NULL, the target keeps its current secret.
 * @room is the size of the target's queue. Fails with ERR_LIMIT if there are
 * too many targets, and with ERR_BAD_INPUT if a new target has no secret. */
struct command_event_target {
    struct command_bytes name, url, secret;
    uint64_t room, time_ms;
};
/* Returns true if @url names a message broker instead of an HTTP endpoint. */
static inline bool command_is_broker(const struct command_bytes *url)
{
    return url->len < 4 || strncasecmp((const char *)url->p, "http", 4) != 0;
}
static inline bool command_target_is_valid(const void *p)
{
    const struct command_event_target *c = p;

    return command_is_broker(&c->url) ||
           command_secret_fits(&c->secret, META_EVENT_SECRET_MAX);
}
FIELD_LIST(event_target,
           FIELD_TEXT(name, 1, META_EVENT_NAME_MAX, .role = AS_NAME),
           FIELD_TEXT(url, 1, META_EVENT_URL_MAX, .role = AS_URL),
           FIELD_TEXT(secret, META_EVENT_SECRET_MIN, EVENT_SEALED_MAX,
                      .optional = true),
           FIELD_WHOLE("secret", .valid = command_target_is_valid),
           FIELD_U64(room, FIELD_SIGNED), FIELD_TIME(time_ms))

/* Removes a target for event notifications, together with its queued events.
 * Fails with ERR_NOT_FOUND if there is no such target, and with
 * ERR_PRECONDITION if a bucket's notification rules use the target. */
struct command_event_target_remove {
    struct command_bytes name;
};
FIELD_LIST(event_target_remove,
           FIELD_TEXT(name, 1, META_EVENT_NAME_MAX, .role = AS_NAME))

/* Records that @target has accepted all events up to number @upto.
 * @upto is 0 if the target accepted no events. @trouble says why a delivery
 * failed, or is "". */
struct command_event_sent {
    struct command_bytes target, trouble;
    uint64_t upto, time_ms;
};
FIELD_LIST(event_sent,
           FIELD_TEXT(target, 1, META_EVENT_NAME_MAX, .role = AS_NAME),
           FIELD_U64(upto, FIELD_SIGNED),
           FIELD_TEXT(trouble, 0, META_EVENT_TROUBLE_MAX), FIELD_TIME(time_ms))

#endif
