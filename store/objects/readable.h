/* readable.h: checks that the bytes of a version or of an uploaded part are
 * still there, without reading them.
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
 * was deleted meanwhile. With @asks, it also returns ERR_CORRUPT if the old
 * store of a move does not serve a part that is not fetched yet, and sets
 * *@silent unless that store has lost it. */
int readable_check(struct store *store, const struct meta_object *o,
                   uint64_t max_bytes, bool asks, bool *silent,
                   struct err *err);
/* Does the same for a @part of an unfinished upload. */
int readable_check_part(struct store *store, const struct meta_part *part,
                        bool *silent, struct err *err);

#endif
