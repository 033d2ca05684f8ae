/* away_slice.h: several small parts of one version in one remote object.
 *
 * A cloud bills by the request, and devices send parts of 1 MiB. So adjacent
 * small parts are joined, and uploaded as the sealed bytes of one row of the
 * table "away" (command_away.h). Each part's manifest is a *slice*: it has the
 * id and the data key of the whole, its own place in @offset and @bytes, and
 * the size of the whole in @object_bytes. The whole is a single piece.
 *
 * Different versions never share one, so an erasure deletes all of it.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_AWAY_SLICE_H
#define GODWIT_META_AWAY_SLICE_H

#include "meta/tables/classes/command_away.h"

static inline bool away_slice_is(const struct meta_away *a)
{
    return a->sealed && a->object_bytes > 0;
}

/* Makes @a describe the whole, if it is a slice. */
static inline void away_slice_widen(struct meta_away *a)
{
    if (away_slice_is(a)) {
        a->bytes = a->object_bytes;
        a->offset = a->object_bytes = 0;
    }
}

#endif
