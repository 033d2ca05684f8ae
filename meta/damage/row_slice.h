/* row_slice.h: the digest of a slice of rows, by which copies are compared.
 *
 * A *tree* is a table or an index. A *slice* is the entries of one tree that
 * follow a cursor, up to ROW_SLICE_ROWS or ROW_SLICE_BYTES. Copies with the
 * same rows have the same slices, whatever their pages look like and whichever
 * version of SQLite wrote them, because only the values count.
 *
 * These things differ between sound copies, and are left out:
 * - state.applied, because each server counts entries without commands when it
 *   takes a snapshot;
 * - SQLite's own tables, whose names begin with "sqlite_";
 * - the database's header, with its format and its page size.
 * A copy of a later database format may have more trees and columns. A slice's
 * *shape* tells that from a difference in the rows.
 *
 * A cursor is the text of a tree's name, and then nothing for the tree's start,
 * or the values of the key that was read last. The name "" comes before the
 * first tree. A value is a u8 type, and then a u64 for 1 (integer), a blob for
 * 3 (text) and 4 (blob), or nothing for 5 (null). The digest is the SHA-256 of
 * the values of all entries, each of which begins with its key.
 *
 * Threads: as the connection's.
 */
#ifndef GODWIT_META_DAMAGE_ROW_SLICE_H
#define GODWIT_META_DAMAGE_ROW_SLICE_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct err;
struct meta_db;

/* A slice ends with the entry that reaches one of these limits, so that its
 * snapshot is short. All releases must agree on them. */
#define ROW_SLICE_ROWS 4096
#define ROW_SLICE_BYTES ((uint64_t)1 << 20)
#define ROW_SLICE_DIGEST 32
#define ROW_SLICE_NAME_MAX 128

struct row_slice {
    uint32_t shape; /* of the tree's columns; 0 if there is no such tree */
    uint8_t digest[ROW_SLICE_DIGEST];
    uint64_t bytes;
    struct buf next; /* the cursor of the next slice; empty after the last */
};

/* Reads the slice at @cursor. The caller frees @out->next. Returns
 * ERR_BAD_INPUT for an invalid cursor; other errors are the database's. */
int row_slice_read(struct meta_db *db, const uint8_t *cursor, size_t len,
                   struct row_slice *out, struct err *err);

#endif
