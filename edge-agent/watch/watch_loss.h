/* watch_loss.h: notices that a waiting file was overwritten or deleted.
 *
 * Size and time cannot tell, because a file loses nothing if it is touched,
 * extended or given a new header. So some bytes from its middle are compared.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_LOSS_H
#define GODWIT_EDGE_WATCH_LOSS_H

#include "edge-agent/watch/watch_queue.h"

struct watch_accounts;
struct watch_inventory;
struct watch_tree;

/* Takes the sample of @f and lists it, unless it has one or may be incomplete.
 */
void watch_loss_sample(struct watched *f, const struct watch_tree *tree,
                       struct watch_inventory *inventory);
/* Returns true if an unopened file seems complete, and has not failed. */
bool watch_loss_is_waiting(struct watch_queue *q, unsigned root,
                           const char *name, const struct stat *st);
/* Returns true if the sampled contents are neither under the file's name, nor
 * found under another. Call it before f->seen is updated. */
bool watch_loss_is_overwritten(const struct watch_queue *q,
                               const struct watched *f, const char *root);
/* The file @st has been found as @name, so no other entry can lose it. */
void watch_loss_note_name(struct watch_queue *q, unsigned root,
                          const char *name, const struct stat *st);
/* Counts the sampled files that are gone from a disk which is still there. Call
 * it at the end of a scan, which has found those that were only renamed, and
 * before the agent stops. */
void watch_loss_count_deleted(struct watch_queue *q,
                              const struct watch_tree *tree,
                              struct watch_inventory *inventory,
                              struct watch_accounts *accounts);
/* Returns true if the recorder has gone on, and the disk of the folder @dir
 * lacks the space for a file like its latest and for that file's sealed copy.
 */
bool watch_loss_crowds_disk(const struct watch_queue *q,
                            const struct watched *f, int dir);

#endif
