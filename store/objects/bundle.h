/* bundle.h: small bodies that are put at the same time share a chunk.
 *
 * If no write is running, a body is stored alone at once. Otherwise it is
 * queued, and the next writer takes all queued bodies that may share a chunk
 * (bundle_fill.h). So a body is never delayed just to fill a chunk, and chunks
 * get fuller as the load grows. No thread blocks on the queue.
 *
 * A body's manifest has the run, its slice of the chunk, and a checksum. So the
 * code that reads, repairs or moves runs needs no special case. Each body is
 * encrypted by its own key before it joins. store/jobs/bundles.c compacts
 * chunks that are largely deleted. Erasing one body means rewriting the others,
 * which is why a chunk is limited to 1 MiB and 1,000 bodies.
 *
 * The chunk counts as in flight (object_put.h) until the catalogue has accepted
 * or refused each of its bodies. If all other bodies, and with them the chunk,
 * were deleted before a body is committed, the catalogue refuses it with
 * ERR_BUSY (meta/apply/apply_bundle.c). The gateway still has the bytes, and
 * then stores that body alone.
 *
 * Threads: any, unless noted otherwise.
 */
#ifndef GODWIT_STORE_BUNDLE_H
#define GODWIT_STORE_BUNDLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "object/manifest.h"
#include "store/objects/bundle_fill.h"

struct buf;
struct bundle;
struct bundler;
struct err;
struct store;

struct bundler *bundler_new(struct store *store);
/* Frees @b, which may be NULL. Its queue must be empty. */
void bundler_free(struct bundler *b);

/* Returns true if bodies of this size may share chunks: --bundle must allow it,
 * and all servers must be able to read the format. */
bool bundle_wanted(const struct store *store, uint64_t bytes);

/* A body in the queue. The caller keeps it and its bytes until @done is called.
 */
struct bundle_body {
    struct bundle_kind kind;
    const void *bytes;
    uint32_t len;
    const uint64_t *crc64; /* the CRC64NVME of the bytes if known, or NULL */
    bool always; /* use a chunk even if no other body is in the queue */
    /* Called once, by a worker, in one of these cases:
     * - @status is 0 and @bundle is set: the body is durable. Continue with
     *   bundle_manifest and bundle_close.
     * - @bundle is NULL: the body was alone in the queue. Store it separately
     *   before returning, so that new bodies queue up meanwhile.
     * - ERR_BUSY: there is no memory for a chunk. Store the body separately.
     * - An error of object_put.h. */
    void (*done)(struct bundle_body *b, int status, const struct err *err);
    struct bundle *bundle;
    struct manifest_slice slice;
    struct list_node node;
};

/* Queues a body. Pass true for @works on a worker thread, which then writes the
 * queued bodies itself if no other thread is doing so. Returns false, and never
 * calls @done, if a worker is needed and none is free. */
bool bundle_put(struct bundler *b, struct bundle_body *body, bool works);

/* Append the manifest of the body's slice. */
void bundle_manifest(const struct bundle_body *body, struct buf *out);

/* Like store_put_close, for a body of @len bytes. Only a worker may pass false
 * for @stored. */
void bundle_close(struct bundle *b, uint32_t len, bool stored);

#endif
