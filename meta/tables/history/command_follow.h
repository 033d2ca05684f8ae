/* command_follow.h: the commands that say where a copy of the catalogue is kept
 * up to date (store/follow/follower.h).
 *
 * A *place* is the URL of an S3 store, and a path there: BUCKET or
 * BUCKET/PREFIX. At most one place is active. The catalogue remembers the
 * earlier ones, because their copies may have data that is erased later.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_FOLLOW_H
#define GODWIT_META_COMMAND_FOLLOW_H

#include "meta/tables/replication/command_link.h"

/* Leaves room in an S3 key for the names of the copy's objects. */
#define META_FOLLOW_PATH_MAX 512
#define META_FOLLOW_AUTHOR_MAX \
    65536 /* a session's policy makes up most of it */

/* Makes @path at @remote, whose address is @url, the active place. @author is
 * as in store/tasks/author.h. Refused with ERR_NOT_FOUND if there is no such
 * remote. */
struct command_follow_set {
    uint64_t time_ms;
    struct command_bytes url, path, remote, author;
};
FIELD_LIST(follow_set, FIELD_TIME(time_ms),
           FIELD_TEXT(url, 1, META_REMOTE_URL_MAX, .role = AS_URL),
           FIELD_TEXT(path, 1, META_FOLLOW_PATH_MAX, .role = AS_NOTE),
           FIELD_TEXT(remote, 1, META_REMOTE_NAME_MAX, .role = AS_NAME),
           FIELD_BLOB(author, 0, META_FOLLOW_AUTHOR_MAX))

/* Refused with ERR_NOT_FOUND if no place is active. */
struct command_follow_stop {
    uint64_t time_ms;
};
FIELD_LIST(follow_stop, FIELD_TIME(time_ms))

/* Records that the place has all changes up to @copied_ms, and that the store
 * has deleted there all it can of what was erased up to the log index @wiped.
 * @whole says that nothing of it is left. No recorded value ever decreases. */
struct command_follow_done {
    uint64_t copied_ms, wiped;
    struct command_bytes url, path;
    bool whole;
};
FIELD_LIST(follow_done, FIELD_TIME(copied_ms),
           FIELD_TEXT(url, 1, META_REMOTE_URL_MAX),
           FIELD_TEXT(path, 1, META_FOLLOW_PATH_MAX),
           FIELD_U64(wiped, FIELD_ANY), FIELD_BOOL(whole))

#endif
