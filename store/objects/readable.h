/* readable.h: checks that the bytes of a version or of an uploaded part are
 * still there.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_READABLE_H
#define GODWIT_STORE_READABLE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_object;
struct meta_part;
struct store;

/* Checks @o, which was read with its content. Parts that begin after
 * @max_bytes are passed over. Returns ERR_UNAVAILABLE if too few shards are
 * found, and then sets *@silent if a drive did not answer. Returns ERR_CORRUPT
 * if a remote is known to have lost the bytes, and ERR_NOT_FOUND if the body
 * was deleted meanwhile. Without @reads, 0 means only that no loss is known.
 *
 * With @reads, all bytes are read. It then also returns ERR_CORRUPT if a remote
 * does not serve them, and sets *@silent unless that remote has lost them. It
 * returns ERR_LOCKED if nothing is lost, but some were left unread because they
 * are archived, or their class has a read limit. */
int readable_check(struct store *store, const struct meta_object *o,
                   uint64_t max_bytes, bool reads, bool *silent,
                   struct err *err);
/* Reads a @part of an unfinished upload in the same way. */
int readable_check_part(struct store *store, const struct meta_part *part,
                        bool *silent, struct err *err);

#endif
