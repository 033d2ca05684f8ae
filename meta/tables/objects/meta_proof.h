/* meta_proof.h: reads and writes the states of command_proof.h. In each
 * function, @one is a partition (meta_partition).
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_PROOF_H
#define GODWIT_META_META_PROOF_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct meta;

/* The kind whose state is no walk's, but that of cluster/absence.h. */
#define META_STATE_ABSENCE UINT8_MAX

/* Appends the state of the walk @kind to @out, or nothing if it has none.
 * Unless @current is set, it reads this server's copy without a barrier. */
int meta_proof_get(struct meta *one, uint8_t kind, bool current,
                   struct buf *out, struct err *err);
int meta_proof_set(struct meta *one, uint8_t kind, const struct buf *state,
                   struct err *err);

#endif
