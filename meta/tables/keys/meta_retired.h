/* meta_retired.h: the record that a restore has brought back a root key which a
 * rotation had retired. It counts until the next rotation.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_META_META_RETIRED_H
#define GODWIT_META_META_RETIRED_H

#include <stdint.h>

struct err;
struct meta;
struct meta_db;

/* Gets the time at which the root key in use was retired, or 0 if it was not.
 * It reads the local copy. */
int meta_retired_ms(struct meta *m, uint64_t *out, struct err *err);
/* The same for a first partition that is open as @db. */
int meta_retired_read(struct meta_db *db, uint64_t *out, struct err *err);
/* Records this for the root key that @db uses now. */
int meta_retired_write(struct meta_db *db, uint64_t retired_ms,
                       struct err *err);

#endif
