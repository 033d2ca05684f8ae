/* command_place.h: the command that records how far a job has walked through a
 * bucket in one partition. The catalogue treats the state as opaque bytes,
 * which store/jobs/walk_place.h describes.
 *
 * INVARIANT: a place names no key that has no version, so it keeps no name
 * that an erasure has removed. The catalogue moves such a place back to the
 * nearest key that has one.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_PLACE_H
#define GODWIT_META_COMMAND_PLACE_H

#include "meta/command/command.h"

#define META_WALK_STATE_MAX 512

/* Replaces the place of the walk @kind in the partition to which the command is
 * proposed, or removes it if @state is empty. A walk that is about no bucket
 * has an empty @bucket. Fails with ERR_NO_BUCKET if there is no such bucket.
 *
 * It needs no condition, because each state says what it is true for: a late
 * command of a former leader only makes the walk repeat some work. */
struct command_walk_set {
    struct command_bytes bucket;
    uint8_t kind;
    struct command_bytes key, state;
};
FIELD_LIST(walk_set, FIELD_TEXT(bucket, 0, META_BUCKET_MAX),
           FIELD_U8(kind, 0, UINT8_MAX), FIELD_TEXT(key, 0, META_KEY_MAX),
           FIELD_BLOB(state, 0, META_WALK_STATE_MAX))

#endif
