/* digest.h: one incremental interface for all hashes and CRCs.
 *
 * Hashes come from libcrypto (measured at 6 times the speed of mbedtls on
 * SHA-256) and libxxhash, and CRCs from isa-l. CRC64NVME is our own code, which
 * uses carry-less multiplication if the processor has it. Results have the byte
 * order that S3 uses, which is big-endian for CRCs.
 *
 * Source: RFC 1321, FIPS 180-4, RFC 3720 (CRC32C), "NVM Express NVM Command Set
 * Specification" (CRC64), AWS "Checking object integrity".
 * Threads: only one thread at a time may use a given digest.
 */
#ifndef GODWIT_CRYPTO_DIGEST_H
#define GODWIT_CRYPTO_DIGEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum digest_kind {
    DIGEST_MD5,
    DIGEST_SHA1,
    DIGEST_SHA256,
    DIGEST_SHA512,
    DIGEST_XXHASH64,
    DIGEST_XXHASH3, /* the 64-bit variant */
    DIGEST_XXHASH128,
    DIGEST_CRC32,
    DIGEST_CRC32C,
    DIGEST_CRC64NVME,
};
#define DIGEST_KINDS 10
#define DIGEST_MAX 64

struct digest {
    enum digest_kind kind;
    /* The running state of a hash, or NULL for a CRC. For the SHA hashes this
     * is a libcrypto context, which is reused by later digests. */
    void *context;
    uint64_t crc;
};

void digest_init(struct digest *d, enum digest_kind kind);
void digest_update(struct digest *d, const void *p, size_t len);
/* Like digest_update for a DIGEST_CRC64NVME digest, but also returns the CRC of
 * just these bytes, without a second pass over them. */
uint64_t digest_update_crc64(struct digest *d, const void *p, size_t len);
/* Writes digest_size() bytes to @out, releases @d and returns the size. */
size_t digest_final(struct digest *d, uint8_t *out);
/* Releases @d without computing its digest. Does nothing if digest_final has
 * already released @d, or if @d is all zeros. */
void digest_free(struct digest *d);

size_t digest_size(enum digest_kind kind);
/* Returns true for the kinds that digest_crc_combine supports. */
bool digest_is_crc(enum digest_kind kind);
/* Returns the name that S3 uses, such as "CRC32C". */
const char *digest_name(enum digest_kind kind);
/* Parses S3's name for an algorithm, such as "CRC32C", ignoring case. Returns
 * false if it is unknown. */
bool digest_kind_parse(const char *name, enum digest_kind *out);

/* Hashes @p in one call. Writes digest_size() bytes and returns the size. */
size_t digest_of(enum digest_kind kind, const void *p, size_t len,
                 uint8_t *out);

/* These two functions let md5_queue.c bypass digest_update and hash whole MD5
 * blocks with its own SIMD code.
 *
 * digest_md5_gap returns how many more bytes the DIGEST_MD5 digest @d needs to
 * reach a block boundary.
 *
 * digest_md5_skip adds @len to the digest's byte count, but hashes nothing. It
 * returns the internal MD5 state, and the caller must then hash the @len bytes
 * into that state. The digest must be at a block boundary, and @len must be a
 * multiple of the block size. */
size_t digest_md5_gap(const struct digest *d);
uint32_t *digest_md5_skip(struct digest *d, size_t len);

/* These functions update the running CRC @crc with @len more bytes, and return
 * the new value. Pass 0 as @crc to start a new CRC. Godwit's own data formats
 * use these CRCs. */
uint32_t crc32c(uint32_t crc, const void *p, size_t len);
uint64_t crc64nvme(uint64_t crc, const void *p, size_t len);
/* These functions return the CRC of a string whose first part has the CRC @a,
 * and whose remaining @b_len bytes have the CRC @b. */
uint32_t crc32c_combine(uint32_t a, uint32_t b, uint64_t b_len);
uint64_t crc64nvme_combine(uint64_t a, uint64_t b, uint64_t b_len);

/* Computes the CRC of the concatenation of two byte strings. @a is the CRC of
 * the first string, @b is the CRC of the second string, and @b_len is the
 * length of the second string. All three CRCs have the byte order that
 * digest_final writes. Full-object checksums of multipart uploads need this
 * function. @kind must be a CRC. */
void digest_crc_combine(enum digest_kind kind, const uint8_t *a,
                        const uint8_t *b, uint64_t b_len, uint8_t *out);

void hmac_sha1(const void *key, size_t key_len, const void *p, size_t len,
               uint8_t out[20]);
void hmac_sha256(const void *key, size_t key_len, const void *p, size_t len,
                 uint8_t out[32]);

#endif
