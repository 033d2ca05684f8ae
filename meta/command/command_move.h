/* command_move.h: what the catalogue remembers while a bucket is moved in.
 *
 * A move lists the old store again and again. So that it brings nothing back,
 * each partition records in the table gone what is deleted here meanwhile, even
 * if it had not arrived yet. A command with a moved replica (command_link.h)
 * gets ERR_EXISTS for a version id that is gone, and for a null version that is
 * not newer than the deletion. Removals by the move itself are not recorded.
 *
 * A moved version's stamp is the first id of an erasure that its proposer has
 * not read. It gets ERR_PRECONDITION if the bucket has an erasure from that id
 * on, which may cover it. A stamp of 0 is not checked.
 *
 * A removed version's row in the table replica refuses it too, so that it stays
 * away during a move that begins within a week.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MOVE_H
#define GODWIT_META_COMMAND_MOVE_H

#include "meta/command/command.h"

/* The tags stamp in the table replica of a version that a move has removed
 * because the old store had deleted it. A move may bring it again. */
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
