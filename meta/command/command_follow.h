/* command_follow.h: the commands that say where a copy of the catalogue is kept
 * up to date (store/jobs/follower.h).
 *
 * A *place* is the URL of an S3 store, and a path there: BUCKET or
 * BUCKET/PREFIX. At most one place is active. The catalogue remembers the
 * earlier ones, because their copies may have data that is erased later.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_FOLLOW_H
#define GODWIT_META_COMMAND_FOLLOW_H

#include <stdbool.h>
#include <stdint.h>

struct buf;

/* Leaves room in an S3 key for the names of the copy's objects. */
#define META_FOLLOW_PATH_MAX 512

/* Makes @path at @remote, whose address is @url, the active place. @author is
 * as in store/tasks/author.h. Refused with ERR_NOT_FOUND if there is no such
 * remote. */
void command_follow_set(struct buf *out, const char *remote, const char *url,
                        const char *path, const struct buf *author,
                        uint64_t time_ms);
/* Refused with ERR_NOT_FOUND if no place is active. */
void command_follow_stop(struct buf *out, uint64_t time_ms);
/* Records that the place has all changes up to @copied_ms, and that the store
 * has deleted there all it can of what was erased up to the log index @wiped.
 * @whole says that nothing of it is left. No recorded value ever decreases. */
void command_follow_done(struct buf *out, const char *url, const char *path,
                         uint64_t copied_ms, uint64_t wiped, bool whole);

#endif
