#include "meta/read/meta_runs.h"

#include "meta/read/meta_internal.h"

static int find_in(struct meta *one, struct meta_run *runs, size_t count,
                   struct err *err)
{
    struct meta_db *db = NULL;
    int rc = meta_read_begin(one, &db, err);

    for (struct meta_run *r = runs; r < runs + count && rc == 0; r++) {
        sqlite3_stmt *s;
        if (r > runs && r->hi == r[-1].hi && r->lo == r[-1].lo) {
            *r = r[-1];
        } else if (!r->known) {
            s = meta_db_stmt(db, STMT_RUN_GET);
            bind_u64(s, 1, r->hi);
            bind_u64(s, 2, r->lo);
            r->known = meta_read_step(db, s, &rc, err) == 1;
            r->named = r->known && column_u64(s, 0) > 0;
        }
    }
    meta_read_end(one, db);
    return rc;
}

int meta_runs_find(struct meta *m, struct meta_run *runs, size_t count,
                   struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < count; i++) {
        runs[i].known = runs[i].named = false;
    }
    for (unsigned i = 0; i < meta_partitions(m) && count > 0 && rc == 0; i++) {
        rc = find_in(meta_partition(m, i), runs, count, err);
    }
    return rc;
}
