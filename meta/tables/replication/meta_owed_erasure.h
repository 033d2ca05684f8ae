/* meta_owed_erasure.h: finds the erased versions in a bucket's backlog.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_OWED_ERASURE_H
#define GODWIT_META_META_OWED_ERASURE_H

#include <stdint.h>

struct err;
struct meta;

constexpr uint64_t META_OWES_NO_ERASURE = UINT64_MAX;

/* Gets the time at which the oldest version was erased whose removal a remote
 * of @bucket has yet to confirm, or META_OWES_NO_ERASURE. */
[[nodiscard]] int meta_owed_erasure_since(struct meta *m, const char *bucket,
                                          uint64_t *since_ms, struct err *err);

#endif
