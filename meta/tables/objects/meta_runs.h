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

/* What the list of garbage says of a run. All is 0 if it is not listed. */
struct meta_run_garbage {
    uint64_t since_ms; /* the cluster's time at which it became garbage */
    bool
        has_erased_bytes; /* it is a shared chunk, with some that were erased */
    /* It is old enough to be what an object has left behind when it moved into
     * the zones of a residency rule (meta_residency.h). */
    bool may_be_outside_zones;
};
/* It reads this server's copy, as do the functions below. */
int meta_run_garbage(struct meta *m, const struct meta_run *run,
                     struct meta_run_garbage *out, struct err *err);

/* Gives the present manifest of @body; the caller frees it. Returns
 * ERR_NOT_FOUND if @body was deleted, or is not stored as a single run. */
int meta_body_manifest(struct meta *m, uint64_t body, uint8_t **manifest,
                       size_t *len, struct err *err);

/* Where the bytes of one part of a multipart object are. */
struct meta_extent {
    uint64_t offset, size_bytes;
    const char *check; /* as in struct meta_part, but "" for none */
    bool is_inline;    /* @content is the bytes, and not their manifest */
    const uint8_t *content;
    size_t content_len;
};
/* Calls @fn, in order, for the parts of @body that follow the part @after,
 * begin before the offset @end, and are not empty. */
int meta_extents_each(struct meta *m, uint64_t body, uint32_t after,
                      uint64_t end,
                      void (*fn)(void *arg, const struct meta_extent *part),
                      void *arg, struct err *err);

#endif
