#include "meta/tables/objects/meta_runs.h"

#include "meta/read/meta_internal.h"

static int find_in(struct meta *one, bool current, struct meta_run *runs,
                   size_t count, struct err *err)
{
    struct meta_db *db;
    int rc = meta_read_begin_as(one, !current, &db, err);

    if (rc != 0) {
        return rc;
    }
    for (struct meta_run *r = runs; r < runs + count && rc == 0; r++) {
        if (r > runs && r->hi == r[-1].hi && r->lo == r[-1].lo) {
            *r = r[-1];
        } else if (!r->named) {
            struct query q =
                sql_open(db, err,
                         SQL("SELECT refs FROM run WHERE hi = ?1 AND lo = ?2",
                             U64(r->hi), U64(r->lo)));
            if (query_next(&q)) {
                r->known = true;
                r->named = column_u64(q.row, 0) > 0;
            }
            rc = query_close(&q);
        }
    }
    meta_read_end(one, db);
    return rc;
}

static bool all_named(const struct meta_run *runs, size_t count)
{
    while (count > 0 && runs[count - 1].named) {
        count--;
    }
    return count == 0;
}

static void set_all(struct meta_run *runs, size_t count, bool value)
{
    for (size_t i = 0; i < count; i++) {
        runs[i].known = runs[i].named = value;
    }
}

static int find(struct meta *m, bool current, struct meta_run *runs,
                size_t count, struct err *err)
{
    int rc = 0;

    set_all(runs, count, false);
    for (unsigned i = 0; i < meta_partitions(m) && !all_named(runs, count);
         i++) {
        rc = find_in(meta_partition(m, i), current, runs, count, err);
        if (rc != 0) {
            set_all(runs, count, true);
        }
    }
    return rc;
}

int meta_runs_find(struct meta *m, struct meta_run *runs, size_t count,
                   struct err *err)
{
    return find(m, true, runs, count, err);
}

int meta_runs_find_locally(struct meta *m, struct meta_run *runs, size_t count,
                           struct err *err)
{
    return find(m, false, runs, count, err);
}
