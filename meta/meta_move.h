/* meta_move.h: tracks deletions while a bucket is migrated from an old store.
 *
 * meta/command/command_move.h gives the rules.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_META_META_MOVE_H
#define GODWIT_META_META_MOVE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

/* Makes all partitions record the deletions in @bucket or, if @on is false,
 * stop recording and forget them. */
int meta_move_watch(struct meta *m, const char *bucket, bool on,
                    struct err *err);
/* Sets *@gone to whether a client has deleted a version in this store, so that
 * the migration must not copy it. @which and @modified_ms are the version's id
 * and modification time in the old store. */
int meta_move_is_gone(struct meta *m, const char *bucket, const char *key,
                      uint64_t which, uint64_t modified_ms, bool *gone,
                      struct err *err);

#endif
