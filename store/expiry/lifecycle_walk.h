/* lifecycle_walk.h: of lifecycle.c: one bucket, gone by its rules.
 *
 * Those of its lifecycle, and its policy. Proposes to let go of what is due,
 * and says of each other key when to look at it again
 * (meta/tables/expiry/meta_due.h), so the next walk reads but what is due by
 * then, or has changed. Only when the rules are others than before all versions
 * are gone through.
 *
 * While the store has storage classes, every bucket is indexed in this way,
 * because a put may name a class. A key that needs a move stays due until the
 * transition job has moved it.
 *
 * Threads: that of lifecycle.c.
 */
#ifndef GODWIT_STORE_LIFECYCLE_WALK_H
#define GODWIT_STORE_LIFECYCLE_WALK_H

#include <stdbool.h>
#include <stdint.h>

struct classes;
struct err;
struct store;
struct meta_bucket;
struct metric;
struct s3_lifecycle;
struct s3_replication;
struct store_policy;

struct lifecycle_walk {
    struct store *store;
    const struct meta_bucket *bucket;
    const struct s3_lifecycle *rules;   /* may be empty */
    const struct store_policy *policy;  /* NULL: none */
    const struct s3_replication *links; /* NULL: none */
    const struct classes *classes;      /* NULL: none */
    uint64_t now_ms; /* the cluster's time, for uploads; versions go by that of
                        their partition */
    bool (*stopping)(void *arg); /* asked before each page and proposal */
    /* Asked before anything is removed. If it refuses, the key stays due. */
    bool (*may_expire)(void *arg);
    /* All versions of a partition, @total, are gone through by new rules. */
    void (*begins)(void *arg, uint64_t total);
    void (*did)(void *arg); /* one version was looked at */
    void *arg;
    struct metric *looked, *expired; /* versions */
    struct metric *aborted;          /* uploads */
    bool erases; /* out: the policy has ended what is to leave a receipt */
    bool moves;  /* out: a version is due for the transition job */
};

/* ERR_BUSY: it was asked to stop. What the catalogue gives; the rest of the
 * bucket is for the next walk. */
int lifecycle_walk(struct lifecycle_walk *w, struct err *err);

#endif
