/* command_mend.h: the commands with which the check of a link
 * (store/remotes/links/link_check.h) has versions replicated again.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MEND_H
#define GODWIT_META_COMMAND_MEND_H

#include "meta/command/command.h"
#include "meta/tables/replication/command_link.h"

struct command_again {
    struct command_bytes key;
    uint64_t version; /* its name */
    /* Unless this is 0, nothing is queued if the key's newest version has
     * another name. A store that orders versions by their arrival must not get
     * an old version after a new one. */
    uint64_t newest;
    unsigned what; /* META_OWED_NEW, META_OWED_TAGS and META_OWED_LOCK */
};
FIELD_LIST(again, FIELD_KEY(key), FIELD_U64(version, 1, INT64_MAX),
           FIELD_U64(newest, FIELD_SIGNED),
           FIELD_U8(what, 1, META_OWED_NEW | META_OWED_TAGS | META_OWED_LOCK))
/* Queues a version for replication, if it still exists. The sender asks the
 * remote before it sends any bytes. Fails with ERR_NO_BUCKET. */
struct command_owed_again {
    struct command_bytes bucket;
    struct command_again again;
    uint64_t time_ms;
};
FIELD_LIST(owed_again, FIELD_BUCKET(bucket), FIELD_STRUCT(again, again),
           FIELD_TIME(time_ms))

/* Records whether the destination lacks a version that is not queued, if that
 * still exists. No transfer ends the record, because that of a scan also
 * succeeds if the destination passes over the version. Fails with
 * ERR_NO_BUCKET. */
struct command_replica_lacking {
    struct command_bytes bucket, key;
    uint64_t version; /* its name */
    bool lacking;
};
FIELD_LIST(replica_lacking, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_U64(version, 1, INT64_MAX), FIELD_BOOL(lacking))

enum command_mark {
    /* The version is accepted when it next arrives, even if it was made in this
     * bucket or removed from it. Its row in the table "replica" has the version
     * number 0 until then. */
    MARK_EXPECTED,
    /* The version is refused for ever. Its row has META_REMOVED_FOR_EVER as the
     * time of its removal. */
    MARK_ERASED,
    MARKS
};
#define META_REMOVED_FOR_EVER ((uint64_t)INT64_MAX)
/* Marks the version with this site, origin and time. It changes nothing if
 * that replica is here, or is marked as erased. Fails with ERR_NO_BUCKET. */
struct command_replica_mark {
    struct command_bytes bucket, key;
    uint64_t site, origin, modified_ms;
    enum command_mark mark;
};
FIELD_LIST(replica_mark, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_U64(site, 1, INT64_MAX),
           FIELD_U64(origin, 1, META_OWED_REMOVAL - 1),
           FIELD_U64(modified_ms, 0, REPLICA_TIME_MAX),
           FIELD_U8(mark, 0, MARKS - 1))

#endif
