/* proof_step.h: proves the next chunks of a pass (proof_pass.h).
 *
 * Threads: the job "prover".
 */
#ifndef GODWIT_STORE_PROOF_STEP_H
#define GODWIT_STORE_PROOF_STEP_H

#include <stdbool.h>
#include <stdint.h>

#include "object/repair/proof.h"

struct err;
struct proof_pass;
struct store;

/* Returns the time by which passes are dated. It is that of this server's
 * clock, but never before the cluster's time or far beyond it. */
uint64_t proof_now_ms(struct store *store);

/* Takes @pass, which must be walking, one step further through @partition, and
 * saves it. The step ends once its cost has reached @batch_cost. Sets *@rows to
 * the rows of the catalogue that it has read. Returns ERR_CLOSED if @go_on has
 * returned false, and otherwise the errors of the catalogue. After an error,
 * @pass must be loaded again. */
int proof_step(struct store *store, unsigned partition, enum proof_kind kind,
               struct proof_pass *pass, uint64_t batch_cost,
               bool (*go_on)(void *arg), void *arg, uint64_t *rows,
               struct err *err);

#endif
