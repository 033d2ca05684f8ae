/* ledger_id.h: the ids by which the ledger knows erased versions.
 *
 * An id is a digest of what a version has from its birth and keeps as a
 * replica. So versions of every release have one, a PUT pays nothing for it,
 * and the ledger holds no name.
 *
 * A random id would cost every PUT, and replicas in other stores would lack it.
 * The price of the digest is that whoever can read the catalogue and guesses
 * bucket, key, id and time can confirm the guess. Receipts keep their names,
 * because they must be issued again. A selector is resolved only once, so a
 * blocked request keeps a list of the versions that it waits for.
 *
 * An id is the first 16 bytes of the SHA-256 of: blob bucket, blob key, u64
 * name, u64 time. Except for a null version, the time is rounded down to a
 * second.
 *
 * The data of an erased copy has an id too, of empty blobs, its body's id, and
 * 0. So do the unused bodies in its attr godwit-origins, which has the decimal
 * ids of up to 16 earlier bodies of the same bytes, newest first, with commas.
 * An erasure in a bucket that had never been linked has one of an empty key,
 * the null version and the time of the request.
 *
 * An erased version that a restore has brought back, and that a lock keeps, is
 * *returned*. It has an id of an empty bucket, its own id as the key, 0 and 0.
 * If only the selectors of unfinished requests have found it, each of them has
 * a fact that counts unless the request is cancelled. Its id is the same,
 * except for the last LEDGER_ID_TAIL bytes. Those are from the id of an empty
 * bucket, the returned version's id as the key, the request's number and 0.
 *
 * A version is *unseen* if only its replica was found and erased, so that
 * nobody has looked at its lock. It has an id of an empty bucket, its own id as
 * the key, 0 and 1.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_LEDGER_ID_H
#define GODWIT_META_LEDGER_ID_H

#include "meta/command/field.h"

#define LEDGER_ID_BYTES 16
#define LEDGER_ID_TAIL 4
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

/* Stands for the fact that the @version is returned. */
struct ledger_id ledger_id_of_returned(struct ledger_id version);
/* Stands for the same fact as @returned, but ends if @request is cancelled. */
struct ledger_id ledger_id_unless_cancelled(struct ledger_id returned,
                                            uint64_t request);
/* Returns @id with each byte of its tail set to @byte. With 0 and 0xff, that
 * gives the bounds of all facts about one returned version. */
struct ledger_id ledger_id_with_tail(struct ledger_id id, uint8_t byte);

/* Stands for the fact that the @version is unseen. */
struct ledger_id ledger_id_of_unseen(struct ledger_id version);

/* For qsort and bsearch, of items that begin with an id. */
int ledger_id_compare(const void *a, const void *b);

#endif
