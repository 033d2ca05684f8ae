/* meta_compare.h: what the catalogue offers for comparing the servers' copies
 * (store/repair/copy_scrub.h).
 *
 * Threads: any that may block. Each function takes one partition.
 */
#ifndef GODWIT_META_DAMAGE_META_COMPARE_H
#define GODWIT_META_DAMAGE_META_COMPARE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/damage/row_slice.h"

struct err;
struct meta;

/* Indexes of different eras (meta/db/meta_era.h) have nothing in common. */
struct meta_log_place {
    uint64_t era, index;
};

/* Returns how far this server's copy has come. It does not block. */
struct meta_log_place meta_compare_place(struct meta *m);

/* Reads the slice at @cursor as it is at the place *@at. If that has passed, or
 * does not come within half a second, it reads the present rows, and sets
 * *@at to their place. The caller frees @out->next. Returns ERR_IO if the copy
 * is damaged, and ERR_UNAVAILABLE if it is of another era. */
int meta_compare_read(struct meta *m, struct meta_log_place *at,
                      const uint8_t *cursor, size_t len, struct row_slice *out,
                      struct err *err);

/* If the database was fetched from another member, and has not been confirmed
 * since, this returns a number for that copy. Otherwise it returns 0. */
uint64_t meta_unconfirmed_copy(const struct meta *m);
/* Notes that @copy is confirmed. After a failure it stays unconfirmed. */
void meta_confirm_copy(const struct meta *m, uint64_t copy);

/* Begins to replace this server's copy by that of the member @from, provided
 * that its copy passes the checks of meta_verify. The last such call must have
 * ended. */
void meta_replace_begin(struct meta *m, uint32_t from);
/* Returns false while that goes on, and otherwise sets *@status. That is
 * ERR_CORRUPT if the other copy has a defect. After any failure before the
 * checks are passed, this server's copy is as it was. */
bool meta_replace_ended(struct meta *m, int *status, struct err *err);

#endif
