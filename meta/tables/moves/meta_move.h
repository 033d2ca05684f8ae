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

/* The newest null version of a key that has come from another store. The
 * catalogue remembers one that was overwritten, but may forget one
 * META_REMEMBER_MS after it was removed. */
struct meta_move_copy {
    bool found;
    uint64_t modified_ms;
    uint64_t removed_ms; /* 0: it is here, or was overwritten */
};
int meta_move_last_copy(struct meta *m, const char *bucket, const char *key,
                        struct meta_move_copy *out, struct err *err);

#endif
