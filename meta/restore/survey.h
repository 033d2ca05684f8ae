/* survey.h: compares a database that is about to become the catalogue with all
 * that has survived of other ones.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_SURVEY_H
#define GODWIT_META_SURVEY_H

#include "base/buf.h"
#include "meta/restore/losses.h"
#include "meta/restore/lost_erasures.h"
#include "meta/restore/new_era.h"
#include "meta/restore/undone.h"

struct survey {
    /* The folder of each partition of the new catalogue is below @made. NULL if
     * there is none, as when a server rejoins. */
    const char *made;
    const char *newest; /* the folder for survey_add_newest, or NULL */
    unsigned partitions;
    const struct root_keys *roots;
    /* The results, which start zeroed: */
    struct era_used *used; /* the caller's, one for each partition */
    struct undone *undone; /* the caller's */
    struct lost_erasures erasures;
    struct buf report;  /* lines for the operator */
    bool found_current; /* a survivor shows what happened after the backup */
    /* Private: */
    char *witness; /* the first survivor that has shown that, read in full */
};

/* Adds what the catalogue in the folder @dir has. What cannot be read is
 * reported, and is no error. */
void survey_add(struct survey *s, const char *dir);
/* Adds the newest state of the source that is called @name. Call it last. It
 * repeats no list of the report, and does not set @found_current. */
void survey_add_newest(struct survey *s, const char *name);
void survey_free(struct survey *s);

#endif
