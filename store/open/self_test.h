/* self_test.h: tests the libraries that compute what Godwit stores.
 *
 * A library can be wrong on one kind of processor only, and a round trip
 * through it then still succeeds. So each result is compared with an answer
 * that comes from other code. erasure/codec_check.h, crypto/crypto_check.h and
 * object/pack_check.h name their sources.
 *
 * Both functions return ERR_MISMATCH with the library's name and version, and
 * the caller must then stop. Once a part has passed, a process skips it.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_OPEN_SELF_TEST_H
#define GODWIT_STORE_OPEN_SELF_TEST_H

struct err;

/* Tests the digests, the ciphers and zstd, for a command that seals. */
int self_test_sealing(struct err *err);
/* Also tests gzip and the erasure codes, for whoever opens a store. */
int self_test_store(struct err *err);

#endif
