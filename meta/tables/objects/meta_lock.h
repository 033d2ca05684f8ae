/* meta_lock.h: the lock (policy/version_lock.h) of a version in the catalogue.
 *
 * Threads: that of the connection.
 */
#ifndef GODWIT_META_META_LOCK_H
#define GODWIT_META_META_LOCK_H

#include "policy/version_lock.h"

struct err;
struct meta_db;
struct meta_object;

/* Completes the lock of @o, which has its own_lock and the row's @flags. It is
 * a version of @key in the bucket that @db has just read. */
int meta_lock_read(struct meta_db *db, const char *key, uint64_t flags,
                   struct meta_object *o, struct err *err);
/* Makes @o look as if its bucket had no policy. */
void meta_lock_hide_rules(struct meta_object *o);

#endif
