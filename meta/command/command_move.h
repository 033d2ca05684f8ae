/* command_move.h: commands for migrating ("moving") a bucket from an old store
 * into this one.
 *
 * A migration lists the old store repeatedly, and must not bring back objects
 * that clients have deleted in this store. So each partition records the
 * clients' deletions in the table "gone", even for versions that have not been
 * copied yet. Removals that the migration itself makes are not recorded.
 * Storing a migrated version (command_link.h) fails with ERR_EXISTS if its id
 * is in that table. The exception is a null version that is newer than the
 * recorded deletion, which is accepted.
 *
 * An erasure request that is made while a version is being copied must apply to
 * that version too. To detect such a request, the proposer sets
 * command_replica.stamp to one more than the highest erasure id that it has
 * seen. The command fails with ERR_PRECONDITION if the bucket has an erasure
 * with that id or a higher one. A stamp of 0 turns this check off.
 *
 * A removed version also keeps its row in the table "replica" for a week. That
 * row keeps a later migration from bringing the version back.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MOVE_H
#define GODWIT_META_COMMAND_MOVE_H

#include "meta/command/command.h"

/* Marks a version that a migration removed because it had been deleted in the
 * old store. Unlike a version that a client deleted here, it may be migrated
 * again. The mark is stored in the version's row of the table "replica", in the
 * column that otherwise says when its tags last changed. */
#define META_MOVE_WITHDRAWN 1

/* If @on is set, makes one partition record the deletions in @bucket, so that a
 * migration does not undo them. Otherwise it stops the recording and removes a
 * limited number of the records; the answer's @body is then 1 if the command
 * must be repeated to remove the rest. Fails with ERR_NO_BUCKET. */
void command_move_watch(struct buf *out, const char *bucket, bool on);
/* Like command_object_attrs, but for the migrated version that @r identifies.
 * It causes no event notification, and does nothing if the version no longer
 * exists. */
void command_move_attrs(struct buf *out, const char *bucket, const char *key,
                        const struct command_replica *r,
                        const struct command_bytes *read,
                        const struct buf *attrs, uint64_t time_ms);

#endif
