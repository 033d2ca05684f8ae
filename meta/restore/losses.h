/* losses.h: finds what a newer catalogue has, and a backup would undo.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_LOSSES_H
#define GODWIT_META_LOSSES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/restore/unreadable.h"

struct err;
struct meta_db;

#define LOSS_KINDS 62

/* The sums over all partitions. They start zeroed. */
struct losses {
    struct meta_rebuild_keys keys; /* the caller's input */
    uint64_t count[LOSS_KINDS];
    struct buf names[LOSS_KINDS]; /* the first few */
    /* Of the versions that are listed again, those without their data. */
    uint64_t freed_count, moved_count;
    struct buf freed_names, moved_names;
    struct unreadable unreadable;
    uint64_t unreadable_count[UNREADABLE_CAUSES];
    struct buf unreadable_names[UNREADABLE_CAUSES];
};

/* Adds the losses in one @partition. It goes on after an error, and returns the
 * first. */
int losses_add(struct losses *l, unsigned partition, struct meta_db *newer,
               struct meta_db *backup, struct err *err);
/* Adds the unchanged versions that become unreadable. Call it for the first
 * @partition first. Here, @newer need not continue @backup. */
int losses_add_unreadable(struct losses *l, unsigned partition,
                          struct meta_db *newer, struct meta_db *backup,
                          struct err *err);
/* Appends an indented line for each kind of loss. Returns false if there is
 * none. */
bool losses_print(const struct losses *l, struct buf *out);
void losses_free(struct losses *l);

#endif
