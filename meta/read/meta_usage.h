/* meta_usage.h: what buckets hold, and the limits of buckets and accounts.
 *
 * Counts are exact in each partition at every commit, so reading them costs one
 * row for each bucket and partition, however many objects there are. With
 * @local a function reads this server's copy and waits for nobody; otherwise it
 * sees everything that was acknowledged before.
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
/* Gives all buckets in the order of their names; free() the array. */
int meta_usage(struct meta *m, bool local, struct meta_usage **out,
               size_t *count, struct err *err);
/* Sets *@all if every partition has counted all its rows. */
int meta_usage_counted(struct meta *m, bool local, bool *all, struct err *err);

struct meta_limit {
    char subject[META_SUBJECT_MAX + 1];
    uint64_t value[META_LIMIT_KINDS];
};
/* Gives all subjects that have a limit, in byte order; free() the array. */
int meta_limits(struct meta *m, bool local, struct meta_limit **out,
                size_t *count, struct err *err);
/* Gives the limits of one subject, which are all 0 if it has none. */
int meta_limit_get(struct meta *m, bool local, const char *subject,
                   struct meta_limit *out, struct err *err);
/* Gives those of a bucket and of its account. ERR_NO_BUCKET. */
int meta_limits_of_bucket(struct meta *m, bool local, const char *bucket,
                          struct meta_limit out[2], struct err *err);

/* Gives the subjects for which the partition @one has an allowance, with all
 * values 0, from this server's copy; free() the array. */
int meta_allowed_local(struct meta *one, struct meta_limit **out, size_t *count,
                       struct err *err);
/* Fills one entry of @out for each partition. */
int meta_shares(struct meta *m, bool local, const char *subject,
                struct meta_share *out, struct err *err);

#endif
