/* meta_runs.h: looks up many runs at once. A run is the set of chunks that one
 * upload wrote.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_RUNS_H
#define GODWIT_META_META_RUNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct meta;

struct meta_run {
    uint64_t hi, lo;
    bool known; /* as in meta_run_known */
    bool named; /* as in meta_run_named */
};

/* Sets @known and @named in each of the @count @runs. */
int meta_runs_find(struct meta *m, struct meta_run *runs, size_t count,
                   struct err *err);

#endif
