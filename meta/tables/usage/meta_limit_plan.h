/* meta_limit_plan.h: divides a limit among the partitions of a catalogue.
 *
 * Every function looks at one @quota (bytes or objects) of @count shares, one
 * for each partition. A @limit of 0 means that there is none.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_LIMIT_PLAN_H
#define GODWIT_META_LIMIT_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/db/meta_share.h"

/* A write in @partition that would add @amount. */
struct limit_need {
    unsigned partition;
    uint64_t amount[META_QUOTAS];
};

/* Returns true if @amount more stays within the limit. */
bool limit_fits(uint64_t limit, const struct meta_share *shares, unsigned count,
                int quota, uint64_t amount);

/* Gives the allowances to aim for: what each partition holds, @need, and equal
 * parts of the rest. Above the limit they are all 0, so that room which a
 * delete frees in one partition is not used before the sum is below it. */
void limit_targets(uint64_t limit, const struct meta_share *shares,
                   unsigned count, int quota, const struct limit_need *need,
                   uint64_t *target);

/* Turns the @target of each partition into the allowance that is safe, given
 * that it may already hold @held. The partition @first is served first. The sum
 * of the allowances is at most the limit. */
void limit_grant(uint64_t limit, const uint64_t *held, unsigned count,
                 unsigned first, uint64_t *target);

/* Returns true if the allowances could exceed the limit, or a partition has
 * less than half of its part of the room. */
bool limit_is_uneven(uint64_t limit, const struct meta_share *shares,
                     unsigned count, int quota);

#endif
