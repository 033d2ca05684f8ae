/* sealed_object.h: reads ranges of the plaintext of one sealed object in a
 * store.
 *
 * Every byte that is given out is authentic. A range fetches only its own
 * chunks, or those up to its end if the object is compressed.
 *
 * Besides the store's errors, the functions return ERR_DENIED if the object is
 * not sealed to these identities, ERR_MISMATCH if it is damaged, and
 * ERR_PRECONDITION if it has been replaced. Messages name the stored key.
 *
 * Plain sizes are learnt from the sealed bytes, which works with every object
 * and store. No key would authenticate a size in the metadata, which would also
 * show how well an object compresses.
 *
 * Threads: one at a time, which is blocked.
 */
#ifndef GODWIT_CLI_SEALED_OBJECT_H
#define GODWIT_CLI_SEALED_OBJECT_H

#include "client/s3_client.h"
#include "gateway/readonly/readonly_source.h"

struct sealed_object;
struct unseal_identities;

/* Fetches the header, and derives the key. It keeps @client. The empty marker
 * of a folder opens too. */
int sealed_object_open(struct s3_client *client,
                       const struct unseal_identities *identities,
                       const struct readonly_name *name,
                       struct sealed_object **out, struct err *err);
void sealed_object_close(struct sealed_object *o); /* wipes */

/* Describes the stored bytes. */
const struct s3_object *sealed_object_stored(const struct sealed_object *o);
/* The headers that hold for the plaintext too (store/documents/s3_attrs.h). */
const struct buf *sealed_object_attrs(const struct sealed_object *o);

/* Computes the size of the plaintext from the stored size, and so trusts the
 * store. Returns false if the object is compressed. */
bool sealed_object_claimed_size(const struct sealed_object *o, uint64_t *out);
/* Proves that size by reading the last chunk, or a whole compressed object. */
int sealed_object_measure(struct sealed_object *o, uint64_t *out,
                          struct err *err);

/* Gives @sink a @range of the plaintext, which was measured as @size bytes. */
int sealed_object_read(struct sealed_object *o, uint64_t size,
                       const struct readonly_range *range, readonly_sink *sink,
                       void *arg, struct err *err);

#endif
