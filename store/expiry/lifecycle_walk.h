/* lifecycle_walk.h: the walks (store/jobs/walker.h) of the job lifecycle.
 *
 * They apply a bucket's lifecycle rules and its policy. They propose to remove
 * what is due, and record for each other key when to look at it again
 * (meta/tables/expiry/meta_due.h). A bucket has up to three walks:
 *
 * - The first reads changed keys and due keys, in turns.
 * - The second reads all keys, once after each change of the rules. It leaves
 *   later uploads to the first, which goes on meanwhile.
 * - The third aborts unfinished uploads.
 *
 * A key that cannot be judged stays due, so the first walk tries it again.
 *
 * While the store has storage classes, every bucket is indexed in this way,
 * because a put may name a class. A key that needs a move stays due until the
 * transition job has moved it.
 *
 * Threads: that of lifecycle.c.
 */
#ifndef GODWIT_STORE_LIFECYCLE_WALK_H
#define GODWIT_STORE_LIFECYCLE_WALK_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct classes;
struct err;
struct store;
struct meta_bucket;
struct metric;
struct walker;

/* The walker's argument. */
struct lifecycle_walks {
    struct store *store;
    const struct classes *classes; /* NULL: none */
    /* Asked before each page and proposal. */
    bool (*stopping)(void *arg, const struct meta_bucket *bucket);
    /* Asked before anything is removed. If it refuses, the key stays due. Each
     * walk asks once for each value of @round. */
    bool (*may_expire)(void *arg, const struct meta_bucket *bucket);
    uint64_t round;
    /* The bucket's policy has ended versions that are to leave a receipt. */
    int (*erase_ended)(void *arg, const char *bucket, struct err *err);
    void *arg;
    struct metric *looked, *expired; /* versions */
    struct metric *aborted;          /* uploads */
    atomic_bool moves; /* out: a version is due for the transition job */
};

/* Adds the walks that @bucket needs. */
void lifecycle_walks_add(struct walker *walker,
                         const struct meta_bucket *bucket);
/* Sets *@is_due if the walk for new rules has not ended in @bucket. */
int lifecycle_scan_is_due(struct store *store, const struct classes *classes,
                          const struct meta_bucket *bucket, bool *is_due,
                          struct err *err);

#endif
