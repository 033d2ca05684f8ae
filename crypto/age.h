/* age.h: standard age files to and from X25519 keys.
 *
 * This streams the format that "age -r age1..." writes and "age -d -i FILE"
 * reads. Other kinds of recipients in a file (ssh, plugins) are skipped. A file
 * encrypted with a passphrase (scrypt) is refused, and ASCII armor is not
 * supported.
 *
 *     age-encryption.org/v1\n
 *     -> X25519 <enc>\n<sealed file key>\n      for each recipient
 *     --- <HMAC of all before the blank>\n
 *     16 bytes nonce, then chunks (crypto/chunks.h, ChaCha20-Poly1305)
 *
 * Source: C2SP "age-encryption.org/v1" (c2sp.org/age).
 * Threads: a writer and a reader belong to their caller.
 */
#ifndef GODWIT_CRYPTO_AGE_H
#define GODWIT_CRYPTO_AGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/chunks.h"
#include "crypto/seal_key.h"

struct err;

#define AGE_RECIPIENTS_MAX SEAL_RECIPIENTS_MAX
#define AGE_NONCE 16
/* The size of the header and nonce of a file with @n recipients. */
#define AGE_OPENING(n) (22 + (size_t)(n) * (54 + 44) + 48 + AGE_NONCE)
#define AGE_OPENING_MAX AGE_OPENING(AGE_RECIPIENTS_MAX)
/* The longest header accepted: enough for a hundred X25519 stanzas, or ten
 * post-quantum ones. */
#define AGE_HEADER_MAX 16384

/* Returns true if the bytes begin like an age file. The check needs the first
 * 21 bytes. */
bool age_is_file(const void *p, size_t len);
/* Returns the file size for @size bytes of plaintext and this many recipients.
 */
uint64_t age_file_size(size_t recipients, uint64_t size);

struct age_writer;
/* Returns ERR_BAD_INPUT for no recipient, too many, or a low-order key. */
int age_writer_new(const struct seal_recipient *recipients, size_t count,
                   struct age_writer **out, struct err *err);
void age_writer_free(struct age_writer *w); /* wipes; accepts NULL */
#define AGE_UPDATE_MAX(len) (AGE_OPENING_MAX + CHUNK_UPDATE_MAX(len))
#define AGE_FINAL_MAX (AGE_OPENING_MAX + CHUNK_SEALED)
/* These work like chunk_writer_update and chunk_writer_final. */
int age_writer_update(struct age_writer *w, const void *in, size_t len,
                      uint8_t *out, size_t *out_len, struct err *err);
void age_writer_final(struct age_writer *w, uint8_t *out, size_t *out_len);

struct age_reader;
struct age_reader *age_reader_new(const struct seal_identity *identities,
                                  size_t count); /* copies the identities */
void age_reader_free(struct age_reader *r);      /* wipes; accepts NULL */
/* These work like chunk_reader_update and chunk_reader_final. The header can
 * also cause ERR_CORRUPT (malformed or too long), ERR_VERSION (unknown
 * version), ERR_DENIED (no identity matches) or ERR_MISMATCH (wrong HMAC). */
int age_reader_update(struct age_reader *r, const void *in, size_t len,
                      uint8_t *out, size_t *out_len, struct err *err);
int age_reader_final(struct age_reader *r, uint8_t *out, size_t *out_len,
                     struct err *err);

#endif
