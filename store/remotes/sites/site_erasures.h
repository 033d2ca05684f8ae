/* site_erasures.h: has a cluster that returns to a site group erase what the
 * group has erased, before it is a site again.
 *
 * The cluster lists its buckets, and each site says which of those versions its
 * erasures cover. A version stays if any site still has it. Whatever is left
 * over falls to the check with which each link begins. docs/internals/WIRE.md
 * has the route.
 *
 * The question has three u64: the bucket's site id, the time from which
 * erasures bind the asker, and the most by which the other clock is ahead
 * (signed). Each version follows with a text key, u64 name, time, site and
 * number, and its metadata as a blob of attrs. The answer has a u64 time, a u8
 * that is 1 if the bucket has erasures, and a u8 for each version: 0 unknown, 1
 * erased and the key has a current object, 2 erased, or 3 present.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_ERASURES_H
#define GODWIT_STORE_SITE_ERASURES_H

#include <stddef.h>

struct buf;
struct err;
struct s3_client;
struct site_items;
struct site_join;
struct store;

struct site_return {
    struct store *store;
    const struct site_join *join;
    struct s3_client *client; /* of the site that is joined */
    const char *cluster;      /* its id */
    const struct site_items *here, *there;
};
/* It takes what it can. If it may have missed some, it says why in @missed. */
void site_erasures_take(const struct site_return *r, struct err *missed);

/* Appends the answer to the question at @p, which is about @bucket. */
int site_erasures_answer(struct store *store, const char *bucket, const void *p,
                         size_t len, struct buf *out, struct err *err);

#endif
