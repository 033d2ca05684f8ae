/* spread.h: waits until a committed change has reached the other servers.
 *
 * Each server judges requests by its own copy of the catalogue, for as long as
 * a read barrier vouches for it (meta/meta_current.h). So the answer to a
 * change of that copy is held back until every other server has passed a new
 * barrier:
 *
 *   32 CATCH_UP: nothing; reply: nothing, once a barrier in the first partition
 *      has ended, or ERR_UNAVAILABLE at once from a server that cannot pass one
 *
 * A silent server needs no longer wait than SPREAD_WAIT_MS. By then, no barrier
 * from before the change vouches for its copy any more. The same holds for a
 * server that is known to be down, which is therefore not asked.
 *
 * Threads: any.
 */
#ifndef GODWIT_CLUSTER_SPREAD_H
#define GODWIT_CLUSTER_SPREAD_H

#include "meta/meta_current.h"

struct cluster;

#define SPREAD_WAIT_MS (META_CURRENT_MS + 50)

/* Asks all other servers at once, and does not block. It cannot fail, because
 * the change is committed. @done is called once, on any thread and possibly
 * before this function returns, and must not block. */
void spread_changes(struct cluster *c, void (*done)(void *arg), void *arg);

#endif
