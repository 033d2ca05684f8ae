/* losses.h: finds what a newer catalogue has, and a backup would undo.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_LOSSES_H
#define GODWIT_META_LOSSES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "meta/restore/tally.h"
#include "meta/restore/unreadable.h"
#include "meta/tables/erasures/ledger_id.h"

struct err;
struct meta_db;

#define LOSS_KINDS 36

/* The sums over all partitions. They start zeroed. */
struct losses {
    const struct root_keys *roots; /* the caller's input */
    struct tally kinds[LOSS_KINDS];
    /* Of the versions that are listed again, those without their data. */
    struct tally freed, moved;
    struct unreadable unreadable;
    struct tally unreadables[UNREADABLE_CAUSES];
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

/* Appends an indented line for each way in which the access of two first
 * partitions differs. */
int losses_compare_access(struct meta_db *newer, struct meta_db *backup,
                          struct buf *out, struct err *err);
/* Returns true if the ledger of @newer is known to have the version @id. */
[[nodiscard]] bool losses_was_erased(struct meta_db *newer,
                                     struct ledger_id id);

#endif
