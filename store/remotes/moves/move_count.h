/* move_count.h: checks a listing of MinIO against MinIO's own count.
 *
 * MinIO serves the object "a/b" but omits it from its listings while an object
 * "a" has any version. Its scanner counts such objects all the same, along with
 * keys that have only a delete marker. The scanner runs in the background, so
 * its count may be out of date.
 *
 * Source: MinIO's cmd/metacache-walk.go, and the answers of its release of
 * 2025-01-20 to GET /minio/admin/v3/datausageinfo.
 * Threads: any.
 */
#ifndef GODWIT_STORE_MOVE_COUNT_H
#define GODWIT_STORE_MOVE_COUNT_H

#include "store/documents/move_state.h"

struct json_tree;
struct move_source;

/* Adds to @t what the old store's count says about @walk, the tally of a
 * finished walk. A proof fails unless the count agrees, or the store gives
 * none. A pass only reports objects that are hidden. The call blocks.
 * *@usage is the report on all buckets. It is fetched if it is NULL, and the
 * caller frees it. */
void move_count_check(const struct move_source *s, struct json_tree **usage,
                      bool is_proof, const struct move_tally *walk,
                      struct move_tally *t);

/* Returns true if the old store gives a count, and it does not agree with @walk
 * or is older than its versions. *@counted_ms is the time of that count, or 0.
 * The call blocks. */
bool move_count_is_late(const struct move_source *s,
                        const struct move_tally *walk, uint64_t *counted_ms);

/* Returns the size of all versions of the bucket by the old store's count, or 0
 * if it gives none. The call blocks. */
uint64_t move_count_bytes(const struct move_source *s);

#endif
