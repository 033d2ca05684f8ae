/* meta_bundle.h: finds shared chunks with dead space, and their live bodies.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_BUNDLE_H
#define GODWIT_META_META_BUNDLE_H

#include <stddef.h>
#include <stdint.h>

struct err;
struct meta;
struct meta_garbage;

struct meta_hollow {
    uint64_t hi, lo; /* the run */
    /* Percent of the chunk that is deleted data, or META_HOLLOW_ERASED. */
    uint64_t share;
};

/* Lists up to @max chunks of partition @one (meta_partition) with at least
 * @share percent of dead space, worst first. Free the array with free(). */
int meta_hollow_list(struct meta *one, uint64_t share, size_t max,
                     struct meta_hollow **out, size_t *count, struct err *err);

/* Lists up to @max chunks with any dead space that were written before
 * @before_ms and whose hi is above @after_hi, oldest first. Free the array with
 * free(). */
int meta_hollow_older(struct meta *one, uint64_t after_hi, uint64_t before_ms,
                      size_t max, struct meta_hollow **out, size_t *count,
                      struct err *err);

struct meta_bundled {
    uint64_t body;
    uint8_t *manifest;
    size_t manifest_len;
};

/* Lists the bodies with a slice of the run. Free with meta_bundled_free. */
int meta_bundled_list(struct meta *one, uint64_t hi, uint64_t lo,
                      struct meta_bundled **out, size_t *count,
                      struct err *err);
void meta_bundled_free(struct meta_bundled *list, size_t count);

/* Like meta_garbage_list, but lists the rewritten chunks that are kept for
 * backups of the catalogue, which that function leaves out. */
int meta_kept_list(struct meta *m, uint64_t before_ms, size_t max,
                   struct meta_garbage **out, size_t *count, struct err *err);

#endif
