/* command_doubt.h: records that the catalogue and the drives do not fit each
 * other, until an operator has decided.
 *
 * A doubt is about the catalogue as a whole or about one drive, and each has at
 * most one. It is open until the operator resolves it. A drive's resolved doubt
 * permits that drive's server to delete the shards that the catalogue does not
 * know. When it has done so, the server has the doubt forgotten.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_DOUBT_H
#define GODWIT_META_COMMAND_DOUBT_H

#include "meta/command/command.h"

#define META_FORMAT_DOUBTS 9 /* of the program; timelines came with them */

/* Stands in place of a drive's id. No drive has this one. */
#define DOUBT_OF_CATALOGUE 0xffff

/* A doubt never replaces an open one of a higher kind. */
enum doubt_kind {
    /* The drive has unknown shards that nothing explains. They are kept. */
    DOUBT_ORPHANS = 1,
    /* The drive has seen changes that the catalogue lacks. While such a doubt
     * is open, or one of the next kind, no server deletes anything. */
    DOUBT_HISTORY,
    DOUBT_RESTORED, /* the catalogue was restored or recovered */
};

/* Opens a doubt about @drive. @evidence identifies what was found: raising a
 * doubt again with the same kind and evidence changes nothing. */
void command_doubt_raise(struct buf *out, uint16_t drive, enum doubt_kind kind,
                         uint64_t evidence, uint64_t time_ms);
/* Resolves all open doubts. */
void command_deletion_resume(struct buf *out, uint64_t time_ms);
/* Removes the doubt about @drive, if it still has this @evidence. */
void command_doubt_forget(struct buf *out, uint16_t drive, uint64_t evidence);

#endif
