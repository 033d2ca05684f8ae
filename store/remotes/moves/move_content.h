/* move_content.h: compares the bytes of a moved version with the old store's,
 * and fetches again those that differ.
 *
 * Threads: those of move_page.h; all calls block.
 */
#ifndef GODWIT_STORE_MOVE_CONTENT_H
#define GODWIT_STORE_MOVE_CONTENT_H

#include "store/remotes/moves/move_page.h"

/* Reads all bytes of @pair in both stores. @o is the version here, with its
 * content. */
int move_content_compare(const struct move_key *k, const struct move_pair *pair,
                         const struct meta_object *o, bool *same,
                         struct err *err);

/* Replaces each part of @o that differs from the old store's, which @there
 * describes. A part is replaced only once its new bytes are durable, and were
 * read twice with the same result. Nothing else about the version changes, and
 * copies that clients have made of it keep their bytes.
 *
 * The ETag decides between the two stores where it can. Bytes that match it
 * are never replaced, nor are those whose ETag is of unknown parts
 * (ERR_MISMATCH). Those of a locked version are replaced only by bytes that
 * match it (ERR_RETAINED). Returns ERR_PRECONDITION if the version has changed
 * or is gone. */
int move_content_repair(const struct move_key *k, const struct move_pair *pair,
                        const struct move_version *there,
                        const struct meta_object *o, struct err *err);

#endif
