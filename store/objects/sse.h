/* sse.h: server-side encryption of objects: SSE-C, SSE-S3, SSE-KMS.
 *
 * Each object has its own random data key. Its bytes are encrypted in segments
 * (crypto/aead.h) before they are erasure-coded, so plaintext reaches neither
 * the drives nor the catalogue. Segment i of a run begins at offset
 * i * SSE_SEALED. If the last segment is not full, it is marked as the last.
 * The key that wraps the data key depends on the mode:
 *
 *     SSE-C    the client's key; only its MD5 is stored, as on AWS
 *     SSE-S3   the master key "s3" (store/keys/master_keys.h)
 *     SSE-KMS  a named master key
 *
 * A multipart upload has one data key. Each part's key is HKDF-SHA256(data key,
 * salt, "godwit part key 1"), with a new random salt whenever the part is
 * uploaded. If the key were derived from the part's number instead, uploading a
 * part again would reuse the key and its nonces. The catalogue stores the salt
 * in front of the part's checksum:
 * "godwit-salt:<32 hex digits>;x-amz-checksum-...".
 *
 * A *hidden* part belongs to an upload without encryption, and is encrypted
 * only until that is completed (gateway/s3/sealed/hidden_part.h). In place of a
 * data key it has the key that a version of the master key "s3" gives for the
 * info "godwit hidden part 1". The catalogue appends ":" and that version's
 * number to the part's ETag. A server without a root key uses a key of zeros,
 * and the number 0.
 *
 * The object's attributes (s3_attrs.h) record the encryption. Clients never see
 * those that begin with "godwit-". For SSE-S3 and SSE-KMS the attributes are:
 *
 *     x-amz-server-side-encryption                      AES256, aws:kms
 *     x-amz-server-side-encryption-aws-kms-key-id       aws:kms: the key's name
 *     x-amz-server-side-encryption-bucket-key-enabled   true, if requested
 *     godwit-sse-key      the master key's name and version, and the wrapped
 *                         data key in base64, separated by spaces
 *
 * For SSE-C the attributes are:
 *
 *     x-amz-server-side-encryption-customer-algorithm   AES256
 *     x-amz-server-side-encryption-customer-key-MD5     base64
 *     godwit-sse-c-key    base64 of a 12-byte nonce, the wrapped key and a tag
 *
 * With SSE-S3 the ETag is the MD5 of the plaintext. With the other modes the
 * ETag reveals nothing about the plaintext. Encrypted objects are written to
 * drives even if they are small; only empty ones are stored in the catalogue.
 *
 * Source: AWS S3 User Guide, "Protecting data with server-side encryption".
 * Threads: one at a time. If @wait is true, a call blocks while it fetches a
 * master key that is not in the local catalogue. Pass true only on a thread
 * that may block.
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

/* The encryption settings of a request. The struct can hold the client's key,
 * so wipe it after use. */
struct sse_how {
    enum sse_kind kind;
    uint8_t client[AEAD_KEY]; /* SSE-C: the client's key */
    char md5[SSE_MD5_TEXT];   /* SSE-C: the client key's MD5 */
    /* The name of the master key, for SSE-S3 and SSE-KMS. */
    char name[META_MASTER_NAME_MAX + 1];
    bool bucket_key; /* SSE-KMS: a bucket key was requested */
};
/* Reads the encryption settings from the attributes of an object or upload. The
 * client's SSE-C key is not stored, so the result does not include it. */
void sse_how_of(const void *attrs, size_t len, struct sse_how *how);
enum sse_kind sse_kind_of(const void *attrs, size_t len);
/* Gets the encryption settings for an upload that does not ask for encryption.
 * The result is the bucket's default encryption, unless the bucket's storage
 * policy requires a different encryption for the object @key. Returns false if
 * this server does not know the bucket. */
bool sse_default(struct store *store, const char *bucket, const char *key,
                 bool wait, struct sse_how *how);

/* Sets *@blocks to whether @bucket refuses new objects with SSE-C. @wait is as
 * for sse_default. */
int sse_c_is_blocked(struct store *store, const char *bucket, bool wait,
                     bool *blocks, struct err *err);

/* Counts the versions and uploads whose data key a master key has wrapped. The
 * call reads the whole catalogue. */
int sse_count_wrapped(struct store *store, uint64_t *count, struct err *err);

/* ---- arithmetic ---- */

/* Returns the encrypted size of @plain bytes. */
uint64_t sse_sealed_bytes(uint64_t plain);
/* Returns how many plaintext bytes fit into @room bytes once they are
 * encrypted. If at least one whole segment fits, the result is rounded down to
 * whole segments. */
uint32_t sse_room(uint32_t room);

/* ---- sealing ----
 * Errors that concern the master key: ERR_NOT_FOUND (there is none of that
 * name), ERR_DENIED (it is disabled), ERR_MISMATCH (it does not open the data
 * key), ERR_UNAVAILABLE. */

