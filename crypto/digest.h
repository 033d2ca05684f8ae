/* digest.h: one running digest of any kind.
 *
 * Hashes by libcrypto (measured 6x mbedtls on SHA-256) and libxxhash, CRCs by
 * isa-l, and
 * CRC64NVME by carry-less multiply of our own where the processor has it.
 * Results are in the byte order that S3 shows: big-endian for CRCs.
 *
 * Source: RFC 1321, FIPS 180-4, RFC 3720 (CRC32C), "NVM Express NVM Command Set
 * Specification" (CRC64), AWS "Checking object integrity".
 * Threads: a digest belongs to its caller.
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
    DIGEST_XXHASH3, /* of 64 bits */
    DIGEST_XXHASH128,
    DIGEST_CRC32,
    DIGEST_CRC32C,
    DIGEST_CRC64NVME,
};
#define DIGEST_KINDS 10
#define DIGEST_MAX 64

struct digest {
    enum digest_kind kind;
    void *context; /* of a hash; those of libcrypto but MD5 are used again */
    uint64_t crc;
};

void digest_init(struct digest *d, enum digest_kind kind);
void digest_update(struct digest *d, const void *p, size_t len);
/* The same for a digest of kind DIGEST_CRC64NVME. Returns the CRC of these
 * bytes alone, too, without a second pass over them. */
uint64_t digest_update_crc64(struct digest *d, const void *p, size_t len);
/* Write digest_size() bytes and release; gives the size. */
size_t digest_final(struct digest *d, uint8_t *out);
/* Release without a result; a final'd or zeroed digest is nothing. */
void digest_free(struct digest *d);

size_t digest_size(enum digest_kind kind);
bool digest_is_crc(enum digest_kind kind); /* digest_crc_combine knows it */
const char *digest_name(enum digest_kind kind); /* "CRC32C", as S3 has it */
/* By S3's name, any case; false when unknown. */
bool digest_kind_parse(const char *name, enum digest_kind *out);

/* One shot: writes digest_size() bytes and gives the size. */
size_t digest_of(enum digest_kind kind, const void *p, size_t len,
                 uint8_t *out);

/* For md5_queue.c, of a digest of the kind DIGEST_MD5: how many bytes are
 * missing to whole blocks; and its state, which the caller takes over the next
 * @len bytes, whole blocks that begin where blocks do. */
size_t digest_md5_gap(const struct digest *d);
uint32_t *digest_md5_skip(struct digest *d, size_t len);

/* CRCs of raw value in and out (0 starts), for formats of our own. */
uint32_t crc32c(uint32_t crc, const void *p, size_t len);
uint64_t crc64nvme(uint64_t crc, const void *p, size_t len);

/* The CRC of A followed by B (@b_len bytes) from their CRCs, in the byte order
 * of digest_final: for full-object checksums of multipart uploads. @kind is one
 * of the CRCs. */
void digest_crc_combine(enum digest_kind kind, const uint8_t *a,
                        const uint8_t *b, uint64_t b_len, uint8_t *out);

void hmac_sha1(const void *key, size_t key_len, const void *p, size_t len,
               uint8_t out[20]);
void hmac_sha256(const void *key, size_t key_len, const void *p, size_t len,
                 uint8_t out[32]);

#endif
