/* command_mend.h: the commands with which the check of a link
 * (store/links/link_check.h) has versions replicated again.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_MEND_H
#define GODWIT_META_COMMAND_MEND_H

#include "meta/command/command.h"

#define META_FORMAT_MEND 9 /* of the program */

struct command_again {
    const char *key;
    uint64_t version; /* its name */
    /* Unless this is 0, nothing is queued if the key's newest version has
     * another name. A store that orders versions by their arrival must not get
     * an old version after a new one. */
    uint64_t newest;
    unsigned what; /* META_OWED_NEW, META_OWED_TAGS and META_OWED_LOCK */
};
/* Queues a version for replication, if it still exists. The sender asks the
 * remote before it sends any bytes. Fails with ERR_NO_BUCKET. */
void command_owed_again(struct buf *out, const char *bucket,
                        const struct command_again *a, uint64_t time_ms);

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
/* Marks the version with the site, origin and time of @r. It changes nothing if
 * that replica is here, or is marked as erased. Fails with ERR_NO_BUCKET. */
void command_replica_mark(struct buf *out, const char *bucket, const char *key,
                          const struct command_replica *r,
                          enum command_mark mark);

#endif
