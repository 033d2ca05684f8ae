/* pack_check.h: the self-test of zstd.
 *
 * A compressor has no single right answer. So the decompressor is tested with a
 * known frame, and then it tests the compressor. That frame was made by the Go
 * package klauspost/compress; tests/golden/known_answers.go prints it.
 *
 * Threads: any.
 */
#ifndef GODWIT_OBJECT_PACK_CHECK_H
#define GODWIT_OBJECT_PACK_CHECK_H

struct err;

/* Returns ERR_MISMATCH if pack.h packs or reads a block wrongly. */
int pack_check(struct err *err);

#endif
