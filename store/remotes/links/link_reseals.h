/* link_reseals.h: tells `godwit reseal` which keys open a bucket's replicas.
 *
 * An empty backlog does not show that the replicas have the new bytes: a remote
 * may have refused them, been restored, or kept a version that was deleted
 * here. So the evidence is the remote's own listing, and the header of each
 * version that differs from this bucket's.
 *
 * The destination may be linked in turn. A question about a later *hop* is
 * passed on to it, and names the sites that it has been through, so that it
 * ends in a two-way link or a ring. docs/internals/WIRE.md has the answers.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_RESEALS_H
#define GODWIT_STORE_LINK_RESEALS_H

#include <stdint.h>

struct buf;
struct err;
struct meta_bucket;
struct store;

/* Each hop holds a worker of its store until the last one has answered. */
constexpr uint64_t LINK_RESEALS_HOPS_MAX = 8;

struct link_reseals_question {
    const char *bucket;
    const char *prefix;
    bool is_exact; /* @prefix is a whole key */
    /* Whether it asks about the destination's versions, and not the backlog. */
    bool lists;
    const char *after_key, *after_version; /* may be nullptr */
    uint64_t hop;
    const char *via; /* sites in decimal, each followed by a comma */
};

/* Appends the answer, which is a JSON object. The message of any error says why
 * the replicas cannot be vouched for. */
[[nodiscard]] int link_reseals_answer(struct store *store,
                                      const struct meta_bucket *bucket,
                                      const struct link_reseals_question *q,
                                      struct buf *out, struct err *err);

#endif
