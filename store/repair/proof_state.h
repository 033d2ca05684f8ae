/* proof_state.h: the passes of the job "prover" as the catalogue has them, and
 * what they show for the whole store.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_STORE_PROOF_STATE_H
#define GODWIT_STORE_PROOF_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "object/repair/proof.h"

struct err;
struct map_list;
struct meta;
struct proof_pass;

struct proof_state {
    /* Every chunk that existed at this time has been proved since. It is 0 if
     * no pass has shown that. */
    uint64_t proved_ms;
    uint64_t first_ms; /* when the first pass began, or 0 */
    bool has_misses; /* the pass under way has met chunks that it must retry */
    /* Chunks of codes with local groups may have global parity of zeros. */
    bool doubts_global_parity;
};

/* Reads this server's copy of the catalogue, without waiting for a leader. What
 * cannot be read counts as not proved. @maps is the layout. */
struct proof_state proof_state_look(struct meta *m,
                                    const struct map_list *maps);

/* Returns true if a code of the layout @maps has global parity. */
bool proof_state_has_global_parity(const struct map_list *maps);

/* Unless @current is set, it reads this server's copy without a barrier. */
int proof_state_load(struct meta *m, unsigned partition, enum proof_kind kind,
                     bool current, struct proof_pass *out, struct err *err);
int proof_state_save(struct meta *m, unsigned partition, enum proof_kind kind,
                     const struct proof_pass *pass, struct err *err);

#endif
