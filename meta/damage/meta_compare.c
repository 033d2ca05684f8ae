#include "meta/damage/meta_compare.h"

#include "base/err.h"
#include "meta/damage/meta_damage.h"
#include "meta/damage/meta_stops.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

/* Many round trips of the log, and short enough to keep a worker waiting. */
#define STOP_WAIT_MS 500

struct meta_log_place meta_compare_place(struct meta *m)
{
    struct meta_log_place place;

    pthread_mutex_lock(&m->apply_mutex);
    place = (struct meta_log_place){atomic_load(&m->db_era), m->applied};
    pthread_mutex_unlock(&m->apply_mutex);
    return place;
}

int meta_compare_read(struct meta *m, struct meta_log_place *at,
                      const uint8_t *cursor, size_t len, struct row_slice *out,
                      struct err *err)
{
    struct meta_db *db;
    uint64_t index;
    int rc;

    if (meta_damaged(m)) {
        return err_set(err, ERR_IO, META_STALLED_TEXT);
    }
    rc = meta_read_begin_at(m, at->index, STOP_WAIT_MS, &db, &index, err);
    if (rc != 0) {
        return rc;
    }
    /* The database cannot be replaced while a connection is out. */
    rc = atomic_load(&m->db_era) == at->era
             ? row_slice_read(db, cursor, len, out, err)
             : err_set(err, ERR_UNAVAILABLE, "its catalogue is of another era");
    meta_read_end(m, db);
    if (rc == 0) {
        at->index = index;
    }
    return rc;
}
