/* footer_table.h: the format of the table of a drive's footer cache.
 *
 * The table is a head, followed by a row for each segment number. A row says
 * what the segment's header and trailer say, and where the cache has its
 * entries. Each row has its own checksum, so a torn or damaged row describes
 * nothing.
 *
 * The table is the file "drive.test", with the head at 0 and the row of segment
 * n at 64 * (n + 1). The file "footers" has the entries of each segment as its
 * footer has them, without padding.
 *
 *   head     0   4  magic "GWFT" (0x54465747)
 *            4   2  version, 1
 *            6   2  drive id
 *            8  16  cluster id; then zeros
 *           60   4  CRC32C of bytes 0..59
 *   row      0   8  sequence
 *            8   8  salt
 *           16   8  size to which the segment may grow
 *           24   8  length of its file
 *           32   8  tail
 *           40   8  where its entries begin in "footers"
 *           48   4  number of entries
 *           52   4  CRC32C of the entries
 *           56   4  n
 *           60   4  CRC32C of bytes 0..59
 *
 * Threads: any; pure functions.
 */
#ifndef GODWIT_NODE_FOOTER_TABLE_H
#define GODWIT_NODE_FOOTER_TABLE_H

#include <stdbool.h>
#include <stdint.h>

#include "node/segment.h"

#define FOOTER_ROW_BYTES 64 /* of the head, too; none spans two sectors */

struct footer_row {
    /* Its sequence is 0 in an empty row. Its entries have no padding. */
    struct segment_trailer trailer;
    uint64_t segment_bytes;
    uint64_t file_bytes;
    uint64_t at; /* of the entries, in the cache's file of entries */
};

/* A table is valid only if it begins with exactly these bytes. */
void footer_table_encode_head(uint16_t drive, const uint8_t cluster[16],
                              uint8_t out[FOOTER_ROW_BYTES]);

/* @number is the segment's. An empty row is all zeros. */
void footer_table_encode_row(uint32_t number, const struct footer_row *row,
                             uint8_t out[FOOTER_ROW_BYTES]);
/* Returns false for a row that is empty, damaged, or of another @number. */
bool footer_table_decode_row(uint32_t number,
                             const uint8_t in[FOOTER_ROW_BYTES],
                             struct footer_row *out);

#endif
