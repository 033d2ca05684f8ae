/* bundle_rescue.h: finds small objects again whose shared chunk was rewritten
 * after the catalogue's present state, as after a restore.
 *
 * Such a catalogue names a chunk that is gone, and does not know the chunk that
 * took its place. But that chunk has an index, which lists the id, length and
 * checksum of each of its bodies. A body's id never changes, so it does not
 * matter how often the body has moved. If a listed body cannot be read where
 * the catalogue says, it is copied to a new chunk. The chunk that was found is
 * only read, so it stays whole for the catalogue that knows it.
 *
 * Keeping the old chunk instead would defeat an erasure, and multiply the space
 * after deletions. If the new chunk's id derived from the old one, the
 * survivors of several chunks could not share a new one.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_BUNDLE_RESCUE_H
#define GODWIT_STORE_BUNDLE_RESCUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct bundle_work;
struct err;

/* Rescues the bodies that the indexes on this server's @i-th drive list. It
 * sets *@owed if it leaves a lost body that it has found. Returns an error if
 * it should be called again, such as ERR_TIMEOUT once clock_mono_ms has passed
 * @until_ms. */
int bundle_rescue(struct bundle_work *work, size_t i, uint64_t until_ms,
                  bool *owed, struct err *err);

#endif
