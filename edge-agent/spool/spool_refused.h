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
 * A cluster recognizes those. With the option stores_repeats, the spool does
 * not rely on that. A cursor that needs its list is then not saved without the
 * whole of it, so room for the longest one is made as objects arrive. And a
 * save writes both slots and both lists before the segment of an object that
 * has left can be reused, so that any one of them may be damaged. With a
 * cluster, only an object that was given up needs the list and both slots. If
 * both copies are damaged, some objects are unsure (spool_overtaken.c).
 *
 * A list has as many pages as it needs. Page N stands at
 * 8192 + 32768 * (2 * N + generation % 2) in the cursor's file:
 *
 *    0  4  "GWSH"
 *    4  4  CRC32C of 8 to the end of the last run
 *    8  8  generation of the cursor
 *   16  8  the id up to which the page is complete
 *   24  8  the id before the first run; only page 0 tells of the ids up to it
 *   32     at most 4,092 runs: u32 ids skipped, u32 ids held; a run of no ids
 *          ends them
 *
 * A start ignores the objects that a valid page omits, unless the page is newer
 * than the cursor; such a page is erased. A list is synced before its cursor is
 * written, so that write makes both count at once. Agents up to 0.7.0 read only
 * page 0.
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

/* Instead of an id: all objects that are rejected or stranded, and those
 * together with the ones that the store may yet take. */
#define REFUSED_ALL 0
#define REFUSED_BACKLOG UINT64_MAX

/* Sets the held object @id aside: it is refused and resting (spool_index.h). */
void spool_refuse(struct spool *s, uint64_t id, const char *why);
/* Returns how many pages the list had at the last save. */
size_t spool_list_pages(const struct spool *s);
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
