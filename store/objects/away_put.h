/* away_put.h: uploads, restores and deletes the encrypted bytes that a storage
 * class keeps at a remote.
 *
 * The remote gets only ciphertext under random names. away_get.h describes the
 * pieces into which the bytes are split, and meta/command/command_away.h how
 * the catalogue tracks them.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_AWAY_PUT_H
#define GODWIT_STORE_AWAY_PUT_H

#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_away.h"

struct away_pace;
struct buf;
struct err;
struct meta;
struct meta_part;
struct s3_client;
struct storage_class;
struct store;

/* Returns the prefix of the remote keys under which the class @c stores the
 * bytes of one catalogue partition. The caller frees it. */
char *away_prefix(const struct storage_class *c, unsigned partition);

/* Uploads the stored bytes of @run, whose body is in @partition, and reads all
 * of them back. Only if they match does it append their manifest to @manifest.
 * The caller then proposes the manifest. An upload that is never used is
 * deleted from the remote later, even after a crash. Returns ERR_PRECONDITION
 * if the class no longer accepts objects, or an error of store_get_take or the
 * S3 client. */
int away_put(struct store *store, const struct storage_class *c,
             unsigned partition, const struct meta_part *run,
             const struct away_pace *pace, struct buf *manifest,
             struct err *err);

/* Proposes AWAY_CHANGE to the partition @one. */
int away_change(struct meta *one, const char *place,
                enum meta_away_change change, const uint8_t *ids, size_t count,
                struct err *err);

/* Asks the remote to make archived bytes readable for some days. That may take
 * hours, and asking again does no harm. */
int away_thaw(struct store *store, const struct meta_away *a, struct err *err);
/* Deletes one object from a remote, with all its versions if it has some. A
 * missing object is not an error. */
int away_delete_key(struct s3_client *client, const char *bucket,
                    const char *key, struct err *err);

/* Checks that the remote lets this store write, read, list and delete objects
 * of the class @c. */
int away_try(struct store *store, const struct storage_class *c,
             struct err *err);

#endif
