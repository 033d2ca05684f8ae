/* footer_cache.h: a copy of the footers of a drive's sealed segments, so that a
 * start need not open each segment.
 *
 * It has two files: a table that says which segments are covered
 * (footer_table.h), and their entries, mostly in the order in which a start
 * needs them.
 *
 * Invariants:
 * (1) A row is written only for a segment whose footer has been written.
 * (2) A row is durably gone before its segment is set free.
 * (3) A row has the checksum of its entries. So the two files need no order
 *     between their writes, and entries may be moved in place.
 * (4) The table has the name of the file that releases up to 0.3.0 overwrite
 *     and remove when they open a drive. They know nothing of (2).
 *
 * Only footer_cache_forget reports errors. Any other failure costs a later
 * start the time to read the segments concerned.
 *
 * A drive with 256 segments or more has the cache. A start reads a segment
 * itself if its row or its entries are invalid, and adds it to the cache if
 * that leaves the reserve free. It removes both files if the head is another
 * one, or a row's segment is missing. A row is removed by zeroing it. If that
 * fails, the whole table is removed.
 *
 * A copy of a running drive can still have wrong rows. So each row is compared
 * once with the segment's length, header and footer: at the start for five
 * seconds and then in a sample, the others in the background, and each before
 * its segment is compacted or wiped. If only the header or only the footer is
 * damaged, the segment is compacted. After any other difference, and after
 * every failure, the drive is opened again without the cache. A start that uses
 * the cache raises the next sequence to the time in milliseconds, above any
 * that a wrong row hides.
 *
 * Threads: one at a time: the one that opens the drive, and then the keeper.
 */
#ifndef GODWIT_NODE_FOOTER_CACHE_H
#define GODWIT_NODE_FOOTER_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define FOOTER_CACHE_TABLE_NAME "drive.test"
#define FOOTER_CACHE_ENTRIES_NAME "footers"

struct footer_cache;
struct segment;
struct segment_entry;
struct volume;

/* Makes an empty cache, which keeps @v. @on_disk: the drive's folder has one of
 * the two files. */
struct footer_cache *footer_cache_new(const struct volume *v, bool on_disk);
/* Writes nothing. */
void footer_cache_free(struct footer_cache *c);

/* Reads the table. The volume must have a segment for each file. Returns false
 * if there is no valid table, or if it covers a file that is missing. The
 * caller must then discard the cache. */
bool footer_cache_load(struct footer_cache *c);
/* Empties the cache, and removes its files as soon as the drive allows it. */
void footer_cache_discard(struct footer_cache *c);

/* If @g is covered, sets its header, file_bytes and tail, and returns true. */
bool footer_cache_describe(const struct footer_cache *c, struct segment *g);
/* Gives the entries of @g, which the caller frees. Returns false if @g is not
 * covered, or if they are damaged or cannot be read. It reads ahead, and keeps
 * that memory until the next footer_cache_save. */
bool footer_cache_read(struct footer_cache *c, const struct segment *g,
                       struct segment_entry **entries, uint32_t *count);

/* Covers @g, whose footer has these @entries, from the next save on. */
void footer_cache_add(struct footer_cache *c, const struct segment *g,
                      const struct segment_entry *entries, uint32_t count);
/* Makes what was added durable. */
void footer_cache_save(struct footer_cache *c);
/* Durably uncovers the segment @number, if need be by removing the whole cache.
 * After an error, the segment must not be set free. */
int footer_cache_forget(struct footer_cache *c, uint32_t number,
                        struct err *err);

/* Does the next step of what is due: a save, or closing the gaps that forgotten
 * segments have left. Returns the bytes of entries that it moved. Unless that
 * is 0, more steps may be due. */
uint64_t footer_cache_tend(struct footer_cache *c);

#endif
