/* marks.h: what a drive remembers of the catalogue's history, and what may be
 * deleted on that evidence.
 *
 * For each partition, a drive keeps the latest point that it has seen
 * (meta/tables/history/command_timeline.h). If the catalogue has passed through
 * all these points, its history covers the time in which the drive's shards
 * were written. A shard that it does not know then belongs to no object. A
 * point that the catalogue lacks stays on the drive until an operator gives it
 * up, so that the right catalogue is recognized if it comes back.
 *
 * The marks are the drive's note (node/shard_store.h):
 *
 *   u8   version, 1
 *   u8   flags: 1 if the drive may have orphans from before it had marks, 2 if
 *        a single server wrote them while its mirror was not kept
 *   u64  how many runs the catalogue had forgotten when the drive last had no
 *        orphans
 *   for each point: u8 partition, u64 timeline, u64 index of the last change,
 *        u64 era
 *
 * There is one point for each partition, up to five more that the catalogue
 * lacks, and one of an earlier era until a restore is accepted. A drive that
 * has shards but no valid note keeps its orphans until an operator frees them.
 *
 * Pure functions, except for marks_compare. Threads: any.
 */
#ifndef GODWIT_STORE_MARKS_H
#define GODWIT_STORE_MARKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/history/meta_timeline.h"

struct buf;
struct err;
struct meta;
struct meta_witness;
struct object_orphans;

/* So many lacking points of one partition are kept. One is enough to keep the
 * drive in doubt; more let an operator try several catalogues. */
#define MARKS_LACKING_MAX 4
/* A crash leaves one orphan for each upload that was in progress. Up to this
 * many, or 1% of a drive's shards, need no other explanation. */
#define MARKS_ORPHANS_USUAL 256

struct mark {
    struct meta_point point;
    bool lacking; /* the catalogue has not passed it; not stored */
};

struct marks {
    /* The drive had shards before it had marks, and may still have orphans from
     * that time. */
    bool unproven;
    /* The points were noted while a single server's mirror was not kept. */
    bool unmirrored;
    /* The value of meta_runs_forgotten up to which the drive has no orphans. */
    uint64_t forgotten;
    struct mark *items;
    size_t count;
};

/* Reads a drive's @note. An empty or invalid one gives no points, and marks
 * that are unproven unless the drive @was_empty. */
void marks_decode(const struct buf *note, bool was_empty, struct marks *out);
void marks_encode(const struct marks *m, struct buf *out);
void marks_free(struct marks *m);
/* Asks the catalogue which of the points it lacks. */
int marks_compare(struct marks *marks, struct meta *meta, struct err *err);

/* Replaces the points that the catalogue has passed by the @count points of
 * @now. While a restore @may_be_undone, each partition's first point of an
 * earlier era stays, since marks_witness needs it for the old catalogue.
 * Returns false if that changed nothing. */
bool marks_advance(struct marks *m, const struct meta_point *now, size_t count,
                   bool may_be_undone);
/* Gives up the lacking points, and the doubt of an unproven drive. */
void marks_accept(struct marks *m);

/* Returns a number that identifies the lacking points, or 0 if there is none.
 */
uint64_t marks_evidence(const struct marks *m);
/* Adds to @out, which has an element for each partition, how far a voter's log
 * must reach. Of several eras the oldest counts, because a restore that has not
 * been accepted yet may be undone. */
void marks_witness(const struct marks *m, struct meta_witness *out);
/* Returns true if a point is lacking although no restore or recovery lies
 * between it and the catalogue of the @count points @now. */
bool marks_show_rollback(const struct marks *m, const struct meta_point *now,
                         size_t count);

/* Returns the first era that the drive has seen after that of the catalogue, or
 * 0. Its restore was undone. */
uint64_t marks_undone_era(const struct marks *m, const struct meta_point *now,
                          size_t count);

/* Returns true if the marks and the deletions that the drive may have missed
 * explain the orphans that were @found. @forgotten is meta_runs_forgotten. */
bool marks_explain(const struct marks *m, const struct object_orphans *found,
                   uint64_t forgotten);

#endif
