/* writer_pace.h: when a drive's writer lets the next batch grow.
 *
 * Each batch costs a flush and the file system's own writes, whatever its size.
 * With shards of 64 KiB, those are most of the requests that the disk gets.
 * Drives that share a disk each pay that cost, and their batches then spend
 * most of their time in the disk's queue, where they cannot grow. So a busy
 * writer spends as long again before it begins the batch. The disk does not
 * idle meanwhile, because the other drives are writing.
 *
 * A lone upload never waits, and neither does a drive with a disk of its own.
 *
 * Threads: a struct writer_pace belongs to one writer.
 */
#ifndef GODWIT_NODE_WRITER_PACE_H
#define GODWIT_NODE_WRITER_PACE_H

#include <stdint.h>

#include "base/list.h"

/* A batch of this size hides its fixed cost. */
#define WRITER_PACE_ENOUGH_BYTES ((uint64_t)2 << 20)
/* A disk that has stalled once must not delay the batches after that. */
#define WRITER_PACE_WAIT_MS_MAX 20

/* What is known at the end of a batch. */
struct writer_facts {
    uint64_t batch_us;      /* the mean time of the recent batches */
    unsigned chunks;        /* of clients, in the batch that has ended */
    unsigned other_writers; /* that are writing to the same file system now */
    uint64_t waiting_bytes; /* of the clients' puts that have come meanwhile */
};

/* Returns how long the writer waits before its next batch. Pure. */
uint64_t writer_pace_wait_ms(const struct writer_facts *facts);

struct writer_pace {
    uint64_t file_system; /* as in struct disk; 0 if that is unknown */
    uint64_t began_us, batch_us;
    struct list_node node; /* among the process's batches that are under way */
};

/* Call these two around each batch. The second fills in the batch_us and the
 * other_writers of @facts. */
void writer_pace_begin(struct writer_pace *pace, uint64_t file_system);
void writer_pace_end(struct writer_pace *pace, struct writer_facts *facts);

#endif
