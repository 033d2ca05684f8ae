/* watch_parked.h: watched files that cannot be stored or deleted, and have left
 * their entries in the queue to younger ones.
 *
 * Such a file is known only by a digest. When it is due, the next scan treats
 * it like any other file, except that one which was stored stays stored.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_PARKED_H
#define GODWIT_EDGE_WATCH_PARKED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct watched;

#define WATCH_PARKED_MAX 32768 /* 768 KiB of memory */

struct parked_file {
    uint64_t digest;
    uint64_t due_ms;
    unsigned failures;
    uint8_t root;
    bool stored;
    bool listed; /* by the latest scan, or since */
};

/* Starts zeroed. The owner frees @files. */
struct watch_parked {
    struct parked_file *files; /* sorted by digest */
    size_t count;
};

/* Returns the record of this version of a file, or NULL. It is valid until
 * records are added or removed. */
struct parked_file *watch_parked_find(const struct watch_parked *p,
                                      const struct watched *f);
/* The same, but adds a missing record unless there are too many. */
struct parked_file *watch_parked_add(struct watch_parked *p,
                                     const struct watched *f);
/* Removes the records that are not listed between these two calls. */
void watch_parked_begin_scan(struct watch_parked *p);
void watch_parked_end_scan(struct watch_parked *p);
/* Makes the files that are not stored due at once. */
void watch_parked_retry(struct watch_parked *p);

#endif
