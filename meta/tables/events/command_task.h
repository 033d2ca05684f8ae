/* command_task.h: who may use a remote or an event target, and the events that
 * wait while their bucket may not send them.
 *
 * A list of *users* is a text of names that are separated by commas.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_TASK_H
#define GODWIT_META_COMMAND_TASK_H

#include "meta/command/command.h"

#define META_TARGET_USERS_MAX 4096 /* as for a remote */

/* Sets the users of an event target. Fails with ERR_NOT_FOUND. */
struct command_target_users {
    struct command_bytes target, users;
};
FIELD_LIST(target_users,
           FIELD_TEXT(target, 1, META_EVENT_NAME_MAX, .role = AS_NAME),
           FIELD_TEXT(users, 0, META_TARGET_USERS_MAX, .role = AS_NOTE))

/* Replaces the name @from by @to among the users of all remotes and event
 * targets, or removes it if @to is "". Neither may contain a comma. */
struct command_users_follow {
    struct command_bytes from, to;
};
static inline bool command_has_no_comma(const void *p)
{
    const struct command_bytes *name = p;

    return memchr(name->p, ',', name->len) == NULL;
}
FIELD_LIST(users_follow,
           FIELD_TEXT(from, 1, META_USER_MAX, .role = AS_NAME,
                      .valid = command_has_no_comma),
           FIELD_TEXT(to, 0, META_USER_MAX, .role = AS_NOTE,
                      .valid = command_has_no_comma))

/* A *hold* gives the events of one bucket for one target a queue of their own,
 * with as much room as the target has. Nothing is sent from that queue. */
enum command_hold {
    HOLD_BEGIN, /* also takes the bucket's events out of the target's queue */
    /* Moves the oldest events back, into at most half of the target's free
     * room. The hold ends when it is empty. */
    HOLD_RELEASE,
    HOLD_DROP, /* ends the hold, and counts its events as lost */
    HOLD_MODES
};
/* Propose it to one partition. Fails with ERR_NOT_FOUND. */
struct command_event_hold {
    struct command_bytes target, bucket;
    enum command_hold mode;
};
FIELD_LIST(event_hold,
           FIELD_TEXT(target, 1, META_EVENT_NAME_MAX, .role = AS_NAME),
           FIELD_BUCKET(bucket), FIELD_U8(mode, 0, HOLD_MODES - 1))

#endif
