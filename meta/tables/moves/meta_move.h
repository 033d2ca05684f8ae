/* meta_move.h: tracks deletions while a bucket is migrated from an old store.
 *
 * meta/tables/moves/command_move.h gives the rules.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_META_META_MOVE_H
#define GODWIT_META_META_MOVE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

/* If @on is true, all partitions start to record the deletions in @bucket. If
 * it is false, they stop and discard what they recorded. */
int meta_move_watch(struct meta *m, const char *bucket, bool on,
                    struct err *err);
/* Checks whether a version from the old store has already been deleted in this
 * store by a client. If so, the function sets *@gone to true, and the migration
 * must not copy the version. @which and @modified_ms are the version's id and
 * modification time in the old store. */
int meta_move_is_gone(struct meta *m, const char *bucket, const char *key,
                      uint64_t which, uint64_t modified_ms, bool *gone,
                      struct err *err);

#endif
