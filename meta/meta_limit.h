/* meta_limit.h: counts a catalogue, and keeps its partitions within limits.
 *
 * Each partition enforces its own allowance of a limit. Any server may divide a
 * limit anew, in a *turn* of two steps:
 *
 *     1. Every partition lowers its allowance, answers how much it may now
 *        hold, and refuses older turns from then on.
 *     2. When all have answered, what is left of the limit is handed out.
 *
 * INVARIANT: the sum of the allowances never exceeds the limit. A turn that is
 * cut off leaves allowances lower, and one that is overtaken raises nothing
 * that the later turn has not seen.
 *
 * Threads: any but loops and apply threads, unless said otherwise.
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
 * left. ERR_UNSUPPORTED: a server of the cluster is too old to count. */
int meta_count_usage(struct meta *m, uint32_t rows, bool *all, struct err *err);

/* Makes the allowances of @subject match its limit; call it after LIMIT_SET. It
 * does nothing until everything is counted. ERR_BUSY: other turns kept coming
 * in between. */
int meta_limit_enforce(struct meta *m, const char *subject, struct err *err);
/* The same, but only if this server's copy shows that the allowances are wrong
 * or uneven. */
int meta_limit_tend(struct meta *m, const struct meta_limit *limit,
                    struct err *err);

/* Lifts allowances whose limit is gone: their account was removed, or a server
 * died between removing the limit and its turn. */
int meta_limit_sweep(struct meta *m, struct err *err);

/* Returns ERR_QUOTA, with a sentence for the client, if @bucket or its account
 * has no room for @amount more. With @local it waits for nobody, and a loop may
 * call it. */
int meta_limit_judge(struct meta *m, bool local, const char *bucket,
                     const uint64_t amount[META_QUOTAS], struct err *err);

/* @p has the answer to @command, which writes @key of @bucket. If that is
 * ERR_QUOTA although the limits have room, this fetches the room into the key's
 * partition and proposes again. @p then holds the last answer. */
void meta_limit_retry(struct meta *m, const char *bucket, const char *key,
                      const struct buf *command, struct meta_proposal *p);
/* Is meta_propose_wait, followed by meta_limit_retry where that is needed. */
int meta_propose_within(struct meta *m, const char *bucket, const char *key,
                        const struct buf *command, struct meta_proposal *p,
                        struct err *err);

#endif
