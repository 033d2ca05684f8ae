/* meta_runs.h: what the catalogue knows of runs. A run is the set of chunks
 * that one upload wrote.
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
    uint64_t hi, lo; /* the id of any of its chunks, without the low 24 bits */
    bool known;      /* an object, a part or the garbage list refers to it */
    bool named;      /* an object or a part does, so its bytes are needed */
};

/* Sets @known and @named in each of the @count @runs. An error sets both, so
 * that the caller deletes nothing. */
int meta_runs_find(struct meta *m, struct meta_run *runs, size_t count,
                   struct err *err);
/* The same in this server's copy, without a read barrier. */
int meta_runs_find_locally(struct meta *m, struct meta_run *runs, size_t count,
                           struct err *err);

#endif
