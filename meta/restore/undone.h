/* undone.h: records the times from which a restore may have lost readings.
 *
 * A device forgets what it has delivered. A catalogue that has survived shows
 * the exact times. If none is known to be complete, they follow from the
 * devices' last reports. All go by the devices' clocks.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_UNDONE_H
#define GODWIT_META_UNDONE_H

#include "meta/db/meta_db.h"
#include "meta/restore/meta_rebuild.h"

struct undone {
    meta_readings_span_f span;
    uint64_t as_of_ms; /* the new catalogue has the changes up to this time */
    bool incomplete;   /* more may be lost than the survivors have shown */
    struct undone_row *rows;
    size_t count;
    struct undone *rest; /* the estimate of what no survivor has shown */
    uint64_t made_ms;    /* when such an estimate was made */
};

/* Makes the first estimate from the new catalogue in the folder @made. Call it
 * first, while that still has its own devices and their reports. */
[[nodiscard]] int undone_begin(struct undone *u, const char *made,
                               struct err *err);
/* Adds the readings that a partition of @old has, and that of @made lacks.
 * Unless @old @continues @made, its older versions may just be deleted. */
int undone_add(struct undone *u, struct meta_db *old, struct meta_db *made,
               bool continues, struct err *err);
/* Limits the estimate to what may have come after @old. That is a whole
 * catalogue which descends from the new one, and undone_add has read it. */
void undone_narrow(struct undone *u, struct meta_db *old);
/* Writes all to @db, the first partition. */
int undone_record(const struct undone *u, struct meta_db *db, uint64_t now_ms,
                  struct err *err);
void undone_free(struct undone *u);

#endif
