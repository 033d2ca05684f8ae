/* buckets.h: lists, makes and removes buckets, for ls, mb and rb, and for
 * godwit bucket.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_BUCKETS_H
#define GODWIT_CLI_BUCKETS_H

#include <stdbool.h>

struct cli_target;
struct err;
struct s3_client;

/* Parses "NAME" or "s3://NAME". */
int buckets_name(const char *text, struct cli_target *out, struct err *err);

int buckets_print(struct s3_client *c, bool json, struct err *err);

/* Returns ERR_BUCKET_EXISTS, and changes nothing, if the bucket is there. */
int buckets_make(struct s3_client *c, const char *bucket, struct err *err);

/* These set *@found if the bucket has ever had versioning, or has Object Lock.
 */
int buckets_is_versioned(struct s3_client *c, const char *bucket, bool *found,
                         struct err *err);
int buckets_is_locked(struct s3_client *c, const char *bucket, bool *found,
                      struct err *err);
/* Returns ERR_BUCKET_NOT_EMPTY if it has a version or a delete marker. */
int buckets_check_empty(struct s3_client *c, const char *bucket,
                        struct err *err);

/* The options of godwit rb, whose file has this function. */
struct buckets_removal {
    bool force, versions, json, dry_run;
};
int buckets_remove(struct s3_client *c, const char *bucket,
                   const struct buckets_removal *how, struct err *err);

#endif
