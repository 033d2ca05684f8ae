/* link_walk.h: queues the versions that a bucket had before it was linked,
 * and those that earlier rules have skipped.
 *
 * The catalogue records the key that a walk has reached, so any server can
 * continue it.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_WALK_H
#define GODWIT_STORE_LINK_WALK_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

struct link_walk {
    struct meta *part; /* the partition that is scanned */
    const char *bucket;
    uint64_t id;  /* s3_replication_walk */
    bool second;  /* it fills the bucket's second queue */
    bool unsent;  /* it queues only versions that earlier rules have skipped */
};

/* Queues one page of the versions whose keys follow @reached. */
int link_walk_page(const struct link_walk *w, const char *reached,
                   struct err *err);
/* Closes the second queue to new changes. The id of @w must be 0. */
int link_walk_close(const struct link_walk *w, struct err *err);

#endif
