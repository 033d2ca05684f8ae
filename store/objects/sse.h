/* sse.h: server-side encryption of objects: SSE-C, SSE-S3, SSE-KMS.
 *
 * Each object has a data key of its own, drawn at random. Its bytes are sealed
 * in segments (crypto/aead.h) before they are coded, so that no drive and no
 * catalogue ever has them: segment i of a run stands at i * SSE_SEALED; the
 * last one is marked when it is not full. The data key is wrapped by
 *
 *     SSE-C    the client's key, which is never kept; its MD5 is, as AWS does,
 *              to tell it by
 *     SSE-S3   the master key "s3" (store/keys/master_keys.h)
 *     SSE-KMS  a master key of a name
 *
 * An upload in parts has one data key, and each part a key derived from it with
 * a salt of its own, drawn whenever the part is put: HKDF-SHA256(data key,
 * salt, "godwit part key 1"). So no part's nonces meet another's, nor those of
 * the same part put again. The salt stands in front of the part's checksum in
 * the catalogue: "godwit-salt:<32 hex digits>;x-amz-checksum-...".
 *
 * The attrs of the object have (s3_attrs.h):
 *
 *     x-amz-server-side-encryption                      AES256, aws:kms
 *     x-amz-server-side-encryption-aws-kms-key-id       aws:kms: the key's name
 *     x-amz-server-side-encryption-bucket-key-enabled   true, when it was asked
 *     godwit-sse-key    name, blank, number, blank, base64 of what
 *                       master_keys.h calls a data key; not given back
 *
 *     x-amz-server-side-encryption-customer-algorithm   AES256
 *     x-amz-server-side-encryption-customer-key-MD5     base64
 *     godwit-sse-c-key   base64 of 12 bytes nonce, wrapped key and tag; not
 *                        given back
 *
 * With SSE-S3 the ETag is the MD5 of the plaintext; with the other modes it
 * reveals nothing about it. Small objects are also encrypted and written to
 * drives, so only empty ones are stored in the catalogue.
 *
 * Source: AWS S3 User Guide, "Protecting data with server-side encryption".
 * Threads: one at a time. Only a thread that may block passes @wait true: then
 * master keys that this server's copy of the catalogue lacks are waited for.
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
    uint8_t client[AEAD_KEY];            /* C */
    char md5[SSE_MD5_TEXT];              /* C */
    char name[META_MASTER_NAME_MAX + 1]; /* S3, KMS: of the master key */
    bool bucket_key;                     /* KMS */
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

/* Encrypt as @how says, with the data key @key (NULL: a new one). *@out is NULL
 * when @how is SSE_NONE. */
int sse_make(struct store *store, const struct sse_how *how, bool wait,
             const uint8_t *key, struct sse **out, struct err *err);
/* Encrypt a part, with a key of its own, as the upload with these attrs is
 * encrypted. @client has the client's key if that is needed. */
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
