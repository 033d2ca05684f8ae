/* codec_check.h: the self-test of the erasure codes.
 *
 * It tests every valid code, because a bucket or a storage class can get any of
 * them while a server runs. The right answers come from field.h and lrc.h,
 * which do not use isa-l.
 *
 * Threads: any.
 */
#ifndef GODWIT_ERASURE_CODEC_CHECK_H
#define GODWIT_ERASURE_CODEC_CHECK_H

struct err;

/* Returns ERR_MISMATCH if codec.h encodes or rebuilds a shard wrongly. */
int codec_check(struct err *err);

#endif
