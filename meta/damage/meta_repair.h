/* meta_repair.h: what a server does when its database is damaged.
 *
 * A member of a cluster keeps its Raft log and its vote, so it has forgotten
 * nothing, and goes on storing and voting. It asks the other members in turn
 * for a copy that has all it has applied, and puts that copy in place as it
 * would a shrunk one (meta_shrink.h). Until then it applies what it can. Once
 * an entry needs a damaged page, or if the database cannot be opened, it is
 * *stalled*: it applies nothing, refuses reads that would miss an entry, and
 * hands the lead to another voter. If all members say that they are damaged
 * too, writes are refused, so that reads can go on. A member's database also
 * counts as damaged if an entry cannot be applied because its rows contradict
 * each other.
 *
 * A single server has no other copy. An entry that needs a damaged page is
 * passed over, and its proposals fail. The server also tries once to rewrite
 * its database, which succeeds if no row needs the damaged page.
 *
 * Threads: as each function says.
 */
#ifndef GODWIT_META_DAMAGE_META_REPAIR_H
#define GODWIT_META_DAMAGE_META_REPAIR_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;
struct meta_repair;

struct meta_repair *meta_repair_new(struct meta *m);
void meta_repair_free(struct meta_repair *r);

/* At a start, the database was found unusable for the reason @why. Returns true
 * if the member goes on stalled, with the database closed. */
bool meta_repair_start_stalled(struct meta *m, const struct err *why);
/* Raises and clears the alarm, and gives up the lead if need be. Loop. */
void meta_repair_tick(struct meta_repair *r);
/* Has the loop do that at once, and waits for it. Any other thread. */
void meta_repair_tick_now(struct meta_repair *r);
/* Returns ERR_IO if nothing may be proposed. Any thread. */
int meta_repair_admit(struct meta_repair *r, struct err *err);
/* Returns true if the log may not be cut, because it has entries that the
 * database may lack. Any thread. */
bool meta_repair_needs_log(struct meta *m);

/* Fetches another member's intact copy to @path, with all entries up to @index.
 * Returns ERR_CORRUPT if no member has one. Keeper. */
int meta_repair_fetch(struct meta_repair *r, const char *path, uint64_t index,
                      struct err *err);
/* Fetches the copy of the member @from likewise, for a server whose rows a
 * majority contradicts. If that copy passes the checks of meta_verify, this
 * server's counts as damaged from then on. Otherwise it returns ERR_CORRUPT.
 * Keeper. */
int meta_repair_fetch_verified(struct meta_repair *r, uint32_t from,
                               const char *path, uint64_t index,
                               struct err *err);
/* The alarm says why the last attempt failed; "" if it did not. Keeper. */
void meta_repair_tried(struct meta_repair *r, const char *failure);

#endif
