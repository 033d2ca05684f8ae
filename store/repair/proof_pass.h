/* proof_pass.h: the state of a walk that proves the chunks of one partition,
 * and the rules by which it goes on.
 *
 * A pass proves every chunk that existed when it began. Its first lap goes
 * through all bodies (meta/tables/objects/meta_walk.h). A chunk that cannot be
 * proved holds up nothing: its body is noted, and further laps return to the
 * noted bodies. The pass has succeeded when a lap ends without such a miss.
 *
 *     due -> walking -> succeeded -> due, an interval after it began
 *             ^    |
 *             |    v
 *             resting -> due, if that interval is over first
 *
 * A pass ends at the last body that existed when it began. But an older chunk
 * can come to a later body, by a copy or by an upload that was under way. So
 * each lap also reads the later manifests, and takes only the older runs.
 *
 * The catalogue stores the state in these bytes:
 *
 *     off  len  field
 *       0    1  version, 1
 *       1    1  1 if is_unaffected, or else 0
 *       2   80  era, first_ms, began_ms, proved_ms, end_body, lap, hash, chunk,
 *               step_ms and cost, each a u64
 *      82   ..  the spans of ahead, and then of missed: a u8 count, and for
 *               each span the u64 first and the u64 last body
 *
 * Spans must ascend without overlapping. Times are ms since 1970.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_PROOF_PASS_H
#define GODWIT_STORE_PROOF_PASS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/objects/meta_walk.h"

struct buf;

/* Beyond this many, the nearest spans are joined, and some chunks between them
 * are proved twice. */
#define PROOF_SPANS_MAX 64
#define PROOF_NEVER UINT64_MAX

struct proof_spans {
    size_t count;
    struct proof_span {
        uint64_t first, last; /* bodies */
    } items[PROOF_SPANS_MAX];
};

/* All zeros is the state before the first pass. */
struct proof_pass {
    /* No chunk of the store can have the fault that this walk looks for. Only
     * the first partition says so, and a restore does not change that. */
    bool is_unaffected;
    uint64_t era;       /* of the catalogue that the rest is true for */
    uint64_t first_ms;  /* when the first pass began */
    uint64_t began_ms;  /* when the latest pass began */
    uint64_t proved_ms; /* when the latest successful pass began, or 0 */
    uint64_t end_body;
    uint64_t lap; /* from 0 */
    /* What the lap has still to do, from this chunk of the manifest with this
     * hash in the first body on. */
    struct proof_spans ahead;
    uint64_t hash, chunk;
    struct proof_spans missed;
    uint64_t step_ms; /* when the last step began */
    uint64_t cost;    /* of the steps since the last rest (object_proof_cost) */
};

void proof_pass_encode(const struct proof_pass *p, struct buf *out);
/* Returns what the stored bytes say of a catalogue in the era @era. Invalid
 * bytes prove nothing, and neither do those from before a restore. */
struct proof_pass proof_pass_decode(const void *bytes, size_t len,
                                    uint64_t era);

/* ---- changes ---- */

/* Forgets a proof that is dated after @now_ms, and gives up a pass that is.
 * They would vouch for chunks that were stored after them. Returns true if it
 * has changed @p. */
bool proof_pass_drop_future(struct proof_pass *p, uint64_t now_ms);
/* Begins a pass, and gives up the one under way. */
void proof_pass_begin(struct proof_pass *p, uint64_t now_ms, uint64_t end_body);
/* Returns true if the pass must prove the run that @body has. The run's id says
 * that it was written at @written_ms. */
bool proof_pass_covers(const struct proof_pass *p, uint64_t body,
                       uint64_t written_ms);
/* Notes that a chunk of these bodies was not proved. */
void proof_pass_miss(struct proof_pass *p, struct proof_span bodies);
/* All before the chunk @chunk at the place @to is proved or noted. */
void proof_pass_advance(struct proof_pass *p, struct meta_place to,
                        uint64_t chunk);
/* Notes a step that began at @began_ms. @batch_cost is proof_pass_batch_cost.
 */
void proof_pass_charge(struct proof_pass *p, uint64_t began_ms, uint64_t cost,
                       uint64_t batch_cost);
/* Begins the next lap of a pass that rests. */
void proof_pass_retry(struct proof_pass *p);

/* ---- what comes next ---- */

bool proof_pass_is_walking(const struct proof_pass *p);
bool proof_pass_is_resting(const struct proof_pass *p);

/* Returns how much work is done without a rest, if all shards of the store have
 * the cost @total_cost. */
uint64_t proof_pass_batch_cost(uint64_t total_cost);
/* Returns when the drives have had their rest after the last step, if work of
 * @total_cost is to be spread over @interval_ms. It is 0 if they need none. */
uint64_t proof_pass_paced_ms(const struct proof_pass *p, uint64_t now_ms,
                             uint64_t interval_ms, uint64_t total_cost);

/* Returns the rest after a step that has read @rows of the catalogue. Objects
 * that are stored there have no shards, so no other rest covers them. */
uint64_t proof_pass_read_rest_ms(uint64_t rows);

struct proof_facts {
    uint64_t now_ms;
    uint64_t interval_ms; /* between passes; PROOF_NEVER if one is enough */
    uint64_t paced_ms;    /* the latest proof_pass_paced_ms of any partition */
    bool slots_move;
};

enum proof_action { PROOF_BEGIN, PROOF_CONTINUE, PROOF_RETRY };

struct proof_plan {
    enum proof_action action;
    uint64_t due_ms; /* may be PROOF_NEVER */
};

struct proof_plan proof_pass_plan(const struct proof_pass *p,
                                  const struct proof_facts *f);

#endif
