/* census.h: whether the mirrors that a restore has read must include every
 * write that a cluster has acknowledged.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MIRROR_CENSUS_H
#define GODWIT_STORE_MIRROR_CENSUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

/* The cluster as one server last knew it. @servers is 0 if it did not. */
struct census_size {
    uint64_t servers, voters;
};

struct census_server {
    bool is_read; /* its mirror, in all partitions */
    struct census_size knows;
};

/* @own is what the restoring server knows, and @all are the @count servers that
 * the restored catalogue lists. Returns ERR_PRECONDITION if a mirror that was
 * not read may have later writes. */
int census_judge(struct census_size own, const struct census_server *all,
                 size_t count, struct err *err);

#endif
