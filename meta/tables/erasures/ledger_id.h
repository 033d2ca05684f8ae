/* ledger_id.h: the ids by which the ledger knows erased versions.
 *
 * An id is a digest of what a version has from its birth and keeps as a
 * replica. So versions of every release have one, a PUT pays nothing for it,
 * and the ledger holds no name. docs/internals/DISK.md has the bytes.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_LEDGER_ID_H
#define GODWIT_META_LEDGER_ID_H

#include "meta/command/field.h"

#define LEDGER_ID_BYTES 16
#define LISTED_STEP_MS 1000 /* of the times in an S3 listing */

struct ledger_id {
    uint8_t bytes[LEDGER_ID_BYTES];
};

/* @name is as in version_name.h. */
struct ledger_id ledger_id_of_version(struct command_bytes bucket,
                                      struct command_bytes key, uint64_t name,
                                      uint64_t modified_ms);
/* Stands for the data that copies share, in the store that has given it the id
 * @body. Unless @key is empty, it stands for that data under this key only. */
struct ledger_id ledger_id_of_body(struct command_bytes key, uint64_t body);

/* For qsort and bsearch, of items that begin with an id. */
int ledger_id_compare(const void *a, const void *b);

#endif
