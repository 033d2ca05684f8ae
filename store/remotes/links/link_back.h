/* link_back.h: makes and removes the other store's half of a two-way link.
 *
 * Only the other store knows where its remotes lead. So rules that are sent to
 * it name this bucket's site in the place of a remote, and it refuses them if
 * its bucket is linked to another site (docs/internals/WIRE.md).
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_BACK_H
#define GODWIT_STORE_LINK_BACK_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct meta_remote;
struct store;

#define LINK_BACK_TO "back-to-" /* and a site */
/* The message of that refusal. The other store recognizes it by its text. */
#define LINK_BACK_ELSEWHERE \
    "the destination bucket is already linked to a different bucket"

struct link_back {
    struct store *store;
    const struct meta_remote *remote;
    const char *there, *here; /* the two buckets */
    uint64_t site;            /* of @here */
};

/* Gives @there the rules @value (s3_replication_judge), with @here as their
 * destination. */
int link_back_put(const struct link_back *b, const struct buf *value,
                  struct err *err);
/* Sets *@exists to whether @there has a two-way link to a bucket that is named
 * like @here. */
int link_back_exists(const struct link_back *b, bool *exists, struct err *err);
/* Returns true if a listing shows that @there has no version. */
bool link_back_is_empty(const struct link_back *b);
/* Removes the two-way link from @there to @here, if there is one. Any other
 * link stays. */
int link_back_remove(const struct link_back *b, struct err *err);

#endif
