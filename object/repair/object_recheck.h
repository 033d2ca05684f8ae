/* object_recheck.h: checks the shards of a run that has outlasted a change of
 * drives, before an upload is acknowledged.
 *
 * Threads: any; object_recheck blocks, with deadlines.
 */
#ifndef GODWIT_OBJECT_REPAIR_OBJECT_RECHECK_H
#define GODWIT_OBJECT_REPAIR_OBJECT_RECHECK_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct manifest;
struct object_store;

/* How long a commit may rebuild shards. S3 clients wait for about a minute. */
#define RECHECK_REPAIR_MS 10000

/* Returns the time of day, in ms, when this server last had a reason to doubt
 * that drives have their shards: a start, the return or replacement of any
 * server's drive, or a move of slots. Runs that were opened later need no
 * check, unless a chunk of theirs is lost (object/lost.h). It is the job
 * "mender" that notices most of those reasons, so the result is UINT64_MAX
 * while that job is paused or stuck. */
uint64_t object_doubted_ms(const struct object_store *s);
/* Returns true if the open run @m may have outlasted a change of drives that
 * the mender has not noticed. */
bool object_is_unwatched(const struct object_store *s,
                         const struct manifest *m);

/* Asks the drives which shards of @m they have. Missing ones are rebuilt now,
 * or queued for repair once clock_mono_ms has reached @repair_until_ms. The
 * shards of a drive that does not answer count as present. Returns
 * ERR_UNAVAILABLE if a chunk cannot be rebuilt. */
int object_recheck(struct object_store *s, const struct manifest *m,
                   uint64_t repair_until_ms, struct err *err);

#endif
