/* command_purge.h: the commands of a purge, which removes the bytes of finished
 * erasures from the drives (store/jobs/purge.c).
 *
 * The leader asks all servers for one step at a time, and each server tells how
 * far it has come. Both commands go to the first partition.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_PURGE_H
#define GODWIT_META_COMMAND_PURGE_H

#include <stdint.h>

struct buf;

/* In bytes. The text may hold a path and an error. */
#define META_PURGE_WAITING_MAX 600

enum meta_purge_task {
    META_PURGE_NONE = 0,
    META_PURGE_SETTLE = 1, /* let earlier reads and writes end */
    META_PURGE_CHECK = 2,  /* see that the drives have no unknown shards */
    META_PURGE_WIPE = 3,   /* check again, and wipe the dead records */
    META_PURGE_TASKS
};

/* Begins a new step with @task, and gives its id in the answer's @body. It also
 * records that the erasures up to the log index @upto have been purged. Only
 * erasures that finish after the first such command wait for a purge. */
void command_purge_ask(struct buf *out, enum meta_purge_task task,
                       uint64_t upto);
/* Records what @server is @waiting for in @step. "" means that it has done its
 * task. */
void command_purge_tell(struct buf *out, uint32_t server, uint64_t step,
                        const char *waiting);

#endif
