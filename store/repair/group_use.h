/* group_use.h: proves that placement groups hold nothing, so that a forced
 * removal may make them unreadable.
 *
 * The proof has these steps, in this order:
 *   1. Every server says that it has no open put in the groups, and that it
 *      cannot reach the drives to be removed. A later put therefore has no
 *      shards on those drives, and an earlier one has ended.
 *   2. The proposals that have reached a leader are applied.
 *   3. No live run is in one of the groups. Deleted data blocks no removal.
 *   4. The drives have stayed out of reach meanwhile.
 * Only the server to be removed need not answer, because it can commit nothing
 * once it is removed.
 *
 * Threads: any; calls block.
 */
#ifndef GODWIT_STORE_GROUP_USE_H
#define GODWIT_STORE_GROUP_USE_H

struct cluster_stakes;
struct err;
struct topic;

/* Serve it with the struct store. */
extern const struct topic group_use_topic;

/* The function of a struct cluster_proof, whose @store is a struct store. */
int group_use_disprove(void *store, const struct cluster_stakes *stakes,
                       struct err *err);

#endif
