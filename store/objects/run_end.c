#include "store/objects/run_end.h"

#include "base/err.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/object_put.h"
#include "store/store.h"

int run_end_check(struct store *store, enum deleter who, struct meta_run *runs,
                  size_t count, struct err *err)
{
    int rc = meta_runs_find_locally(store->meta, runs, count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        if (runs[i].named) {
            deletion_refuse(
                who, 0, "an object still needs the run %016llx%016llx",
                (unsigned long long)runs[i].hi, (unsigned long long)runs[i].lo);
            rc = err_set(err, ERR_CORRUPT, "an object still needs the data");
        }
    }
    return rc;
}

void run_end_put(struct store *store, struct object_put *put, bool stored)
{
    struct meta_run run = {.known = false};

    object_put_run(put, &run.hi, &run.lo);
    object_put_close(put, stored || run_end_check(store, DELETER_FAILED_UPLOAD,
                                                  &run, 1, NULL) != 0);
}
