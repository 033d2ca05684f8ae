/* command_purge.h: the commands of a purge, which removes the bytes of finished
 * erasures from the drives (store/erase/purge.c).
 *
 * The leader asks all servers for one step at a time, and each server tells how
 * far it has come. Both commands go to the first partition.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_PURGE_H
#define GODWIT_META_COMMAND_PURGE_H

#include "meta/command/command.h"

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
struct command_purge_ask {
    enum meta_purge_task task;
    uint64_t upto;
};
FIELD_LIST(purge_ask, FIELD_U8(task, 0, META_PURGE_TASKS - 1),
           FIELD_U64(upto, FIELD_ANY))

/* Records what @server is @waiting for in @step. "" means that it has done its
 * task. */
struct command_purge_tell {
    uint32_t server;
    uint64_t step;
    struct command_bytes waiting;
};
FIELD_LIST(purge_tell, FIELD_U32(server, 0, UINT32_MAX),
           FIELD_U64(step, FIELD_ANY),
           FIELD_TEXT(waiting, 0, META_PURGE_WAITING_MAX))

#endif
