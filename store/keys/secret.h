/* secret.h: encrypts the secrets that the catalogue holds, so that a copy of
 * the catalogue does not reveal them.
 *
 * A *sealed* secret consists of a version of the master key "s3" as a u32, a
 * 12-byte nonce, and the secret encrypted by AES-256-GCM. The key is derived
 * from that master key for a purpose. The associated data names the secret's
 * owner, so the secret cannot be moved to another row.
 *
 * Releases before 0.3.0 stored secret keys and the secrets of event targets in
 * plaintext. Their *stored* form is therefore either that plaintext, or
 * META_SECRET_PREFIX followed by the base64 of the sealed secret. The job
 * "secrets" (store/secrets/secrets.h) decides when encryption begins.
 *
 * All secrets stay usable while "s3" is disabled. That blocks the key's
 * objects, and must not lock users out or stop the work with other stores.
 *
 * Threads: any; functions that block say so.
 */
#ifndef GODWIT_STORE_SECRET_H
#define GODWIT_STORE_SECRET_H

#include "crypto/aead.h"
#include "meta/tables/keys/command_secret.h"

struct buf;
struct err;
struct store;

/* The size of a sealed secret of @len bytes. */
#define SECRET_SEALED(len) (sizeof(uint32_t) + AEAD_NONCE + (len) + AEAD_TAG)

/* Appends the sealed @secret to @out. It blocks. Errors are those of
 * master_keys_derive. */
int secret_seal(struct store *store, const char *purpose, const char *owner,
                const char *secret, struct buf *out, struct err *err);
/* Decrypts a secret of at most @max bytes into @out, and appends a NUL. It
 * blocks. Returns ERR_MISMATCH if @sealed is damaged, or an error of
 * master_keys_derive. */
int secret_open(struct store *store, const char *purpose, const char *owner,
                const uint8_t *sealed, size_t len, char *out, size_t max,
                struct err *err);

/* ---- the stored form ---- */

/* A secret in its stored form or in plaintext. Its holder wipes it. */
struct secret {
    char text[META_STORED_SECRET_MAX + 1];
};

/* Gives the form in which to store @secret now, for the row @name. It blocks.
 * Returns ERR_BAD_INPUT for an invalid secret, and ERR_UNAVAILABLE if this
 * server lacks the root key. */
int secret_store(struct store *store, enum meta_secret_kind kind,
                 const char *name, const char *secret, struct secret *out,
                 struct err *err);
/* Like secret_store, for a caller who knows that encryption has begun. It takes
 * any secret that fits, and does not block. */
int secret_encrypt(struct store *store, enum meta_secret_kind kind,
                   const char *name, const char *secret, struct secret *out,
                   struct err *err);
/* Gives the plaintext of @stored, or returns ERR_UNAVAILABLE. */
int secret_read(struct store *store, enum meta_secret_kind kind,
                const char *name, const char *stored, struct secret *out,
                struct err *err);

bool secret_is_encrypted(const char *stored);
/* Returns true unless @stored needs a master key that this server cannot
 * decrypt. */
bool secret_is_readable(struct store *store, const char *stored);

#endif
