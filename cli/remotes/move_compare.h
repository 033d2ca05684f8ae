/* move_compare.h: compares the settings that a bucket has here with those in
 * the old store. A set-up's script may have made the bucket before the move
 * began, and the old store's bucket may have changed since that script was
 * written. Nothing here changes a setting.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_COMPARE_H
#define GODWIT_CLI_MOVE_COMPARE_H

#include <stdbool.h>

#include "cli/remotes/move_settings.h"

/* Warns of each setting that only this store's bucket has. */
void move_compare_settings(const struct move_bucket *b);

/* Returns ERR_PRECONDITION if the bucket is public here, unless it is seen to
 * be as public in the old store. */
int move_compare_public(const struct move_bucket *b, struct err *err);

/* Returns ERR_PRECONDITION if the bucket here may have private objects,
 * which the old store's policy would make public. */
int move_compare_private(const struct move_bucket *b, struct err *err);

enum move_public {
    MOVE_PUBLIC_NOT_THERE, /* the old store's policy is not public */
    MOVE_PUBLIC_WITHIN,
    MOVE_PUBLIC_MORE_HERE
};

/* Compares what the policies of @bucket allow everyone; "" is no policy. For
 * MOVE_PUBLIC_MORE_HERE, it writes one such right into @words. Pure. */
enum move_public move_compare_policies(const char *bucket, const char *here,
                                       const char *there, bool of_minio,
                                       struct buf *words);

/* Returns true if two bucket policies differ at most in their spelling, which
 * MinIO changes when it stores one. Pure. */
bool move_compare_is_same_policy(const char *here, const char *there);

#endif
