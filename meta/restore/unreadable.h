/* unreadable.h: finds the versions that no client has changed since a backup,
 * and that the backup's catalogue could not read any more.
 *
 * It compares two catalogues, and reads no drive. A shard that has moved counts
 * as gone, although its old copy may not have been deleted yet.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_UNREADABLE_H
#define GODWIT_META_UNREADABLE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_db;
struct root_keys;

enum unreadable_cause {
    UNREADABLE_SHARDS_MOVED,
    UNREADABLE_DATA_REPLACED,
    UNREADABLE_ROOT_KEY,
    UNREADABLE_CAUSES
};

/* What the first partition shows of the whole store. It starts zeroed. */
struct unreadable {
    bool *group_lost; /* for each placement group of the backup, or NULL */
    uint32_t group_count;
    bool has_moved; /* any slot is on another drive now */
    bool lacks_root_key;
};

/* Compares the first partitions. @roots are the keys that the restore has. */
int unreadable_begin(struct unreadable *u, struct meta_db *newer,
                     struct meta_db *backup, const struct root_keys *roots,
                     struct err *err);

typedef void unreadable_fn(void *arg, enum unreadable_cause cause,
                           const char *name);
/* Calls @found once for each such version of one partition. */
int unreadable_find(const struct unreadable *u, struct meta_db *newer,
                    struct meta_db *backup, unreadable_fn *found, void *arg,
                    struct err *err);
/* Calls @found once if the data of @body in @backup is gone. That is the body
 * of the version @name, which was deleted or overwritten in @newer. */
int unreadable_check_deleted(const struct unreadable *u, struct meta_db *newer,
                             struct meta_db *backup, uint64_t body,
                             const char *name, unreadable_fn *found, void *arg,
                             struct err *err);
void unreadable_free(struct unreadable *u);

#endif
