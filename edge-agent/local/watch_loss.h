/* watch_loss.h: notices that a recorder has overwritten a file which waited.
 *
 * Size and time cannot tell, because a file loses nothing if it is touched,
 * extended or given a new header. So some bytes from its middle are compared.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_LOSS_H
#define GODWIT_EDGE_WATCH_LOSS_H

#include "edge-agent/local/watch_queue.h"

/* Takes the sample of @f, which is below the folder @root, unless it has one
 * or may be incomplete. */
void watch_loss_sample(struct watched *f, const char *root);
/* Returns true if the sampled contents are neither under the file's name, nor
 * found under another. Call it before f->seen is updated. */
bool watch_loss_is_overwritten(const struct watch_queue *q,
                               const struct watched *f, const char *root);

#endif
