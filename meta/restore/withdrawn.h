/* withdrawn.h: keeps a restore from returning access that is in no ledger.
 *
 * That is what buckets, objects, identity providers, enrolment codes and join
 * tokens allow. The evidence is a catalogue that continues the new one.
 *
 * A catalogue of another history, which the restore of an earlier state has
 * begun, also lacks grants that nobody has withdrawn. So it counts only for the
 * settings of buckets that its audit log shows as changed since the new state.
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
struct err;
struct rule_policies;

/* Narrows the catalogue in the folder @made, which is of the time @made_ms, to
 * what that in @heir allows too (policy/narrow.h), and appends lines for the
 * operator to @report. It passes over what it cannot read in @heir, which the
 * survey reports. */
int withdrawn_carry(enum restore_mode mode, const char *heir, const char *made,
                    uint64_t made_ms, const struct rule_policies *policies,
                    struct buf *report, struct err *err);

#endif
