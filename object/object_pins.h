/* object_pins.h: the runs that this server's reads still need.
 *
 * A read *pins* its runs, and garbage collection leaves a pinned run alone
 * (store/garbage/pin_poll.h). Pins exist only in memory. They give way to
 * writes: they are ignored once a drive is low on space, and a write that gets
 * ahead of the collector waits for it.
 *
 * A crash thus leaves no pin behind. Leases in the catalogue would turn reads
 * into writes, and a longer --gc-delay would keep all garbage, and still cut
 * some download. Pins may give way, also to erasures, because a client can
 * repeat a download. Space comes back only by compaction, so they are ignored
 * before a drive is full, and a write waits for up to 8 seconds.
 *
 * Threads: any, but one at a time for each pin. Only pins_await_space blocks.
 */
#ifndef GODWIT_OBJECT_OBJECT_PINS_H
#define GODWIT_OBJECT_OBJECT_PINS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A pin lapses if its read takes no bytes for this long. A client at the
 * default --body-rate needs over two hours to empty 8 MiB of buffers. */
#define PIN_STALL_MS ((uint64_t)3 * 3600 * 1000)

struct object_store;
struct pin;
struct pins;
struct shard_store_stats;

/* The id of a run on the drives, or at a remote. */
struct pin_run {
    uint64_t hi, lo;
};

/* These two are for object_store.c. */
struct pins *pins_new(void);
void pins_free(struct pins *all);

/* Pins the run that is being read, and the @count runs that come @later. It
 * keeps that array until pin_free. */
struct pin *pin_new(struct object_store *s, struct pin_run current,
                    const struct pin_run *later, size_t count);
/* Moves on to the run @current, and releases the first @passed later runs. */
void pin_advance(struct pin *p, struct pin_run current, size_t passed);
/* Records that the read has made progress. */
void pin_renew(struct pin *p);
void pin_free(struct pin *p); /* accepts NULL */

/* Sets each of the @count flags in @pinned to whether that one of the @runs has
 * a pin that has not lapsed at @now_ms (clock_mono_ms). */
void pins_find(struct object_store *s, const struct pin_run *runs, size_t count,
               uint64_t now_ms, bool *pinned);

enum pin_space {
    PIN_SPACE_AMPLE,
    PIN_SPACE_LOW,      /* pinned garbage must go */
    PIN_SPACE_CRITICAL, /* the next writes may be refused */
};
/* Classifies the free space of one drive. It is a pure function. */
enum pin_space pins_drive_space(const struct shard_store_stats *drive,
                                uint64_t reserve_bytes);
/* Returns the class of the worst drive in the cluster. */
enum pin_space pins_space(struct object_store *s, uint64_t reserve_bytes);

/* Records that pinned garbage may take up space for the next @ms. */
void pins_note_garbage(struct object_store *s, uint64_t reserve_bytes,
                       uint64_t ms);
/* Waits while there is such garbage and space is critical, for a few seconds at
 * most. After a wait in vain, nobody waits until the next pins_note_garbage. */
void pins_await_space(struct object_store *s);

#endif
