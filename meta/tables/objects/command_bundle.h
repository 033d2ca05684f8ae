/* command_bundle.h: commands for small objects that share one chunk.
 *
 * The data of an object is called its body. A body in a shared chunk has a
 * manifest in version 3 of the manifest encoding (object/manifest.h). The
 * manifest names the chunk, and the byte range ("slice") that the body occupies
 * in the chunk. The catalogue reads only some of the manifest's fields, and
 * this file gives access to those fields.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_BUNDLE_H
#define GODWIT_META_COMMAND_BUNDLE_H

#include "meta/tables/objects/command_object.h"

/* One command may move at most this many object bodies to a new shared chunk. A
 * shared chunk therefore holds at most this many bodies. Applying a command of
 * that size takes up to 20 ms, during which no other command is applied. */
#define META_BUNDLE_BODIES_MAX 1000

/* The shared chunks with the highest percentage of dead space are compacted
 * first. A chunk that holds erased data is recorded with this percentage. The
 * value is above 100, so such a chunk is compacted before all others. */
#define META_HOLLOW_ERASED 101
/* When an object in a shared chunk is re-encoded, the object's old bytes stay
 * in the chunk as dead space. To get the chunk compacted, the catalogue then
 * records that at least this percentage of the chunk is dead space. The value
 * is just below the threshold for immediate compaction (BUNDLE_HOLLOW), so the
 * chunk is compacted in the next hourly pass. */
#define META_HOLLOW_RECODED 49

struct command_slice {
    uint32_t at, bytes;
    uint64_t crc64;
};
FIELD_LIST(slice, FIELD_U32(at, 0, UINT32_MAX), FIELD_U32(bytes, 1, UINT32_MAX),
           FIELD_U64(crc64, FIELD_ANY))

/* Returns true if the manifest describes a slice of a shared chunk. */
bool command_is_slice(const struct command_bytes *manifest);
/* These three functions need a manifest that describes a slice.
 * command_slice_get returns the slice, command_slice_of returns the
 * uncompressed size of the whole chunk, and command_slice_set replaces the
 * slice. */
struct command_slice command_slice_get(const uint8_t *manifest);
uint32_t command_slice_of(const uint8_t *manifest);
void command_slice_set(uint8_t *manifest, const struct command_slice *slice);

struct command_bundled {
    uint64_t body;
    uint64_t run_hi, run_lo; /* its current run */
    /* The byte range that the object's data occupies in the new chunk. */
    struct command_slice slice;
};
FIELD_LIST(bundled, FIELD_U64(body, FIELD_ANY), FIELD_U64(run_hi, FIELD_ANY),
           FIELD_U64(run_lo, FIELD_ANY), FIELD_STRUCT(slice, slice))

/* Records that the data of several small objects (@bodies) was copied into one
 * new shared chunk. In each element of @bodies, @run_hi and @run_lo identify
 * the old location of the data (its run of chunks). The command skips a body
 * that is no longer stored at that location. @content describes the new chunk,
 * and can be the new manifest of any one of the bodies. All bodies must be in
 * the same partition. Fails with ERR_PRECONDITION if every body was skipped.
 *
 * BUNDLE_REWRITE is the same for a new chunk that has an index on the drives.
 * So the old chunks are not kept for backups of the catalogue. */
struct command_bundle_move {
    struct command_content content;
    uint64_t time_ms;
    struct command_list bodies; /* of struct command_bundled */
};
bool command_bundle_is_valid(const void *move);
FIELD_LIST(bundle_move, FIELD_STRUCT(content, content), FIELD_TIME(time_ms),
           FIELD_ITEMS(bodies, bundled, 1, META_BUNDLE_BODIES_MAX),
           FIELD_WHOLE("bodies", .valid = command_bundle_is_valid))

/* Records that a byte range ("slice") of a shared chunk is dead space. The
 * slice was written for a PUT that was then refused, so no object uses it.
 * @partition_id is 0, marked with the partition that records it
 * (partition_mark). */
struct command_bundle_hole {
    struct command_content content;
    uint64_t time_ms, partition_id;
};
static inline bool command_hole_is_valid(const void *p)
{
    const struct command_bundle_hole *c = p;

    return c->content.kind == COMMAND_MANIFEST &&
           command_is_slice(&c->content.bytes);
}
FIELD_LIST(bundle_hole, FIELD_STRUCT(content, content),
           FIELD_WHOLE("content", .valid = command_hole_is_valid),
           FIELD_TIME(time_ms),
           FIELD_U64(partition_id, FIELD_ANY, .role = AS_BODY))

#endif
