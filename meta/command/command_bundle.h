/* command_bundle.h: commands for object bodies that share a chunk.
 *
 * The row of such a body has a manifest of version 3 (object/manifest.h), which
 * names a run of one chunk and the body's slice of that chunk. The catalogue
 * reads only the fields of the manifest that this file exposes.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_BUNDLE_H
#define GODWIT_META_COMMAND_BUNDLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct command;
struct command_bytes;
struct meta_content;

/* The most bodies that one command may move, and therefore that a chunk may
 * hold. Applying such a command takes up to 20 ms and blocks all others. */
#define META_BUNDLE_BODIES_MAX 1000

/* Used instead of a chunk's percentage of dead space if part of the chunk was
 * erased, so that it ranks above all others. */
#define META_HOLLOW_ERASED 101
/* A chunk that holds the old bytes of a recoded body counts as having at least
 * this percentage of dead space. Such chunks are rewritten hourly, not at once.
 */
#define META_HOLLOW_RECODED 49

struct command_slice {
    uint32_t at, bytes;
    uint64_t crc64;
};

/* Returns true if the manifest has a slice. */
bool command_is_slice(const struct command_bytes *manifest);
/* These three take a manifest with a slice. The first returns the slice, the
 * second the chunk's uncompressed size, and the third replaces the slice. */
struct command_slice command_slice_get(const uint8_t *manifest);
uint32_t command_slice_of(const uint8_t *manifest);
void command_slice_set(uint8_t *manifest, const struct command_slice *slice);

struct command_bundled {
    uint64_t body;
    uint64_t run_hi, run_lo;    /* its current run */
    struct command_slice slice; /* its slice of the new chunk */
};

/* Moves bodies to slices of one new chunk, skipping any whose run has changed.
 * @content is the new manifest of any one of them. All bodies must be in one
 * partition. Fails with ERR_PRECONDITION if every body was skipped. */
void command_bundle_move(struct buf *out, const struct meta_content *content,
                         const struct command_bundled *bodies, size_t count,
                         uint64_t time_ms);
/* Records that a slice of a chunk is dead space because its put was refused.
 * @partition is the catalogue partition. */
void command_bundle_hole(struct buf *out, unsigned partition,
                         const struct meta_content *content, uint64_t time_ms);

/* Gets the @i-th body of a decoded BUNDLE_MOVE. */
void command_bundled_at(const struct command *c, uint32_t i,
                        struct command_bundled *out);

#endif
