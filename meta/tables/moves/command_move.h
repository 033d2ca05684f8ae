/* command_move.h: commands for migrating ("moving") a bucket from an old store
 * into this one.
 *
 * A migration lists the old store repeatedly, and must not bring back objects
 * that clients have deleted in this store. So each partition records the
 * clients' deletions in the table "gone", even for versions that have not been
 * copied yet. Removals that the migration itself makes are not recorded.
 * Storing a migrated version (command_link.h) fails with ERR_EXISTS if its id
 * is in that table. As an exception, a null version is accepted if it is newer
 * than the recorded deletion.
 *
 * If an erasure is requested while a version is being copied, the erasure must
 * apply to that version too. To detect such a request, the proposer takes the
 * highest erasure id that it has seen, adds 1, and stores the result in
 * command_replica.stamp. Storing the version then fails with ERR_PRECONDITION
 * if the bucket has an erasure whose id equals or exceeds the stamp. A stamp of
 * 0 turns this check off.
 *
 * A removed version also keeps its row in the table "replica" for a week. That
 * row keeps a later migration from bringing the version back.
 *
 * A version may be older than the rules that were copied with it. So with the
 * option "with_rules", neither a rule's purpose nor its sealed names refuse it,
 * and a minimum gives it no retention of its own. Sealing and residency apply.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MOVE_H
#define GODWIT_META_COMMAND_MOVE_H

#include "meta/tables/classes/command_away.h"

/* This value marks a version that the migration removed from this store because
 * the version had been deleted in the old store. A version with this mark may
 * be migrated again, unlike a version that a client deleted in this store.
 *
 * The mark is stored in the version's row of the table "replica". It uses the
 * column that normally says when the version's tags were last changed. */
#define META_MOVE_WITHDRAWN 1

/* Makes one partition start or stop recording the deletions in @bucket. A
 * migration uses these records to avoid bringing deleted objects back. If @on
 * is false, the command stops the recording and removes one batch of the
 * records. If more records remain, the answer's @body is 1, and the command
 * must be repeated. Fails with ERR_NO_BUCKET. */
struct command_move_watch {
    struct command_bytes bucket;
    bool on;
};
FIELD_LIST(move_watch, FIELD_BUCKET(bucket), FIELD_BOOL(on))

/* Gives one run of a migrated version bytes that were fetched from the old
 * store, with their data key or salt. It is like VERSION_PLACE, without
 * an event; a version whose attrs change always gets a new body.
 * @check is the part's new checksum and salt, or NULL to keep them. Unless the
 * new bytes are @proven to be those of the version's ETag, it fails with
 * ERR_RETAINED for a version under retention or legal hold. */
struct command_move_repair {
    struct command_version_place place;
    struct command_bytes check;
    bool proven;
};
FIELD_LIST(move_repair, FIELD_STRUCT(place, version_place),
           FIELD_TEXT(check, 0, META_CHECK_MAX, .optional = true),
           FIELD_BOOL(proven))

#endif
