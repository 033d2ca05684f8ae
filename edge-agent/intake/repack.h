/* repack.h: unpacks gzip, zlib or zstd in small steps, and packs the same way.
 *
 * Source: RFC 1950, RFC 1952 and RFC 8878, through zlib and libzstd.
 * Threads: it belongs to its caller.
 */
#ifndef GODWIT_EDGE_REPACK_H
#define GODWIT_EDGE_REPACK_H

#include <stddef.h>
#include <stdint.h>

#include "edge-agent/intake/content_kind.h"

struct buf;
struct err;
struct repack;

constexpr size_t REPACK_STEP_BYTES = 16 * 1024;

struct repack *repack_new(enum content_kind kind);
void repack_free(struct repack *r); /* accepts NULL */

/* Takes some of the *@len bytes at *@p, moves past them, and appends at most
 * REPACK_STEP_BYTES to @out. After a full step, more may be due without input.
 * Returns ERR_BAD_INPUT for damage, and for a window of more than 8 MiB. */
[[nodiscard]] int repack_unpack(struct repack *r, const uint8_t **p,
                                size_t *len, struct buf *out, struct err *err);
/* Returns true if the input so far ends with a whole member or frame. */
bool repack_is_whole(const struct repack *r);
/* Appends what is ready of one member or frame, which @is_last ends. */
void repack_pack(struct repack *r, const struct buf *text, bool is_last,
                 struct buf *out);
/* Returns about how much memory it has taken, or will take to pack. */
size_t repack_memory(const struct repack *r);

#endif
