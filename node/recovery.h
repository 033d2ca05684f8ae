/* recovery.h: rebuilds a drive's state in memory from its segment files.
 *
 * Segments are read in sequence order, from their footers. A segment without a
 * footer is scanned record by record, and is never appended to again. Its last
 * records are rewritten before they are trusted, because they may be only in
 * the page cache, and after a failed sync no later sync would write them.
 *
 * Segments that the cache of footers covers are compared with it only for a
 * limited time. If one of them contradicts the cache, the whole drive is read
 * without it.
 *
 * A scan does not end at the first damaged record, but looks up to 8 MiB
 * further, so that one bad sector does not hide what follows. Records carry
 * their segment's random salt, so a user's bytes are never mistaken for one.
 *
 * Threads: none of its own.
 */
#ifndef GODWIT_NODE_RECOVERY_H
#define GODWIT_NODE_RECOVERY_H

#include <stdatomic.h>

#include "node/volume.h"

/* Bytes that a drive's writer leaves between two syncs. */
#define RECOVERY_UNSYNCED_MAX ((uint64_t)41 << 20)

struct recovery_options {
    const struct drive_ops *ops;
    const char *dir;
    uint16_t drive;
    const uint8_t *cluster; /* 16 bytes */
    /* Parts that give read errors are skipped, and noted in segment.unread if
     * they may hide a record. Otherwise they are ERR_IO, as another try may
     * read them. */
    bool tolerate;
    bool anew; /* discard the cache of footers, and read every segment */
    uint32_t cache_from_segments; /* as in struct shard_store_options */
    uint64_t confirm_ms;          /* the same */
    uint64_t reserve_bytes;       /* free space that the cache must leave */
    atomic_uint *steps;           /* counts its progress, unless it is NULL */
};

/* Read a drive: identity, segments, index; an empty folder becomes a new drive
 * (*@made). Adds the footers that it had to read to the cache. Errors: those of
 * drive_identity_open, ERR_VERSION, ERR_IO, ERR_NOMEM. */
int recovery_open(const struct recovery_options *o, struct volume **out,
                  bool *made, struct err *err);

/* If @g is unconfirmed, checks that its file is what the cache has said. Its
 * header or its footer must agree; if the other is damaged, @g is marked as
 * flawed. Returns ERR_IO if it is another file or has lost both, and the errors
 * of opening it. */
int recovery_confirm(const struct volume *v, struct segment *g,
                     struct err *err);

/* What is known of the records of a segment that has ended. */
struct segment_contents {
    struct segment_entry *entries; /* free() */
    uint32_t count;
    uint64_t tail;
};

/* The footer of a file open for DRIVE_DIRECT; ERR_CORRUPT when it has none of
 * this @header, ERR_IO, ERR_NOMEM. */
int recovery_read_footer(const struct drive_ops *ops, struct drive_file *file,
                         const struct segment_header *header,
                         uint64_t file_bytes, struct segment_contents *out,
                         struct err *err);

/* Finds the records by reading the file. The list lacks those whose headers are
 * damaged or cannot be read, so it is no evidence that there are no others.
 * Returns ERR_NOMEM. */
int recovery_scan(const struct drive_ops *ops, struct drive_file *file,
                  const struct segment_header *header, uint64_t file_bytes,
                  struct segment_contents *out, struct err *err);

#endif
