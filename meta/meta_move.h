/* meta_move.h: what was deleted here while a bucket is moved in.
 *
 * meta/command/command_move.h gives the rules.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_META_META_MOVE_H
#define GODWIT_META_META_MOVE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta;

/* Makes all partitions record the deletions of @bucket, or forget them. */
int meta_move_watch(struct meta *m, const char *bucket, bool on,
                    struct err *err);
/* Sets *@gone to whether the old store's version @which, of the time
 * @modified_ms, was deleted here. */
int meta_move_is_gone(struct meta *m, const char *bucket, const char *key,
                      uint64_t which, uint64_t modified_ms, bool *gone,
                      struct err *err);

#endif
