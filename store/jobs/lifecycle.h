/* lifecycle.h: the job that applies the lifecycle rules of buckets.
 *
 * Every lifecycle_interval_ms it reloads the rules, so that responses can say
 * when an object expires. On the leader it also proposes, in batches, to remove
 * what is due. meta/apply/apply_expire.c checks each proposal again, against
 * the cluster's time and the current state.
 *
 * Threads: any; it has its own lock.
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

/* Updates the cached rules after a change through this server. A @len of 0
 * removes them. */
void lifecycle_learn(struct lifecycle *l, const char *bucket, const void *value,
                     size_t len);

/* Returns the id of the rule that expires the object, or NULL, and sets
 * *@due_ms. The caller frees the id. It reads @tags, in their stored form,
 * instead of those in @object. */
char *lifecycle_object_end(struct lifecycle *l, const char *bucket,
                           const struct s3_lifecycle_object *object,
                           const void *tags, size_t tags_len, uint64_t *due_ms);
/* Like lifecycle_object_end, for an unfinished upload. */
char *lifecycle_upload_end(struct lifecycle *l, const char *bucket,
                           const char *key, uint64_t begun_ms,
                           uint64_t *due_ms);

#endif
