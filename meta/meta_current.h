/* meta_current.h: whether this server's copy of the first partition, which has
 * all users, keys and policies, is recent enough to judge a request by.
 *
 * Only a read barrier is evidence of that. A heartbeat is none, because it may
 * have waited in a socket while this server hung or its link was cut.
 *
 * Threads: any. Only meta_settle_doubt waits.
 */
#ifndef GODWIT_META_META_CURRENT_H
#define GODWIT_META_META_CURRENT_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

/* A barrier that succeeds vouches for the copy this long after its start. */
#define META_CURRENT_MS 500

/* Returns true if a barrier vouches for the copy. Once half of its time is
 * over, this starts the next one, so that a busy server never waits. */
bool meta_is_current(struct meta *m);
/* Returns true if this server has heard of no leader for over @ms. */
bool meta_is_leaderless(struct meta *m, uint64_t ms);

/* The calling thread now serves a request that was judged at the access
 * revision @revision, by a copy that nothing vouched for. Until the copy turns
 * out to have been right, the thread's barriers and meta_propose_wait fail with
 * ERR_UNAVAILABLE. A NULL @m ends this. */
void meta_doubt_access(struct meta *m, uint64_t revision);
/* Returns 0 if the calling thread has no such doubt, or a barrier ends it. */
int meta_settle_doubt(struct err *err);

/* Returns true if the calling thread has changed what requests are judged by
 * (COMMAND_ON_ACCESS) since its last call of this function. */
bool meta_take_access_change(void);

#endif
