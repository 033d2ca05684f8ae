/* meta_arrivals.h: walks over the current versions of one partition, and tells
 * when each was stored.
 *
 * No index orders versions by their arrival, because every upload would pay for
 * it. So the walk reads all rows below its prefix, and keeps none.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_ARRIVALS_H
#define GODWIT_META_META_ARRIVALS_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct meta;

/* It is valid only during the call that gets it. */
struct meta_arrival {
    const char *key;
    uint64_t size_bytes, modified_ms;
    uint64_t order; /* as in struct meta_list_entry */
    const uint8_t *attrs;
    size_t attrs_len;
};

struct meta_arrivals {
    const char *bucket, *prefix;
    const char *pattern; /* as in struct meta_list_query */
    size_t rows_max;
    /* Returns false to end the walk after this row. It may put a greater key
     * into the empty @leap. The rows before that key then go to @look_back,
     * from the last one, until that returns false. Neither may use the
     * catalogue. */
    bool (*visit)(void *arg, const struct meta_arrival *row, struct buf *leap);
    bool (*look_back)(void *arg, const struct meta_arrival *row);
    void *arg;
};

/* Visits the rows of the partition @one that follow the key in @after. It
 * leaves the last visited key there if more may follow, and otherwise empties
 * it. */
[[nodiscard]] int meta_arrivals_walk(struct meta *one,
                                     const struct meta_arrivals *asked,
                                     struct buf *after, struct err *err);

/* Gets a number that changes whenever an erasure in @bucket begins or gets on.
 */
[[nodiscard]] int meta_erasures_mark(struct meta *m, const char *bucket,
                                     uint64_t *out, struct err *err);

#endif
