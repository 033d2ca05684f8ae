/* content_kind.h: tells by its first bytes how redaction must treat content.
 *
 * The bytes decide, and not a name or a type, because most programs send none.
 *
 * Threads: any; it is pure.
 */
#ifndef GODWIT_EDGE_CONTENT_KIND_H
#define GODWIT_EDGE_CONTENT_KIND_H

#include <stddef.h>

/* A tar header, or three packets of an MPEG transport stream. */
constexpr size_t CONTENT_HEAD_BYTES = 512;

enum content_kind {
    CONTENT_PLAIN, /* none of the others */
    CONTENT_MEDIA, /* a picture, a video or a sound */
    CONTENT_GZIP,
    CONTENT_ZLIB,
    CONTENT_ZSTD,
    CONTENT_ARCHIVE, /* or a compression that the agent cannot undo */
};

/* @head has the first CONTENT_HEAD_BYTES, or fewer if those are all. */
enum content_kind content_kind_of(const void *head, size_t len);

#endif
