/* bundle_fill.h: which small bodies may share a chunk, and when it is to be
 * emptied.
 *
 * All bodies of a chunk are stored and moved together, so they want the same:
 * one code, one set of zones, compressed or not; and their rows are in one
 * partition of the catalogue, which counts who names the chunk.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_BUNDLE_FILL_H
#define GODWIT_STORE_BUNDLE_FILL_H

#include <stdbool.h>
#include <stdint.h>

#include "erasure/geometry.h"

/* Erasing one body costs that all others are written anew, so a chunk ends
 * here. */
#define BUNDLE_BYTES_MAX ((uint32_t)1 << 20)
/* Larger bodies fill the pieces of a chunk by themselves. */
#define BUNDLE_BODY_MAX ((uint32_t)256 << 10)
/* Below, a row of the catalogue takes no more than a slice does. */
#define BUNDLE_BODY_MIN ((uint32_t)512)
/* Hundredths that are nobody's from which on it is emptied: for each byte that
 * is freed one is copied then. */
#define BUNDLE_HOLLOW 50
/* How long a chunk stays that was rewritten without an index, so that a backup
 * of the catalogue of this age finds the objects that were moved. It is no less
 * than any --gc-delay. */
#define BUNDLE_KEEP_MS ((uint64_t)7 * 86400000)

struct bundle_kind {
    struct ec_policy policy;
    uint32_t realm;
    unsigned partition;
    bool compress;
};

bool bundle_kind_same(const struct bundle_kind *a, const struct bundle_kind *b);

/* A chunk that is filled; zeros: empty. */
struct bundle_fill {
    struct bundle_kind kind; /* of its first body */
    uint32_t bytes, count;
};

/* Add a body if it may go into the chunk; false if not. */
bool bundle_fill_add(struct bundle_fill *f, const struct bundle_kind *kind,
                     uint32_t bytes);

/* Returns true if another chunk is to be written at once, when @writing chunks
 * of the same kind are being written and @waiting_bytes are queued. Writes that
 * have taken more than BUNDLE_STALL_MS do not count: their drives may hang,
 * while another chunk may go to other drives. */
#define BUNDLE_STALL_MS 200
bool bundle_starts(unsigned writing, uint64_t waiting_bytes);

/* Returns how many bytes a shared chunk keeps out of the row of a body of
 * @bytes. The row then describes a slice instead, which is not free. */
uint64_t bundle_saving(uint64_t bytes);

/* Returns true if bodies that could stand in rows cost less in a shared chunk,
 * while the savings of those being put add up to @saving_bytes. Every server of
 * a cluster writes a row four times: to its log, WAL, database and mirror. But
 * a chunk costs a round of syncs and a page of each shard, so it must not be
 * too small. Measured: bench/results/requests.md. */
#define BUNDLE_PAYS_BYTES ((uint64_t)56 << 10) /* 16 bodies of 4 KiB */
bool bundle_pays(bool cluster, uint64_t saving_bytes);

#endif
