/* meta_copy.h: the catalogue's database, from one member to another.
 *
 * A snapshot of Raft says only up to where the database holds the log. A member
 * that lags behind what the leader's log keeps is told of such a snapshot, and
 * then needs the database itself, of that index or a later one: what follows in
 * the log and is in the copy already is not applied again.
 *
 * The leader makes a copy (SQLite's backup, in one read
 * transaction, beside all others) and gives it piece by piece; the other writes
 * it beside its own, checks size and SHA-256, and puts it in place between two
 * transactions. Only then is the snapshot installed (core.h).
 *
 *     NET_META  4 COPY_OPEN   u64 index that it must hold; answer: u64 copy,
 *                             u64 size, u64 applied index, 32 bytes SHA-256
 *               5 COPY_READ   u64 copy, u64 offset; answer: body, up to 1 MiB.
 *                             ERR_NOT_FOUND: another copy was made since
 *
 * Both sides verify every page. A member whose own database is damaged answers
 * COPY_OPEN with ERR_CORRUPT, and one that has not come as far with ERR_BUSY.
 *
 * A copy serves all who ask for no later index, so a member that stopped
 * waiting for it gets it next time, and a download that broke off goes on where
 * it was.
 *
 * While it is fetched, others write. The log keeps what came since, up to a
 * bound (meta_trim.h).
 *
 * Threads: copies are made and given on a thread of their own, the giver, so
 * that the keeper goes on taking snapshots. They are fetched on the keeper.
 */
#ifndef GODWIT_META_META_COPY_H
#define GODWIT_META_META_COPY_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;
struct meta_copy;
struct net_request;

struct meta_copy *meta_copy_new(struct meta *m);
void meta_copy_free(struct meta_copy *c); /* NULL is nothing */

/* Answer COPY_OPEN or COPY_READ. Loop. */
void meta_copy_serve(struct meta_copy *c, struct net_request *r);
/* Have the database hold all up to @index, by a copy of member @from if need
 * be; then raft_driver_fetched. One at a time. Loop. */
void meta_copy_fetch(struct meta_copy *c, uint32_t from, uint64_t index);
/* Fetches and verifies a copy of member @from that holds all up to @index, and
 * leaves it at @path. ERR_CORRUPT: that member's database is damaged. Keeper.
 */
int meta_copy_take(struct meta_copy *c, uint32_t from, uint64_t index,
                   const char *path, struct err *err);
/* Is no copy left that is from before @index, where a pass of erasure ended? If
 * one is, it is wiped soon; but one that another member is fetching only when
 * that has all of it. Loop. */
bool meta_copy_wiped(struct meta_copy *c, uint64_t index);
/* Removes the copy for others once nobody has asked for it for ten minutes, or
 * for 20 seconds if the disk is short of space. Loop. */
void meta_copy_tick(struct meta_copy *c);
/* Nothing is being fetched, given or wiped. Loop. */
bool meta_copy_idle(const struct meta_copy *c);

#endif
