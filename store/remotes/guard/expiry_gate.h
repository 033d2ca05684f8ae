/* expiry_gate.h: keeps a copy of a bucket from deleting by stale rules.
 *
 * A job asks the gate once it has found something due. The gate then
 *
 * - fetches the items of the other sites, and sees that the bucket's rules and
 *   settings among them are in force here;
 * - asks the sites whether changes of the bucket, which may be locks, were
 *   waiting there when it first asked;
 * - compares the rules that a move has copied with those of the old store.
 *   With Object Lock it leaves expiry to that store, if its deletions are
 *   copied.
 *
 * So it need not know that this site was down, cut off or restored.
 * expiry_wait.h decides from the answers. A restart begins each wait anew.
 *
 * Threads: those of jobs; one call runs at a time.
 */
#ifndef GODWIT_STORE_EXPIRY_GATE_H
#define GODWIT_STORE_EXPIRY_GATE_H

#include <stdbool.h>
#include <stdint.h>

struct expiry_gate;
struct job;
struct meta_bucket;
struct store;

struct expiry_gate *expiry_gate_new(struct store *store);
void expiry_gate_free(struct expiry_gate *g);

/* These implement store_may_expire and store_report_expiry. */
bool expiry_gate_permits(struct expiry_gate *g, struct job *job,
                         const struct meta_bucket *bucket, uint64_t since_ms);
bool expiry_gate_report(struct expiry_gate *g, uint64_t since_ms);

/* Returns true if the expiry of @bucket waits for another store, or is left to
 * one. It asks no store. */
bool expiry_gate_waits(struct expiry_gate *g, const struct meta_bucket *bucket);

#endif
