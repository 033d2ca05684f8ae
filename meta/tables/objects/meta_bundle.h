/* meta_bundle.h: finds shared chunks that are worth compacting.
 *
 * Several small objects can share one chunk, and each of them occupies a slice
 * of it. The slices of deleted objects are dead space until the chunk is
 * rewritten.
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
    /* The percentage of the chunk that is deleted data. It is
     * META_HOLLOW_ERASED if an erasure request has erased part of the chunk. */
    uint64_t share;
};

/* Lists up to @max shared chunks that consist of at least @share percent
 * deleted data, highest percentage first. @one is the partition to read
 * (meta_partition). Free the array with free(). */
int meta_hollow_list(struct meta *one, uint64_t share, size_t max,
                     struct meta_hollow **out, size_t *count, struct err *err);

/* Lists up to @max shared chunks that contain deleted data and were written
 * before @before_ms, oldest first. @after_hi is the paging cursor: a chunk is
 * listed only if the high half of its id (@hi) is above @after_hi. Free the
 * array with free(). */
int meta_hollow_older(struct meta *one, uint64_t after_hi, uint64_t before_ms,
                      size_t max, struct meta_hollow **out, size_t *count,
                      struct err *err);

struct meta_bundled {
    uint64_t body;
    uint8_t *manifest;
    size_t manifest_len;
};

/* Lists the object contents (bodies) that are still stored in a shared chunk.
 * @hi and @lo are the two halves of the chunk's id. Free the list with
 * meta_bundled_free. */
int meta_bundled_list(struct meta *one, uint64_t hi, uint64_t lo,
                      struct meta_bundled **out, size_t *count,
                      struct err *err);
/* Sets the manifest of each of the @count bodies in @list that is in a shared
 * chunk. The caller sets their ids, which are all of one partition. */
int meta_bundled_find(struct meta *m, struct meta_bundled *list, size_t count,
                      struct err *err);
void meta_bundled_free(struct meta_bundled *list, size_t count);

/* Like meta_garbage_list, but lists old chunks whose data has been rewritten
 * elsewhere. These chunks are kept only because backups of the catalogue may
 * refer to them. meta_garbage_list omits these chunks. */
int meta_kept_list(struct meta *m, uint64_t before_ms, size_t max,
                   struct meta_garbage **out, size_t *count, struct err *err);

#endif
