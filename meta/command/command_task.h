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

#define META_FORMAT_TASKS 9
#define META_TARGET_USERS_MAX 4096 /* as for a remote */

/* Sets the users of an event target. Fails with ERR_NOT_FOUND. */
void command_target_users(struct buf *out, const char *target,
                          const char *users);
/* Replaces the name @from by @to among the users of all remotes and event
 * targets, or removes it if @to is "". Neither may contain a comma. */
void command_users_follow(struct buf *out, const char *from, const char *to);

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
void command_event_hold(struct buf *out, const char *target, const char *bucket,
                        enum command_hold mode);

#endif
