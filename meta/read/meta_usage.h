/* meta_usage.h: what buckets hold, and the limits of buckets and accounts.
 *
 * Counts are exact in each partition at every commit, so reading them costs one
 * row for each bucket and partition, however many objects there are. With
 * @local a function reads the local, possibly stale copy without waiting;
 * otherwise it sees every write that was acknowledged before.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_USAGE_H
#define GODWIT_META_META_USAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_usage.h"
#include "meta/db/meta_share.h"

struct err;
struct meta;

struct meta_usage {
    char bucket[META_BUCKET_MAX + 1];
    char owner[META_USER_MAX + 1];
    bool counted; /* false while the counts may still be too low */
    uint64_t count[META_COUNTS];
};
/* Lists all buckets in name order; free() the array. */
int meta_usage(struct meta *m, bool local, struct meta_usage **out,
               size_t *count, struct err *err);
/* Sets *@all if every partition has counted all its rows. */
int meta_usage_counted(struct meta *m, bool local, bool *all, struct err *err);

struct meta_limit {
    char subject[META_SUBJECT_MAX + 1];
    uint64_t value[META_LIMIT_KINDS];
};
/* Lists all subjects that have a limit, in byte order; free() the array. */
int meta_limits(struct meta *m, bool local, struct meta_limit **out,
                size_t *count, struct err *err);
/* Gets the limits of one subject, which are all 0 if it has none. */
int meta_limit_get(struct meta *m, bool local, const char *subject,
                   struct meta_limit *out, struct err *err);
/* Gets the limits of a bucket and of its account, or returns ERR_NO_BUCKET. */
int meta_limits_of_bucket(struct meta *m, bool local, const char *bucket,
                          struct meta_limit out[2], struct err *err);

/* Lists the subjects for which the partition @one has an allowance, from the
 * local copy. Only the field @subject of each entry is filled in; @value is all
 * zeros. Free the array with free(). */
int meta_allowed_local(struct meta *one, struct meta_limit **out, size_t *count,
                       struct err *err);
/* Gets the usage and the allowance of @subject in each partition. @out needs
 * one entry for each partition. */
int meta_shares(struct meta *m, bool local, const char *subject,
                struct meta_share *out, struct err *err);

#endif
