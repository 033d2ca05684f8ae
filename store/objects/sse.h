/* sse.h: server-side encryption of objects: SSE-C, SSE-S3, SSE-KMS.
 *
 * Each object has its own random data key. Its bytes are encrypted in segments
 * (crypto/aead.h) before they are erasure-coded, so plaintext reaches neither
 * drives nor the catalogue. Segment i of a run begins at i * SSE_SEALED; the
 * last segment is marked as such if it is not full. The data key is wrapped by:
 *
 *     SSE-C    the client's key; only its MD5 is stored, as on AWS
 *     SSE-S3   the master key "s3" (store/keys/master_keys.h)
 *     SSE-KMS  a named master key
 *
 * A multipart upload has one data key. Each part's key is HKDF-SHA256(data key,
 * salt, "godwit part key 1"), with a new random salt whenever the part is
 * uploaded. Using the part's number instead would repeat key and nonces when a
 * part is uploaded again. The catalogue stores the salt in front of the part's
 * checksum: "godwit-salt:<32 hex digits>;x-amz-checksum-...".
 *
 * The object's attributes (s3_attrs.h) record the encryption. Clients never see
 * those that begin with "godwit-". For SSE-S3 and SSE-KMS they are:
 *
 *     x-amz-server-side-encryption                      AES256, aws:kms
 *     x-amz-server-side-encryption-aws-kms-key-id       aws:kms: the key's name
 *     x-amz-server-side-encryption-bucket-key-enabled   true, if requested
 *     godwit-sse-key      the master key's name and version, and the wrapped
 *                         data key in base64, separated by spaces
 *
 * For SSE-C they are:
 *
 *     x-amz-server-side-encryption-customer-algorithm   AES256
 *     x-amz-server-side-encryption-customer-key-MD5     base64
 *     godwit-sse-c-key    base64 of a 12-byte nonce, the wrapped key and a tag
 *
 * With SSE-S3 the ETag is the MD5 of the plaintext; with the other modes it
 * reveals nothing about it. Small objects are also encrypted and written to
 * drives, so only empty ones are stored in the catalogue.
 *
 * Source: AWS S3 User Guide, "Protecting data with server-side encryption".
 * Threads: one at a time. With @wait, a call blocks for master keys that the
 * local catalogue lacks, so only a thread that may block can pass it.
 */
#ifndef GODWIT_STORE_SSE_H
#define GODWIT_STORE_SSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/aead.h"
#include "crypto/digest.h"
#include "meta/command/command.h"
#include "store/documents/s3_encryption.h"

struct buf;
struct err;
struct store;
struct sse;

#define SSE_SEALED (AEAD_SEGMENT + AEAD_TAG)
#define SSE_SALT 16
#define SSE_MD5_TEXT 25 /* base64 and NUL */

/* ---- how an object is encrypted ---- */

/* The encryption settings of a request. It can hold a key, so its owner wipes
 * it. */
struct sse_how {
    enum sse_kind kind;
    uint8_t client[AEAD_KEY];            /* SSE-C: the client's key */
    char md5[SSE_MD5_TEXT];              /* SSE-C: the MD5 of that key */
    char name[META_MASTER_NAME_MAX + 1]; /* SSE-S3, SSE-KMS: the master key */
    bool bucket_key; /* SSE-KMS: a bucket key was requested */
};
/* Reads the settings from the attributes of an object or upload. They do not
 * include the client's key. */
void sse_how_of(const void *attrs, size_t len, struct sse_how *how);
/* Gets the bucket's default encryption, or what its policy requires for @key.
 * Returns false if this server does not know the bucket. */
bool sse_default(struct store *store, const char *bucket, const char *key,
                 bool wait, struct sse_how *how);

/* ---- arithmetic ---- */

/* Returns the encrypted size of @plain bytes. */
uint64_t sse_sealed_bytes(uint64_t plain);
/* Returns how many plaintext bytes fit into @room once encrypted. The result is
 * whole segments, if at least one fits. */
uint32_t sse_room(uint32_t room);

/* ---- sealing ----
 * Errors that concern the master key: ERR_NOT_FOUND (there is none of that
 * name), ERR_DENIED (it is disabled), ERR_MISMATCH (it does not open the data
 * key), ERR_UNAVAILABLE. */

/* Prepares to encrypt an object with the settings @how and the data key @key,
 * or a new one if @key is NULL. *@out is NULL for SSE_NONE. */
int sse_make(struct store *store, const struct sse_how *how, bool wait,
             const uint8_t *key, struct sse **out, struct err *err);
/* Prepares to encrypt a part of the upload with the attributes @attrs. The part
 * gets its own key. For SSE-C, @client has the client's key. */
int sse_make_part(struct store *store, const void *attrs, size_t len,
                  const struct sse_how *client, bool wait, struct sse **out,
                  struct err *err);
void sse_free(struct sse *s); /* wipes */
/* Returns the key that decrypts what @s encrypts, for store_get.h. It belongs
 * to @s. */
const uint8_t *sse_key(const struct sse *s);
const struct sse_how *sse_how(const struct sse *s);
/* Encrypts the next @len bytes in place and returns the encrypted length. Only
 * the last call may pass a partial segment. */
uint32_t sse_seal(struct sse *s, uint8_t *data, uint32_t len);
/* Computes the ETag of an encrypted object from the MD5 of its plaintext. */
void sse_etag(const struct sse *s, const uint8_t md5[16], char etag[33]);
void sse_attrs(const struct sse *s, struct buf *attrs);
/* Returns a part's checksum @check with the salt in front, or a plain copy if
 * @s is NULL. The caller frees it. */
char *sse_salted(const struct sse *s, const char *check);

/* ---- bytes that another store has encrypted with SSE-C ---- */

/* Returns false if no plaintext has the encrypted size @sealed. */
bool sse_is_sealed_size(uint64_t sealed);
/* These return what another store needs beside the encrypted bytes: the
 * envelope "MD5 WRAPPED-KEY" from an object's @attrs, and the salt in hex from
 * a part's @check. The caller frees it. */
char *sse_envelope_text(const void *attrs, size_t len);
char *sse_salt_text(const char *check);
/* Prepares to store bytes that are already encrypted: sse_seal leaves them as
 * they are, and sse_key is of no use. @text is a salt if @is_part is set, and
 * otherwise an envelope. Returns NULL if it is invalid. */
struct sse *sse_make_sealed(const char *text, bool is_part);
/* These return how many bytes are stored, and the size that clients see, when
 * @given bytes are passed to sse_seal. @s may be NULL. */
uint64_t sse_stored_size(const struct sse *s, uint64_t given);
uint64_t sse_plain_size(const struct sse *s, uint64_t given);

/* ---- opening ---- */

/* Unwraps the data key of an encrypted object or upload. @client has the
 * client's key for SSE-C, and is NULL for callers such as jobs. With SSE-C,
 * ERR_MISMATCH means that the key is wrong or missing. */
int sse_unwrap(struct store *store, const void *attrs, size_t len,
               const struct sse_how *client, bool wait, uint8_t key[AEAD_KEY],
               struct err *err);
/* Derives the key of a part. Returns false if its @check has no salt. */
bool sse_part_key(const uint8_t key[AEAD_KEY], const char *check,
                  uint8_t out[AEAD_KEY]);
/* Returns a part's checksum without the salt. */
const char *sse_unsalted(const char *check);

/* Parses a part's stored checksum, such as "x-amz-checksum-crc32:VALUE";
 * *@value points into @check. Returns false if @check is NULL or invalid. */
bool sse_part_check(const char *check, enum digest_kind *kind,
                    const char **value);

#endif
