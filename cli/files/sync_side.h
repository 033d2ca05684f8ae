/* sync_side.h: lists the source or the target of a sync, sorted by name.
 *
 * Threads: the two sides of a sync may be listed at the same time.
 */
#ifndef GODWIT_CLI_SYNC_SIDE_H
#define GODWIT_CLI_SYNC_SIDE_H

#include "base/err.h"
#include "cli/files/sync_rule.h"

/* Why --delete leaves something that the source lacks, filters aside. */
enum sync_left {
    SYNC_LEFT_FOREIGN,
    SYNC_LEFT_PREFIX,
    SYNC_LEFT_MARKER,
    SYNC_LEFT_PART,
    SYNC_LEFT_BELOW_LINK,
    SYNC_LEFT_SPECIAL,
    SYNC_LEFT_REASONS
};

struct sync_side {
    const struct copy *c;
    const struct copy_place *place; /* its bucket is NULL for a folder */
    char *root;                     /* ends in '/', or is an empty prefix */
    _Atomic uint64_t *listed;       /* on both sides, for the progress */
    const char *source_root; /* of a target with --delete, and else NULL */
    /* sync_side_list sets these. */
    struct sync_entry *entries; /* those that the filter selects */
    size_t count;
    bool has_files; /* selected or not */
    struct {
        uint64_t count;
        char *first;
    } left[SYNC_LEFT_REASONS];
    int rc;
    struct err err;
};

/* Lists the side. An entry that cannot be read or named is told to the outcome.
 * @s->rc is set if the listing as a whole failed. A target folder that does not
 * exist is empty. */
void sync_side_list(struct sync_side *s);
void sync_side_free(struct sync_side *s);

/* These count what --delete leaves in the target @s, and print one note for
 * each reason. */
void sync_side_leave(struct sync_side *s, enum sync_left why, const char *name);
void sync_side_tell_left(const struct sync_side *s);

/* Returns the entry called @name, or NULL. */
const struct sync_entry *sync_side_find(const struct sync_side *s,
                                        const char *name);
/* Returns true if @name, or a folder in it, is itself an entry that is
 * @regular, or is not. Nothing is listed below one that is not, such as a link.
 */
bool sync_side_has_above(const struct sync_side *s, const char *name,
                         bool regular);

#endif
