/* going_back.h: carries later locks over to the earlier state that a restore
 * has made, and judges that state by the catalogues that know what came later.
 *
 * A restore must not end a retention or a legal hold, and must not undo an
 * erasure. Locks and protected versions are carried over (carry.h), and
 * erasures are merged (lost_erasures.h). What cannot be is reported. A restore
 * to a moment is a choice, and not the last resort that a backup is, so there
 * it is a reason to refuse.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_GOING_BACK_H
#define GODWIT_META_GOING_BACK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "meta/restore/window.h"

struct err;

/* What has been written to the earlier state. */
struct going_back_kept {
    uint64_t added, buckets; /* later ones that were carried over */
    uint64_t carried;        /* versions that got a later lock */
    uint64_t policies;       /* of buckets, likewise */
};

struct going_back {
    const char *made; /* the folder of the earlier state, which may change */
    unsigned partitions;
    bool is_choice;
    bool is_member; /* of a cluster, which the earlier state may predate */
    enum window_verdict window;
    /* The results, which start zeroed: */
    struct going_back_kept kept;
    uint64_t erased;   /* versions of the earlier state that stay erased */
    bool keyless;      /* later master keys could not be carried over */
    uint64_t unlocked; /* versions that would lose their protection */
    struct buf names;  /* of the first few of those */
    uint64_t erasure;  /* the number of one that would be undone, or 0 */
    bool compared;     /* a catalogue continues the earlier state, and shows: */
    uint64_t collected; /* runs of the earlier state that were deleted since */
    bool moved;         /* shards may be on other drives now */
    /* Private: */
    uint64_t steps, partial;
    bool was_refused;
    const char *giver; /* the last catalogue from which versions were added */
};

/* Compares with the catalogue in @dir. Its locks count if it continues the
 * earlier state, or if it @is_present and has changes which that state lacks.
 * It keeps @dir until the last call. Returns ERR_CORRUPT if that catalogue is
 * missing or damaged. Any other error is a failure to write the earlier state,
 * which then lacks locks that could have been kept. */
int going_back_add(struct going_back *g, const char *dir, bool is_present,
                   struct err *err);
/* Appends lines for the operator. */
void going_back_print(const struct going_back *g, struct buf *out);
/* Returns ERR_PRECONDITION, with the reason, if the restore must not be done.
 * With @incomplete, neither a gap nor data that is gone is a reason. */
int going_back_judge(const struct going_back *g, bool incomplete,
                     struct err *err);
void going_back_free(struct going_back *g);

#endif
