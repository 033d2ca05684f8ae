/* sync_record.h: remembers which sources sync has found equal to their objects.
 *
 * The record spares the next run the reading of an unchanged tree. Each pair of
 * a source and a target has a file in godwit/sync, in the user's state folder.
 * It is a sorted array of proofs of 24 bytes: 8 of the SHA-256 of a name, and
 * 16 of the SHA-256 of what identifies the bytes on both sides. For a file,
 * that is its inode, size, mtime and ctime. For an object, it is the size and
 * the ETag, or the time if it has no ETag.
 *
 * A proof stays true for ever, and a damaged one fits nothing. So a record that
 * is stale, lost or not written only costs a comparison.
 *
 * Threads: sync_record_has and sync_record_note may run at the same time for
 * different numbers.
 */
#ifndef GODWIT_CLI_SYNC_RECORD_H
#define GODWIT_CLI_SYNC_RECORD_H

#include "cli/files/sync_side.h"

struct sync_record;

/* Reads the record of these sides, which must outlive it. @listed_ms is a time
 * before they were listed. */
struct sync_record *sync_record_open(const struct sync_side *source,
                                     const struct sync_side *target,
                                     uint64_t listed_ms);
void sync_record_free(struct sync_record *r);

/* Returns true if the source's entry @number is known to equal @object. */
bool sync_record_has(const struct sync_record *r, size_t number,
                     const struct sync_entry *object);
/* Notes that it does. Of @object, only the ETag and the time are used. */
void sync_record_note(struct sync_record *r, size_t number,
                      const struct sync_entry *object);

/* Writes what was noted. With @keeps_others, the proofs of names that the
 * source does not list stay, because a filter may have hidden those. */
void sync_record_save(struct sync_record *r, bool keeps_others);

#endif
