/* place.h: reads and writes the pieces (piece.h) in a bucket of an S3 store.
 *
 * Errors are those of client/s3_client.h, and name the object.
 *
 * Threads: one at a time, which may block.
 */
#ifndef GODWIT_STORE_FOLLOW_PLACE_H
#define GODWIT_STORE_FOLLOW_PLACE_H

#include <stdbool.h>

#include "store/follow/piece.h"

struct s3_client;

struct place {
    struct s3_client *client; /* the caller's */
    char *bucket, *prefix;
    /* If set, it is called before each request of the functions that list, and
     * an error ends them. */
    int (*between)(void *arg, struct err *err);
    void *arg;
    /* The store has refused to list versions, so old ones may be left. */
    bool hides_versions;
};

/* @path is BUCKET or BUCKET/PREFIX. Returns ERR_BAD_INPUT if it is not. */
int place_init(struct place *p, const char *path, struct err *err);
void place_free(struct place *p); /* accepts a zeroed one */
/* Returns the key of the piece @name, which the caller frees. */
char *place_key(const struct place *p, const char *name);

int place_put(struct place *p, const char *name, const struct buf *piece,
              struct err *err);
/* Replaces the bytes of @out. @version may be NULL. */
int place_get(struct place *p, const char *name, const char *version,
              struct buf *out, struct err *err);

struct chain {
    char id[CHAIN_ID_LEN + 1];
    bool readable; /* its labels are; otherwise only @has_head is known */
    bool has_head;
    bool complete;    /* the head and all bases are there */
    uint64_t made_ms; /* when the head was written, or 0 */
    uint64_t logs;    /* one more than the highest number of a log piece */
    bool has_gap;     /* a log piece is missing */
    struct piece_label last; /* of its last piece */
    /* For each partition, the index of the last change before the head. */
    uint64_t first_changes[META_PARTITIONS_MAX];
};
struct chains {
    struct chain *items; /* the caller frees them, even after a failure */
    size_t count;
};
/* Lists the chains from the oldest to the newest. With @versions, this includes
 * those of which only noncurrent versions are left. */
int place_chains(struct place *p, bool versions, struct chains *out,
                 struct err *err);
/* Returns ERR_CORRUPT if the store lacks the bucket, the head of @chain, one of
 * its @bases base pieces, or one of its first @logs log pieces. */
int place_check_chain(struct place *p, const char *chain, uint64_t bases,
                      uint64_t logs, struct err *err);
/* Deletes every version of every piece of @chain. It succeeds only once a
 * listing shows that nothing is left. */
int place_remove(struct place *p, const char *chain, struct err *err);

#endif
