/* command_move.h: what the catalogue remembers while a bucket is moved in.
 *
 * A move lists the old store again and again. So that it brings nothing back,
 * each partition records in the table gone what is deleted here meanwhile, even
 * if it had not arrived yet. A command with a moved replica (command_link.h)
 * gets ERR_EXISTS for a version id that is gone, and for a null version that is
 * not newer than the deletion. Removals by the move itself are not recorded.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MOVE_H
#define GODWIT_META_COMMAND_MOVE_H

#include <stdbool.h>

struct buf;

/* Makes one partition record the deletions of @bucket, or stop that. Stopping
 * removes a limited number of rows; the answer's body is 1 if the command must
 * be repeated. Fails with ERR_NO_BUCKET. */
void command_move_watch(struct buf *out, const char *bucket, bool on);

#endif
