/* spool_refused.h: objects that the store has refused.
 *
 * They stay in the spool under their ids, so a later delivery still happens
 * exactly once. Only memory knows of the refusal: after a start, they are sent
 * like any other object.
 *
 * The cursor cannot pass an object that stays, so a start would hold again all
 * that was delivered after it. At another S3 store, such an object could
 * replace a newer version. To prevent that, the list of held ids is saved with
 * the cursor while any object is refused or hidden (spool_doubt.h), or has been
 * passed by a newer one of its class. A lost list causes repeated deliveries.
 *
 * The list stands at 8192 + 32768 * (generation % 2) in the cursor's file:
 *
 *    0  4  "GWSH"
 *    4  4  CRC32C of 8 to the end of the last run
 *    8  8  generation of the cursor
 *   16  8  the id up to which the list is complete
 *   24  8  the id before the first run
 *   32     at most 4,092 runs: u32 ids skipped, u32 ids held; a run of no ids
 *          ends them
 *
 * A start ignores the objects that a valid list omits, unless the list is newer
 * than the cursor; such a list is erased. A list is synced before its cursor is
 * written, so that write makes both count at once.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_REFUSED_H
#define GODWIT_EDGE_SPOOL_REFUSED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct index_entry;
struct spool;

/* Instead of an id: all objects that the store has refused one by one, and
 * those together with the overdue ones. */
#define REFUSED_ALL 0
#define REFUSED_BACKLOG UINT64_MAX

/* Sets the held object @id aside: it is refused and resting (spool_index.h). */
void spool_refuse(struct spool *s, uint64_t id, const char *why);
/* Makes room for the lists, which otherwise happens when one is first needed.
 * Returns false if the disk does not allow it. */
bool spool_list_prepare(struct spool *s);
size_t spool_refused_count(const struct spool *s);
/* Returns the first refused object after @id, or NULL. It is borrowed. */
struct index_entry *spool_refused_after(struct spool *s, uint64_t id);
/* Calls @visit for each object after @id that is refused, or that follows a
 * refused one of its key, until it returns false. @behind is the id of the
 * oldest refused object of that key. @visit must not change the spool. */
void spool_refused_walk(struct spool *s, uint64_t id,
                        bool (*visit)(void *arg, const struct index_entry *e,
                                      uint64_t behind),
                        void *arg);
/* Returns why @e was refused. The text lasts until the next spool_refuse. */
const char *spool_refusal(const struct spool *s, const struct index_entry *e);

#endif
