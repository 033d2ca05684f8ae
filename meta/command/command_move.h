/* command_move.h: what the catalogue remembers while a bucket is moved in.
 *
 * A move lists the old store repeatedly, and must not bring back what clients
 * have deleted here. So each partition records these deletions in the table
 * "gone", even for versions that have not arrived yet. Moving in a version
 * (command_link.h) fails with ERR_EXISTS if that table has its id, or if it is
 * a null version that is not newer than the deletion. Removals by the move
 * itself are not recorded.
 *
 * A version must not slip past a new erasure. So its stamp holds the lowest
 * erasure id that its proposer has not seen, and it gets ERR_PRECONDITION if
 * the bucket has an erasure with that id or a higher one. A stamp of 0 is not
 * checked.
 *
 * A removed version also keeps its row in the table "replica" for a week. That
 * row keeps a later move from bringing the version back.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MOVE_H
#define GODWIT_META_COMMAND_MOVE_H

#include "meta/command/command.h"

/* Marks a version that a move removed because the old store had deleted it. A
 * move may bring such a version again. The value is stored as the stamp of the
 * version's tags in the table "replica". */
#define META_MOVE_WITHDRAWN 1

/* Makes one partition record the deletions of @bucket, or stop that. Stopping
 * removes a limited number of rows; the answer's body is 1 if the command must
 * be repeated. Fails with ERR_NO_BUCKET. */
void command_move_watch(struct buf *out, const char *bucket, bool on);
/* Like command_object_attrs, for the moved version that @r names. It causes no
 * event, and does nothing if the version is no longer here. */
void command_move_attrs(struct buf *out, const char *bucket, const char *key,
                        const struct command_replica *r,
                        const struct command_bytes *read,
                        const struct buf *attrs, uint64_t time_ms);

#endif
