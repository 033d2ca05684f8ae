/* proof_report.h: says when the redundancy of every chunk was last proved. It
 * is a part of findings_judge.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_STORE_PROOF_REPORT_H
#define GODWIT_STORE_PROOF_REPORT_H

#include <stdbool.h>
#include <stdint.h>

struct json_writer;
struct measured;

struct proof_report {
    uint64_t proved_ms; /* as in struct proof_state */
    uint64_t late_ms; /* the time without a proof, if it is too long; else 0 */
    const char *obstacle; /* what holds up the next proof, or NULL */
    bool doubts_global_parity;
};

struct proof_report proof_report_of(const struct measured *m);
/* Writes the member "proof" of /-/status. `godwit status` and the console show
 * its sentences as they are. */
void proof_report_json(const struct proof_report *r, struct json_writer *w);

/* Returns true if a scrub or a proof with this --scrub-interval is late, given
 * that the last successful one began @age_ms ago. */
bool scrub_is_late(uint64_t age_ms, uint64_t interval_ms);

#endif
