/* migration.h: what the server knows of the migration of a whole store, which
 * `godwit move all` drives (meta/tables/moves/command_migration.h).
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_MIGRATION_H
#define GODWIT_STORE_MIGRATION_H

#include "meta/tables/moves/command_migration.h"

struct err;
struct json_writer;
struct store;

extern const char *const migration_stages[META_MIGRATION_STAGES];

/* Writes the members of the schema Migration into the open object. The remote
 * need not exist. Returns ERR_PRECONDITION if the record is of another address
 * than the remote has, or if not all servers can keep such a record. */
int migration_describe(struct store *store, const char *remote,
                       struct json_writer *w, struct err *err);

/* Records @stage. Returns ERR_PRECONDITION unless the moves from @remote show
 * that the migration has reached it. */
int migration_advance(struct store *store, const char *remote,
                      enum meta_migration_stage stage, struct err *err);

/* Writes the members "late" and "counted_ms". The old store's own count of the
 * objects in @bucket is late while a proof would fail because of it. */
int migration_describe_count(struct store *store, const char *bucket,
                             struct json_writer *w, struct err *err);

#endif
