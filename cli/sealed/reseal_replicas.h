/* reseal_replicas.h: finds out whether a reseal has reached the replicas.
 *
 * The bucket's link carries the new bytes, and the store answers for every
 * bucket that they reach (store/remotes/links/link_reseals.h).
 *
 * Threads: one at a time; it blocks.
 */
#ifndef GODWIT_CLI_RESEAL_REPLICAS_H
#define GODWIT_CLI_RESEAL_REPLICAS_H

#include <stdint.h>

#include "base/buf.h"

struct err;
struct reseal_how;

struct reseal_replicas {
    const struct reseal_how *how;
    const char *prefix;
    bool is_exact; /* @prefix is a whole key */
    /* Hears of each version whose replica may need an old key. */
    void (*on_left)(void *arg, const char *key, const char *version,
                    const char *why);
    /* Hears of other such replicas, which have no name here. */
    void (*on_others)(void *arg, const char *destination, uint64_t count,
                      const char *why);
    void *arg;

    /* The results. The caller frees the names, each of which ends in a NUL. */
    uint64_t left;
    struct buf confirmed;
};

/* Call it before anything changes. It fails unless each link on the way can
 * carry reseals. It sets *@can_tell to false for a store that does not know the
 * question, and so refuses a linked bucket itself. */
[[nodiscard]] int reseal_replicas_probe(const struct reseal_replicas *r,
                                        bool *can_tell, struct err *err);
/* Waits for the links as long as they make progress, and then compares. */
[[nodiscard]] int reseal_replicas_confirm(struct reseal_replicas *r,
                                          struct err *err);

#endif
