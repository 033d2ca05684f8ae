/* stored_lock.h: where the parts of a version's lock are stored. Commands and
 * queries both read them here.
 *
 * Threads: that of the connection.
 */
#ifndef GODWIT_META_STORED_LOCK_H
#define GODWIT_META_STORED_LOCK_H

#include "policy/version_lock.h"

struct command_bytes;
struct err;
struct meta_db;
struct store_policy;

/* Returns the Object Lock settings in these columns of a version's row. */
struct version_lock stored_lock_of_row(uint64_t flags, unsigned mode,
                                       uint64_t retain_ms);
/* Sets *@out to the policy of @bucket, or to NULL. It belongs to @db, until
 * that reads another. */
int stored_lock_policy(struct meta_db *db, uint64_t bucket,
                       const struct store_policy **out, struct err *err);
/* Returns the policy that @db has last read. There must be one. */
const struct store_policy *stored_lock_last_policy(const struct meta_db *db);
/* Reads the row in the table rule_lock of the version with this @number, or
 * zeroes @out. */
int stored_lock_queued(struct meta_db *db, uint64_t bucket,
                       const struct command_bytes *key, uint64_t number,
                       struct version_lock *out, struct err *err);

#endif
