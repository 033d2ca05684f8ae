/* meta_limit.h: counts usage, and enforces quotas across partitions.
 *
 * Each partition enforces its own share of a limit, called its allowance. Any
 * server may redistribute a limit, in a *turn* of two steps:
 *
 *     1. Every partition lowers its allowance, answers how much it may now
 *        hold, and refuses older turns from then on.
 *     2. When all have answered, the rest of the limit is distributed.
 *
 * INVARIANT: the sum of the allowances never exceeds the limit. An interrupted
 * turn only leaves the allowances lower. If a later turn overtakes it, step 1
 * of that turn either sees a raised allowance or prevents the raise.
 *
 * Threads: any except event loops and apply threads, unless noted otherwise.
 */
#ifndef GODWIT_META_META_LIMIT_H
#define GODWIT_META_META_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command_usage.h"

struct buf;
struct err;
struct meta;
struct meta_limit;
struct meta_proposal;

/* Counts up to @rows more rows in each partition, and sets *@all when none are
 * left. Returns ERR_UNSUPPORTED if a server runs a version too old to count. */
int meta_count_usage(struct meta *m, uint32_t rows, bool *all, struct err *err);

/* Makes the allowances of @subject match its limit; call it after LIMIT_SET. It
 * does nothing until all rows are counted. Returns ERR_BUSY if other turns
 * interrupted it repeatedly. */
int meta_limit_enforce(struct meta *m, const char *subject, struct err *err);
/* Like meta_limit_enforce, but acts only if this server's copy shows that the
 * allowances are wrong or uneven. */
int meta_limit_tend(struct meta *m, const struct meta_limit *limit,
                    struct err *err);

/* Removes allowances whose limit no longer exists, because their account was
 * removed or a server crashed between removing the limit and running its
 * turn. */
int meta_limit_sweep(struct meta *m, struct err *err);

/* Returns ERR_QUOTA, with a message for the client, if @bucket or its account
 * has no room for @amount more. With @local it reads the local copy without
 * waiting, so an event loop may call it. */
int meta_limit_judge(struct meta *m, bool local, const char *bucket,
                     const uint64_t amount[META_QUOTAS], struct err *err);

/* Retries @command, a write to @key of @bucket, if its answer in @p is
 * ERR_QUOTA although the overall limits are not reached. It first moves
 * allowance to the key's partition. @p then holds the last answer. */
void meta_limit_retry(struct meta *m, const char *bucket, const char *key,
                      const struct buf *command, struct meta_proposal *p);
/* Calls meta_propose_wait, then meta_limit_retry if necessary. */
int meta_propose_within(struct meta *m, const char *bucket, const char *key,
                        const struct buf *command, struct meta_proposal *p,
                        struct err *err);

#endif
