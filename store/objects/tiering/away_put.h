/* away_put.h: uploads, restores and deletes the encrypted object data that a
 * storage class keeps in another S3 store (a *remote*).
 *
 * The remote receives only ciphertext, under random names. away_get.h describes
 * how the data is split into pieces, and meta/tables/classes/command_away.h
 * describes how the catalogue tracks it.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_AWAY_PUT_H
#define GODWIT_STORE_AWAY_PUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/classes/command_away.h"

struct away_pace;
struct buf;
struct err;
struct meta;
struct meta_part;
struct s3_client;
struct storage_class;
struct store;

/* The storage class @c uses a separate key prefix in its remote bucket for each
 * catalogue partition. This function returns the prefix for @partition. The
 * caller frees the result. */
char *away_prefix(const struct storage_class *c, unsigned partition);

/* Uploads the stored bytes of @count @runs to the remote store of the storage
 * class @c. Several runs are joined (away_slice.h), and must fit into a piece.
 * @partition is the catalogue partition of their object. The function reads the
 * whole upload back, and appends to each of the @manifests only if the bytes
 * match. The caller then commits them to the catalogue. If none is ever
 * committed, the upload is deleted from the remote later, even after a crash.
 * Returns ERR_PRECONDITION if the class no longer accepts objects. Other errors
 * are those of store_get_take and of the S3 client. */
int away_put(struct store *store, const struct storage_class *c,
             unsigned partition, const struct meta_part *runs, size_t count,
             const struct away_pace *pace, struct buf *manifests,
             struct err *err);

/* Updates the catalogue's records of @count uploads to the remote storage class
 * @place. @change says what to record, for example that the uploads are to be
 * deleted. @ids holds the ids of the uploads, and @one is the catalogue
 * partition that holds their records. The function proposes the command
 * AWAY_CHANGE and waits for the result. */
int away_change(struct meta *one, const char *place,
                enum meta_away_change change, const uint8_t *ids, size_t count,
                struct err *err);

/* Sends RestoreObject to the remote, so that the archived data @a becomes
 * readable for some days. The restore may take hours, and repeating the request
 * does no harm. */
int away_thaw(struct store *store, const struct meta_away *a, struct err *err);
/* Deletes one object from a remote, with all its versions if it has some. A
 * missing object is not an error. */
int away_delete_key(struct s3_client *client, const char *bucket,
                    const char *key, struct err *err);

/* The kinds of rules that could delete a class's data, and that its remote does
 * not show. */
struct away_hidden {
    bool lifecycle, policy;
};
/* Checks that the remote lets this store write, read, list and delete objects
 * of the class @c, shows no rule to expire them, and is not this store. */
int away_try(struct store *store, struct storage_class *c,
             struct away_hidden *hidden, struct err *err);
/* Returns ERR_PRECONDITION if the remote's rules delete the data of
 * @c, or another error if it does not answer. A result of 0 holds for
 * @trust_ms. Like away_try, it notes in rules_unread whether the remote hides
 * its rules. */
int away_check_rules(struct store *store, const struct storage_class *c,
                     uint64_t trust_ms, struct err *err);

#endif
