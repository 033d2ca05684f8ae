/* withdrawn.h: keeps a restore from returning access that is in no ledger.
 *
 * That is what buckets, objects, identity providers, enrolment codes and join
 * tokens allow. The evidence is a catalogue that continues the new one.
 *
 * A catalogue of another history, which the restore of an earlier state has
 * begun, also lacks grants that nobody has withdrawn. So it counts only for
 * what was changed there since the new state (edits.h).
 *
 * The access of both is intersected. Taking the later value would keep the
 * grants that the operator may be restoring to undo.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_WITHDRAWN_H
#define GODWIT_META_WITHDRAWN_H

#include <stdint.h>

#include "meta/restore/restore_rules.h"

struct buf;
struct edits;
struct err;
struct rule_policies;

struct withdrawn_task {
    enum restore_mode mode;
    const char *heir, *made; /* the folders of the two catalogues */
    uint64_t made_ms;        /* the time of @made */
    const struct rule_policies *policies;
    /* Those of the heir's first partition. It may get the others' too. */
    struct edits *edits;
    struct edits *kept; /* It gets what was narrowed, and is sorted. */
};

/* Narrows the new catalogue to what the heir allows too (policy/narrow.h), and
 * appends lines for the operator to @report. It passes over what it cannot read
 * in the heir, which the survey reports. */
int withdrawn_carry(const struct withdrawn_task *task, struct buf *report,
                    struct err *err);

#endif
