/* erase_origins.h: lets an erasure follow bytes that were stored anew.
 *
 * A copy that cannot share its source's bytes gets a new body, as when it is
 * encrypted or is in another partition. So does a resealed version. A hidden
 * attribute lists the earlier bodies, which are its *origins*. When it is
 * erased, the ledger gets those that no version uses any more, so that no
 * restore serves the bytes under an old name.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_ERASE_ORIGINS_H
#define GODWIT_STORE_ERASE_ORIGINS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/documents/s3_attrs.h"

#define ORIGINS_ATTR S3_ATTRS_HIDDEN "origins"
/* An object may be copied on for ever, so its oldest origins are dropped. */
#define ORIGINS_MAX 16

struct command_erased;
struct err;
struct meta;
struct meta_erase;
struct meta_object;

/* Adds the attribute to the otherwise complete @attrs of a copy of @source. */
void erase_origins_inherit(const struct meta_object *source, bool stored_anew,
                           struct buf *attrs);

/* Records the origins of @items in the ledger, except for locked versions. Call
 * it before @e erases them, because the attribute goes with its version. */
int erase_origins_record(struct meta *m, const struct meta_erase *e,
                         const struct command_erased *items, size_t count,
                         struct err *err);

#endif
