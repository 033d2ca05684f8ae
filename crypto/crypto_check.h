/* crypto_check.h: the self-test of the digests, the ciphers and gzip.
 *
 * The right answers were computed by Go's standard library, and by the Go
 * packages x/crypto (ChaCha20-Poly1305, scrypt, Argon2id), cespare/xxhash and
 * zeebo/xxh3. tests/golden/known_answers.go prints them.
 *
 * Each function returns ERR_MISMATCH at the first wrong result.
 *
 * Threads: any.
 */
#ifndef GODWIT_CRYPTO_CRYPTO_CHECK_H
#define GODWIT_CRYPTO_CRYPTO_CHECK_H

struct err;

/* Tests every kind of digest.h, MD5 in lanes, HMAC, scrypt and Argon2id. */
int crypto_check_digests(struct err *err);
/* Tests both ciphers of prim.h, and X25519. It relies on SHA-256. */
int crypto_check_ciphers(struct err *err);
int crypto_check_gzip(struct err *err);

#endif
