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

#include "meta/tables/moves/command_migration.h"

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

/* The record of meta/tables/moves/command_migration.h. */
struct meta_migration {
    enum meta_migration_stage stage;
    uint64_t time_ms; /* when it reached that stage */
    char url[META_REMOTE_URL_MAX + 1];
};
/* Without a record, *@out is all zeroes. */
int meta_migration_get(struct meta *m, const char *remote,
                       struct meta_migration *out, struct err *err);
int meta_migration_set(struct meta *m, const char *remote, const char *url,
                       enum meta_migration_stage stage, uint64_t time_ms,
                       struct err *err);

/* A restore to a time before a bucket's migration leaves this value in its
 * record META_RECORD_MOVED, because the old store still has copies. */
constexpr uint8_t META_MOVE_UNDONE = 3;

/* Returns true if that @record says that the bucket has its migration's work.
 */
[[nodiscard]] static inline bool meta_move_stands(const uint8_t *record,
                                                  size_t len)
{
    return len > 0 && record[0] != META_MOVE_UNDONE;
}

#endif
