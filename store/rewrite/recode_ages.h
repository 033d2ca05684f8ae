/* recode_ages.h: when the daily walk for ages (recode.h) is due in a bucket.
 *
 * Only a walk finds the objects that have reached an age, so the walk itself is
 * what can be late. The first partition keeps the time at which the last whole
 * one ended, or else at which the first began, as the place WALK_RECODE_AGED.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_STORE_RECODE_AGES_H
#define GODWIT_STORE_RECODE_AGES_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_bucket;
struct store;

/* Records that a walk of @bucket begins, or that a whole one @has_ended. */
int recode_ages_note(struct store *store, const struct meta_bucket *bucket,
                     bool has_ended, struct err *err);
/* Sets *@due_ms to the store's time of the next walk, or to UINT64_MAX. */
int recode_ages_due(struct store *store, const struct meta_bucket *bucket,
                    uint64_t *due_ms, struct err *err);

#endif
