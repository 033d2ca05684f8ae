/* Whether the catalogue knows a run (meta.h). */
#include "meta/read/meta_internal.h"

/* Sets *@refs to the number of rows that name the run, or leaves it alone. */
static int find_in(struct meta *one, bool current, uint64_t hi, uint64_t lo,
                   int64_t *refs, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = current ? meta_read_begin(one, &db, err)
                     : meta_readers_take(meta_readers_of(one), &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_RUN_GET);
    bind_u64(s, 1, hi);
    bind_u64(s, 2, lo);
    if (meta_read_step(db, s, &rc, err) == 1) {
        *refs = sqlite3_column_int64(s, 0);
    }
    meta_read_end(one, db);
    return rc;
}

/* Sets *@found if a partition has the run with at least @refs_min names. */
static int find(struct meta *m, bool current, uint64_t hi, uint64_t lo,
                int64_t refs_min, bool *found, struct err *err)
{
    int64_t refs = -1;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0 && refs < refs_min;
         i++) {
        rc = find_in(meta_partition(m, i), current, hi, lo, &refs, err);
    }
    *found = rc != 0 || refs >= refs_min;
    return rc;
}

int meta_run_find(struct meta *m, bool current, uint64_t hi, uint64_t lo,
                  bool *known, struct err *err)
{
    return find(m, current, hi, lo, 0, known, err);
}

bool meta_run_known(struct meta *m, uint64_t hi, uint64_t lo)
{
    bool known;

    find(m, true, hi, lo, 0, &known, NULL);
    return known;
}

bool meta_run_named(struct meta *m, uint64_t hi, uint64_t lo)
{
    bool named;

    find(m, true, hi, lo, 1, &named, NULL);
    return named;
}
