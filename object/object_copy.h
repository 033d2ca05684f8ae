/* object_copy.h: the gate for everything that writes a stored shard anew:
 * rebuilds, moves of slots, and the handing on of strays.
 *
 * No such copy may bring erased bytes back (P8). So a copy first registers
 * itself, then asks whether the store needs the run, and only then reads. A
 * purge first makes the catalogue forget all that it removes, which makes the
 * answer negative. It then waits for the copies that were registered by then,
 * and only then searches the drives. In either order, no copy escapes it.
 *
 * Threads: any. Only object_run_need may block.
 */
#ifndef GODWIT_OBJECT_OBJECT_COPY_H
#define GODWIT_OBJECT_OBJECT_COPY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "object/run_need.h"

struct err;
struct object_store;

struct object_copy {
    uint64_t number;
    struct list_node node;
};

/* Registers @copy, which must stay in place until object_copy_end. */
void object_copy_begin(struct object_store *s, struct object_copy *copy);
/* Call this once the drives have answered the copy's writes. */
void object_copy_end(struct object_store *s, struct object_copy *copy);

/* Finds out whether the store needs the chunk with the id @hi, @lo. The run of
 * a put that is open on this server is live. */
int object_run_need(struct object_store *s, uint64_t hi, uint64_t lo,
                    enum run_need *out, struct err *err);

/* Returns a mark for all the copies that have begun so far. */
uint64_t object_copies_mark(struct object_store *s);
/* Returns true if all the copies up to @mark have ended. */
bool object_copies_have_ended(struct object_store *s, uint64_t mark);

#endif
