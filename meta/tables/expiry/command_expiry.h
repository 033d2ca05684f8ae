/* command_expiry.h: commands that expire versions, and keep the index of when
 * they are due.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_EXPIRY_H
#define GODWIT_META_COMMAND_EXPIRY_H

#include "meta/command/command.h"

/* EXPIRE deletes up to META_DELETE_MAX versions that have expired under
 * a bucket's rules. This struct describes one such version. If @version is
 * META_VERSION_CURRENT, the command acts like a delete without a version id.
 * Otherwise @version must be a noncurrent version, and the command removes that
 * version permanently.
 *
 * The command silently skips a version if the version is locked, if its
 * modification time or size has changed, or if the cluster time has not reached
 * @due_ms. The command fails with ERR_NO_BUCKET if there is no such bucket. */
struct command_expiry {
    struct command_bytes key;
    uint64_t version;
    uint64_t modified_ms, size_bytes;
    uint64_t due_ms;
};
FIELD_LIST(expiry, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_U64(version, FIELD_ANY), FIELD_U64(modified_ms, FIELD_ANY),
           FIELD_U64(size_bytes, FIELD_ANY), FIELD_U64(due_ms, FIELD_ANY))
struct command_expire {
    struct command_bytes bucket;
    uint64_t time_ms;
    struct command_list items; /* of struct command_expiry */
};
FIELD_LIST(expire, FIELD_BUCKET(bucket), FIELD_TIME(time_ms),
           FIELD_ITEMS(items, expiry, 0, META_DELETE_MAX))

/* A bucket's expiry index tells the lifecycle job when to check each key
 * (meta_due.h). DUE_RULES sets the state of this index, and fails with
 * ERR_NO_BUCKET if there is no such bucket. There are three cases:
 *
 * - If @rules is META_DUE_NONE, the command removes the index. One command
 *   deletes up to META_DELETE_MAX rows. The answer's @body is 1 if more rows
 *   remain.
 * - If @rules is META_DUE_FILLING, the command records that a build of the
 *   index has begun.
 * - Otherwise @rules is the id of the bucket's expiry rules, and the command
 *   records that the index is complete for those rules. @position must be the
 *   log position (meta_position) at which the build began. The command fails
 *   with ERR_PRECONDITION if, after that position, another build has begun or
 *   the bucket was recreated. The lifecycle job also stores an id of this kind
 *   to name a build that is under way (store/expiry/lifecycle_walk.c). */
#define META_DUE_NONE 0
#define META_DUE_FILLING 1
struct command_due_rules {
    struct command_bytes bucket;
    uint64_t rules, position;
};
FIELD_LIST(due_rules, FIELD_BUCKET(bucket), FIELD_U64(rules, FIELD_ANY),
           FIELD_U64(position, FIELD_ANY))

/* A bucket's expiry index (meta_due.h) tells the lifecycle job when to check
 * each key next. DUE_TIMES stores these times for up to META_DELETE_MAX
 * keys, and this struct gives the time for one key. If @at_ms is 0, the key is
 * checked again only when the key changes.
 *
 * The index also has a numbered list of the keys that have changed. The command
 * marks the entries of that list as processed, up to entry number @changes.
 *
 * @position is the log position (meta_position) at which the caller began to
 * read the keys. If a DUE_TIMES or DUE_RULES command has already recorded a
 * later position for the bucket, the command fails with ERR_PRECONDITION. It
 * can also fail with ERR_NO_BUCKET. */
struct command_due {
    struct command_bytes key;
    uint64_t at_ms;
};
FIELD_LIST(due, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_U64(at_ms, FIELD_SIGNED))
struct command_due_times {
    struct command_bytes bucket;
    uint64_t position, changes;
    struct command_list items; /* of struct command_due */
};
FIELD_LIST(due_times, FIELD_BUCKET(bucket), FIELD_U64(position, FIELD_ANY),
           FIELD_U64(changes, FIELD_ANY),
           FIELD_ITEMS(items, due, 0, META_DELETE_MAX))

#endif
