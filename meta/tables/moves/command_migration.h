/* command_migration.h: records how far the migration of a whole store has come.
 *
 * A bucket's move is forgotten when it ends. This record outlasts the moves,
 * their buckets and the remote, so that `godwit move all` never copies a store
 * twice. That would bring back what was deleted or revoked here since.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MIGRATION_H
#define GODWIT_META_COMMAND_MIGRATION_H

#include "meta/tables/replication/command_link.h"

enum meta_migration_stage {
    META_MIGRATION_OPEN,   /* there is no record */
    META_MIGRATION_PROVED, /* all buckets are proved, and their moves may end */
    META_MIGRATION_COMPLETE,
    META_MIGRATION_STAGES
};

/* Records that the migration from @remote, whose address is @url, has reached
 * @stage. It changes nothing if the record has that stage or a later one. */
struct command_migration_set {
    struct command_bytes remote, url;
    enum meta_migration_stage stage;
    uint64_t time_ms;
};
FIELD_LIST(migration_set, FIELD_TEXT(remote, 1, META_REMOTE_NAME_MAX),
           FIELD_TEXT(url, 1, META_REMOTE_URL_MAX),
           FIELD_U8(stage, META_MIGRATION_PROVED, META_MIGRATION_COMPLETE),
           FIELD_TIME(time_ms))

#endif