/* Prepares to encrypt an object with the settings @how. @key is the data key;
 * if it is NULL, a new one is generated. Pass a key only to wrap it anew, never
 * to encrypt with it, because that would repeat its nonces. If @how asks for no
 * encryption (SSE_NONE), *@out is set to NULL. */
int sse_make(struct store *store, const struct sse_how *how, bool wait,
             const uint8_t *key, struct sse **out, struct err *err);
/* Prepares to encrypt one part of a multipart upload. @attrs are the upload's
 * attributes. The part gets its own key. For SSE-C, @client holds the client's
 * key. */
int sse_make_part(struct store *store, const void *attrs, size_t len,
                  const struct sse_how *client, bool wait, struct sse **out,
                  struct err *err);
void sse_free(struct sse *s); /* wipes */
/* Returns the key with which a reader (store_get.h) can decrypt the data that
 * @s encrypts. The key belongs to @s. */
const uint8_t *sse_key(const struct sse *s);
const struct sse_how *sse_how(const struct sse *s);
/* Encrypts the next @len bytes in place and returns the encrypted length. Only
 * the last call may pass a partial segment. */
uint32_t sse_seal(struct sse *s, uint8_t *data, uint32_t len);
/* Computes the ETag of an encrypted object from the MD5 of its plaintext. */
void sse_etag(const struct sse *s, const uint8_t md5[16], char etag[33]);
void sse_attrs(const struct sse *s, struct buf *attrs);
/* Returns @check, the checksum of one part of a multipart upload, in the form
 * in which the catalogue stores it. In that form, the checksum is preceded by
 * the salt that was used to derive the part's encryption key. If @s is NULL,
 * the result is a plain copy of @check. The caller frees the result. */
char *sse_salted(const struct sse *s, const char *check);

/* ---- hidden parts ---- */

/* Prepares to encrypt a hidden part. Its kind is SSE_NONE, because the client
 * knows nothing of it. It works while the master key is disabled. */
int sse_make_hidden(struct store *store, bool wait, struct sse **out,
                    struct err *err);
/* Writes a part's @etag to @out as the catalogue stores it, and returns @out.
 * @s may be NULL. */
const char *sse_stored_etag(const struct sse *s, const char *etag,
                            char out[META_ETAG_MAX + 1]);
/* Does the opposite: it gives the ETag that clients know. */
const char *sse_shown_etag(const char *stored, char out[META_ETAG_MAX + 1]);
bool sse_is_hidden(const char *stored_etag);
/* Derives the key of a hidden part from its stored ETag and checksum. The call
 * may block. */
int sse_hidden_key(struct store *store, const char *stored_etag,
                   const char *check, uint8_t out[AEAD_KEY], struct err *err);

/* ---- bytes that another store has encrypted with SSE-C ---- */

/* Returns true if @sealed is a possible size of encrypted data. */
bool sse_is_sealed_size(uint64_t sealed);
/* These two functions return what another store needs in order to decrypt a
 * replica of an SSE-C object. sse_envelope_text returns the object's
 * *envelope*, "MD5 WRAPPED-KEY", which holds the MD5 of the client's key and
 * the wrapped data key. sse_salt_text returns a part's salt in hex, taken from
 * its stored checksum @check. The caller frees the results. */
char *sse_envelope_text(const void *attrs, size_t len);
char *sse_salt_text(const char *check);
/* Creates a struct sse for storing bytes that another store has already
 * encrypted. sse_seal then leaves the bytes unchanged, and sse_key returns no
 * usable key. For a whole object, @text must be a result of sse_envelope_text.
 * For a part of a multipart upload, @is_part must be true, and @text must be a
 * result of sse_salt_text. Returns NULL if @text is invalid. */
struct sse *sse_make_sealed(const char *text, bool is_part);
/* These two functions compute the sizes of an object from @given, the number of
 * bytes that are passed to sse_seal. sse_stored_size returns how many bytes are
 * stored, and sse_plain_size returns the size that clients see. @s may be
 * NULL. */
uint64_t sse_stored_size(const struct sse *s, uint64_t given);
uint64_t sse_plain_size(const struct sse *s, uint64_t given);

/* ---- opening ---- */

/* Unwraps the data key of an encrypted object or upload. For SSE-C, @client
 * holds the client's key. Callers without a client, such as background jobs,
 * pass NULL. With SSE-C, ERR_MISMATCH means that the client's key is wrong or
 * missing. */
int sse_unwrap(struct store *store, const void *attrs, size_t len,
               const struct sse_how *client, bool wait, uint8_t key[AEAD_KEY],
               struct err *err);
/* Derives the key of a part from the upload's data key @key and the salt in the
 * part's stored checksum @check. Returns false if @check contains no salt. */
bool sse_part_key(const uint8_t key[AEAD_KEY], const char *check,
                  uint8_t out[AEAD_KEY]);
/* Returns a part's checksum without the salt. */
const char *sse_unsalted(const char *check);

/* Parses a part's stored checksum, such as "x-amz-checksum-crc32:VALUE";
 * *@value points into @check. Returns false if @check is NULL or invalid. */
bool sse_part_check(const char *check, enum digest_kind *kind,
                    const char **value);

#endif
