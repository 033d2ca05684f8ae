/* withdrawn.h: keeps a restore from returning access that is in no ledger.
 *
 * That is what buckets, objects, identity providers, enrolment codes and join
 * tokens allow. The only evidence is a catalogue that continues the new one.
 *
 * The access of both is intersected. Taking the later value would keep the
 * grants that the operator may be restoring to undo.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_WITHDRAWN_H
#define GODWIT_META_WITHDRAWN_H

#include "meta/restore/restore_rules.h"

struct buf;
struct err;
struct rule_policies;

/* Narrows the catalogue in the folder @made to what that in @heir allows too
 * (policy/narrow.h), and appends lines for the operator to @report. It passes
 * over what it cannot read in @heir, which the survey reports. */
int withdrawn_carry(enum restore_mode mode, const char *heir, const char *made,
                    const struct rule_policies *policies, struct buf *report,
                    struct err *err);

#endif
