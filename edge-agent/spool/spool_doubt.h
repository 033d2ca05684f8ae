/* spool_doubt.h: what the spool does about bytes that it cannot read.
 *
 * A read error may stay, and a wrong checksum may pass, so both have one rule.
 * The object or segment is set aside, the rest goes on, and it is read again
 * later, past the cache. It is given up, and counted as damaged, only after
 * SPOOL_READINGS failures. One failure counts for each start and for each
 * SPOOL_AGAIN_MS, and only while the disk takes the cursor, which keeps the
 * count. A file that is gone or cut short is evidence enough at once.
 *
 * A start does not know which objects a flawed segment hides. So the ids that
 * no segment has shown are hidden: the cursor does not pass them, and the list
 * of held ids (spool_refused.h) has them. If objects are known to be missing,
 * the flawed segments are not reused. Otherwise a torn write is the likely
 * cause, and they are only reused last.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_DOUBT_H
#define GODWIT_EDGE_SPOOL_DOUBT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/link/state_file.h"

struct spool;
struct spool_object;

#define SPOOL_READINGS STATE_READINGS
#define SPOOL_AGAIN_MS STATE_AGAIN_MS

#define SPOOL_UNSURE \
    "the device cannot read whether it has sent a newer version already"

/* Notes that reading the held object @id has failed just now. Returns true if
 * it is to be given up. Otherwise the caller sets it aside. */
bool spool_misread(struct spool *s, uint64_t id);
/* Reads the flawed segments and notes again. A failure does not count. Returns
 * true if there were any; objects with old ids may be held afterwards. */
bool spool_read_again(struct spool *s);
/* Call this regularly, with clock_elapsed_ms. When it is due, it reads the
 * flawed segments again, and lets the misread objects rest no longer. Returns
 * true if there were any of either. */
bool spool_doubt_tick(struct spool *s, uint64_t now_ms);
/* Call this right before the store can receive the objects @ids, so that no
 * older version replaces one of them later (spool_overtaken.c). If it returns
 * false, none may leave, and spool_must_wait tells which are the cause. It may
 * drop older objects of their keys that have come to light since they were
 * chosen. @may_note is false while an agent may take over that reads no notes.
 */
[[nodiscard]] bool spool_note_sending(struct spool *s, const uint64_t *ids,
                                      size_t count, bool may_note);
bool spool_must_wait(struct spool *s, uint64_t id);
/* Does the same for a file that bypasses the spool. */
[[nodiscard]] bool spool_note_file(struct spool *s,
                                   const struct spool_object *file,
                                   bool may_note);
/* Returns true if an agent that reads no notes could send an older version. */
bool spool_needs_notes(const struct spool *s);
/* Returns true if some objects are unsure, and no reading will change that. */
bool spool_stays_unsure(const struct spool *s);
/* Returns how many objects the flawed segments are known to hide, at least. */
uint64_t spool_missing_count(const struct spool *s);
/* Returns that number plus the number of misread objects. */
uint64_t spool_unreadable_count(const struct spool *s);

#endif
