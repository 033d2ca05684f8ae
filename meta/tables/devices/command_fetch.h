/* command_fetch.h: commands on the recordings that devices keep.
 *
 * A fetch asks one device or a group for a period. Each device that takes part
 * is a member of it, with its own state and progress. A trigger is a fetch that
 * a device has begun by itself. Only the first partition has any of this.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_FETCH_H
#define GODWIT_META_COMMAND_FETCH_H

#include "meta/command/command.h"

/* These hold what fleet/keep_state.h allows. */
#define META_FETCH_TEXT_MAX 128 /* a prefix, a reason, or a mark */
#define META_FETCH_JSON_MAX (48 << 10)
#define META_FETCH_ITEMS_MAX 128
#define META_FETCH_COUNT_MAX ((uint64_t)1 << 46)
#define META_FETCH_OPEN_MAX 32 /* unfinished requests to one device */
/* One device that stays offline keeps the rows of its whole group. */
#define META_FETCH_GROUP_OPEN_MAX 100
#define META_FETCH_USER_MAX 2048 /* an ARN */

/* Asks the device or group @target. The members are those enrolled devices
 * whose settings have "policy":{"keeps":true}, or that still hold objects.
 * Fails with ERR_NOT_FOUND if there is none, with ERR_LIMIT if @target has too
 * many unfinished requests, and with ERR_EXISTS if @id is taken. */
struct command_fetch_ask {
    uint64_t id, since_ms, until_ms, time_ms;
    struct command_bytes target, prefix;
    struct command_bytes user, user_arn; /* who asks */
    bool of_group, urgent, uncertain, again;
};
FIELD_LIST(fetch_ask, FIELD_U64(id, 1, UINT64_MAX),
           FIELD_TEXT(target, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_BOOL(of_group), FIELD_U64(since_ms, FIELD_SIGNED),
           FIELD_U64(until_ms, FIELD_SIGNED),
           FIELD_TEXT(prefix, 0, META_FETCH_TEXT_MAX), FIELD_BOOL(urgent),
           FIELD_BOOL(uncertain), FIELD_BOOL(again),
           FIELD_TEXT(user, 0, META_FETCH_USER_MAX),
           FIELD_TEXT(user_arn, 0, META_FETCH_USER_MAX), FIELD_TIME(time_ms))

/* Cancels a request for the members that have not finished it. Fails with
 * ERR_NOT_FOUND, also for a trigger. */
struct command_fetch_cancel {
    uint64_t id, time_ms;
};
FIELD_LIST(fetch_cancel, FIELD_U64(id, 1, UINT64_MAX), FIELD_TIME(time_ms))

struct command_fetch_trigger {
    uint64_t id, since_ms, until_ms;
    struct command_bytes prefix, reason;
    bool urgent;
};
FIELD_LIST(fetch_trigger, FIELD_U64(id, 1, UINT64_MAX),
           FIELD_U64(since_ms, FIELD_SIGNED), FIELD_U64(until_ms, FIELD_SIGNED),
           FIELD_TEXT(prefix, 0, META_FETCH_TEXT_MAX),
           FIELD_TEXT(reason, 0, META_FETCH_TEXT_MAX), FIELD_BOOL(urgent))

/* The catalogue adds the numbers up, and does not interpret @json. */
struct command_fetch_progress {
    uint64_t id;
    uint64_t delivered_objects, delivered_bytes, pending_objects, pending_bytes;
    uint32_t uncertain_objects;
    bool finished, incomplete;
    struct command_bytes json;
};
FIELD_LIST(fetch_progress, FIELD_U64(id, 1, UINT64_MAX),
           FIELD_U64(delivered_objects, 0, META_FETCH_COUNT_MAX),
           FIELD_U64(delivered_bytes, 0, META_FETCH_COUNT_MAX),
           FIELD_U64(pending_objects, 0, META_FETCH_COUNT_MAX),
           FIELD_U64(pending_bytes, 0, META_FETCH_COUNT_MAX),
           FIELD_U32(uncertain_objects, 0, UINT32_MAX), FIELD_BOOL(finished),
           FIELD_BOOL(incomplete), FIELD_TEXT(json, 1, META_FETCH_JSON_MAX))

/* Stores what a device says. Without @holdings or @mark, the stored ones stay.
 * The three counts belong to @holdings. An item is passed over if its fetch is
 * not the device's. Fails with ERR_DENIED unless the device is enrolled. */
struct command_device_kept {
    uint64_t number, time_ms;
    struct command_bytes holdings, mark;
    uint64_t objects, triggers_refused, damaged_objects;
    struct command_list triggers, progress;
};
FIELD_LIST(device_kept, FIELD_U64(number, 1, UINT64_MAX, .role = AS_DEVICE),
           FIELD_TEXT(holdings, 0, META_FETCH_JSON_MAX, .optional = true),
           FIELD_U64(objects, FIELD_SIGNED),
           FIELD_U64(triggers_refused, FIELD_SIGNED),
           FIELD_U64(damaged_objects, FIELD_SIGNED),
           FIELD_TEXT(mark, 0, META_FETCH_TEXT_MAX, .optional = true),
           FIELD_ITEMS_AS(AS_NOTHING, triggers, fetch_trigger, 0,
                          META_FETCH_ITEMS_MAX),
           FIELD_ITEMS(progress, fetch_progress, 0, META_FETCH_ITEMS_MAX),
           FIELD_TIME(time_ms))

/* The state of a member. Rows and SQL statements hold these numbers. */
enum fetch_state {
    FETCH_WAITING = 0, /* the device has not answered */
    FETCH_DELIVERING = 1,
    FETCH_DONE = 2,
    FETCH_CANCELLED = 3,
    /* The others are failures. */
    FETCH_REVOKED = 4,
    FETCH_REMOVED = 5,
    FETCH_ENROLLED_ANEW = 6, /* only of a trigger */
    FETCH_OVERLOADED = 7,    /* it had META_FETCH_OPEN_MAX others */
};

#endif
