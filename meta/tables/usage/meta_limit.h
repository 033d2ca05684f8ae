/* meta_limit.h: counts usage, and enforces quotas across partitions.
 *
 * Each partition enforces its own share of a limit, called its allowance. Any
 * server may redistribute a limit among the partitions. One redistribution is
 * called a *turn*, and has two steps:
 *
 *     1. Every partition lowers its allowance, reports the new allowance (or
 *        its usage, if that is higher), and refuses older turns from then on.
 *     2. When all have answered, the unallocated rest of the limit is
 *        distributed among them.
 *
 * INVARIANT: the sum of the allowances never exceeds the limit. If a turn is
 * interrupted, the allowances are merely lower than they could be. If two turns
 * overlap, the earlier turn may still try to raise an allowance. If that
 * increase reaches the partition before step 1 of the later turn, the later
 * turn takes the increase into account. Otherwise the partition refuses the
 * increase.
 *
 * Threads: any except event loops and apply threads, unless noted otherwise.
 */
#ifndef GODWIT_META_META_LIMIT_H
#define GODWIT_META_META_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/usage/command_usage.h"

struct buf;
struct err;
struct meta;
struct meta_limit;
struct meta_proposal;

/* Continues the initial count of the buckets' usage, by reading about @rows
 * more rows in each partition. The initial count covers the objects that were
 * stored before usage counting began. Sets *@all to true once every row is
 * counted. */
int meta_count_usage(struct meta *m, uint32_t rows, bool *all, struct err *err);

/* Divides the quota of @subject (a bucket or an account) among the partitions.
 * Call it after the command LIMIT_SET. It does nothing until meta_count_usage
 * has finished the initial count of usage. Returns ERR_BUSY if the call was
 * repeatedly interrupted by concurrent redistributions of the same quota. */
int meta_limit_enforce(struct meta *m, const char *subject, struct err *err);
/* Checks each partition's share of the quota @limit, using the local copy of
 * the catalogue. If the shares do not match the quota or are uneven, the
 * function redistributes the quota (meta_limit_enforce). */
int meta_limit_tend(struct meta *m, const struct meta_limit *limit,
                    struct err *err);

/* Removes the partitions' shares (allowances) of limits that no longer exist.
 * Such shares are left behind when an account is removed, or when a server
 * crashes after removing a limit but before updating the partitions. */
int meta_limit_sweep(struct meta *m, struct err *err);

/* Checks whether the bytes and objects in @amount can be added without
 * exceeding the quotas of @bucket and of its account. If not, the function
 * returns ERR_QUOTA with a message for the client. If @local is set, it reads
 * the local copy of the catalogue without waiting, so an event loop may call
 * it. */
int meta_limit_judge(struct meta *m, bool local, const char *bucket,
                     const uint64_t amount[META_QUOTAS], struct err *err);

/* Retries a write that failed only because one partition had used up its share
 * of a quota. @command is the write, and @p holds its result. @bucket and @key
 * name the object to write. If the result is ERR_QUOTA but the quota as a whole
 * still has room, this function enlarges the share of the key's partition and
 * proposes @command again. @p then holds the result of the last attempt. */
void meta_limit_retry(struct meta *m, const char *bucket, const char *key,
                      const struct buf *command, struct meta_proposal *p);
/* Proposes a write that is subject to quotas, and waits for the result. It
 * calls meta_propose_wait and, if that returns ERR_QUOTA, meta_limit_retry. */
int meta_propose_within(struct meta *m, const char *bucket, const char *key,
                        const struct buf *command, struct meta_proposal *p,
                        struct err *err);

#endif
