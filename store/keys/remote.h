/* remote.h: the credentials of other S3 stores (*remotes*), which the catalogue
 * holds in encrypted form.
 *
 * A remote's secret key is sealed (store/keys/secret.h) with the remote's name
 * as its owner.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_REMOTE_H
#define GODWIT_STORE_REMOTE_H

#include <stdint.h>

#include "meta/command/command.h"

struct buf;
struct err;
struct meta_remote;
struct s3_client;
struct store;

/* Encrypts @secret and appends it to @out. Errors are those of
 * master_keys_derive. */
int remote_seal(struct store *store, const char *name, const char *secret,
                struct buf *out, struct err *err);
/* Decrypts the secret of @r into @out, which the caller wipes. Returns
 * ERR_MISMATCH if the stored secret is damaged. Other errors are those of
 * master_keys_derive. */
int remote_secret(struct store *store, const struct meta_remote *r,
                  char out[META_SECRET_KEY_MAX + 1], struct err *err);
/* Creates an S3 client for the remote @r. The client does not retry, and gives
 * up after @answer_ms without progress. Returns ERR_BAD_INPUT if the address is
 * invalid or would use plain HTTP to another machine. Other errors are those of
 * master_keys_derive. */
int remote_client(struct store *store, const struct meta_remote *r,
                  uint64_t answer_ms, struct s3_client **out, struct err *err);
/* Does the same for a remote that is not stored yet. If its certificate is not
 * trusted, the error advises to pass the CA's file as @how says. */
#define REMOTE_CA_OPTION "with --remote-ca"
int remote_client_to_try(struct store *store, const struct meta_remote *r,
                         const char *how, uint64_t answer_ms,
                         struct s3_client **out, struct err *err);

/* Appends to @out the bundle (crypto/ca_bundle.h) of the certificates in @text,
 * for the store at @url. @out is then a string, and empty if @text is. Returns
 * ERR_BAD_INPUT, with a message that names @field, or ERR_PRECONDITION if the
 * cluster cannot store a CA yet. */
int remote_read_ca(struct store *store, const char *field, const char *text,
                   const char *url, struct buf *out, struct err *err);
/* Appends the command that stores @r. */
void remote_put_command(const struct meta_remote *r, uint64_t time_ms,
                        struct buf *out);

#endif
