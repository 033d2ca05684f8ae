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

/* Stands in place of a drive's id. No drive has this one. */
#define DOUBT_OF_CATALOGUE 0xffff
/* Likewise. While this doubt exists, open or resolved, the store changes
 * nothing outside itself (store/witness/standing.h). It has the lowest kind,
 * which pauses no deletion. */
#define DOUBT_OF_STANDING 0xfffe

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
struct command_doubt_raise {
    uint16_t drive;
    uint64_t evidence, time_ms;
    enum doubt_kind kind;
};
static inline bool command_doubt_is_valid(const void *p)
{
    const struct command_doubt_raise *c = p;

    return (c->kind == DOUBT_RESTORED) == (c->drive == DOUBT_OF_CATALOGUE);
}
FIELD_LIST(doubt_raise, FIELD_U16(drive, 0, UINT16_MAX),
           FIELD_U64(evidence, FIELD_ANY),
           FIELD_U8(kind, DOUBT_ORPHANS, DOUBT_RESTORED),
           FIELD_WHOLE("kind", .valid = command_doubt_is_valid),
           FIELD_TIME(time_ms))

/* The restore that began @era was undone, and with it what devices delivered
 * since. Records the periods from which readings may be missing, once for each
 * era. An era is the time of its restore. */
struct command_undone_add {
    uint64_t era, time_ms;
};
FIELD_LIST(undone_add, FIELD_U64(era, FIELD_SIGNED), FIELD_TIME(time_ms))

/* Resolves all open doubts. */
struct command_deletion_resume {
    uint64_t time_ms;
};
FIELD_LIST(deletion_resume, FIELD_TIME(time_ms))

/* Removes the doubt about @drive, if it still has this @evidence. */
struct command_doubt_forget {
    uint16_t drive;
    uint64_t evidence;
};
FIELD_LIST(doubt_forget, FIELD_U16(drive, 0, UINT16_MAX),
           FIELD_U64(evidence, FIELD_ANY))

#endif
