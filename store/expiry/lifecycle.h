/* lifecycle.h: the job that applies the lifecycle rules of buckets.
 *
 * Every lifecycle_interval_ms the job reloads the rules, so that responses can
 * say when an object expires. On the leader it also proposes commands, in
 * batches, that remove whatever has expired. meta/tables/expiry/apply_expire.c
 * checks each command again, against the cluster's time and the current state.
 *
 * Threads: any; struct lifecycle has its own lock.
 */
#ifndef GODWIT_STORE_LIFECYCLE_H
#define GODWIT_STORE_LIFECYCLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct store;
struct lifecycle;
struct s3_lifecycle_object;

struct lifecycle *lifecycle_new(struct store *store);
void lifecycle_free(struct lifecycle *l);

/* Starts the job's next round at once, if the job is running. */
void lifecycle_wake(struct lifecycle *l);
/* Returns true if, since the last call, the job has found versions that are due
 * to move to another storage class. */
bool lifecycle_take_moves(struct lifecycle *l);

/* Updates the cached lifecycle rules of @bucket after they were changed through
 * this server. If @len is 0, the bucket's rules are removed from the cache. */
void lifecycle_learn(struct lifecycle *l, const char *bucket, const void *value,
                     size_t len);

/* Finds the lifecycle rule that will expire @object. Returns the rule's id,
 * which the caller frees, and sets *@due_ms to the time of expiry. Returns NULL
 * if there is no such rule. Pass the object's tags in @tags, in their stored
 * form; the tags in @object are ignored. */
char *lifecycle_object_end(struct lifecycle *l, const char *bucket,
                           const struct s3_lifecycle_object *object,
                           const void *tags, size_t tags_len, uint64_t *due_ms);
/* Like lifecycle_object_end, for an unfinished upload. */
char *lifecycle_upload_end(struct lifecycle *l, const char *bucket,
                           const char *key, uint64_t begun_ms,
                           uint64_t *due_ms);

#endif
