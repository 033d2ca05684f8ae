/* chunks.h: streaming encryption of a long plaintext in chunks.
 *
 * Each chunk has CHUNK bytes and a tag; the last is empty only if the plaintext
 * is. The nonce is a 7-byte prefix, the big-endian u32 chunk number, and a byte
 * that is 1 for the last chunk. With a zero prefix this is age's payload format
 * (crypto/age.c); otherwise it is Tink's streaming format (crypto/seal.c).
 *
 * Writer and reader both buffer the latest chunk until they know whether it is
 * the last. They allocate no memory per chunk. In all functions @out does not
 * overlap @in.
 *
 * Threads: a writer and a reader belong to their caller.
 */
#ifndef GODWIT_CRYPTO_CHUNKS_H
#define GODWIT_CRYPTO_CHUNKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/prim.h"

struct err;

#define CHUNK ((size_t)65536)
#define CHUNK_SEALED (CHUNK + PRIM_TAG)
#define CHUNK_PREFIX 7
#define CHUNKS_MAX UINT32_MAX

/* The key of one stream. The caller wipes it. */
struct chunk_key {
    enum prim_algorithm algorithm;
    uint8_t key[PRIM_KEY];
    uint8_t prefix[CHUNK_PREFIX];
};

/* For @size bytes of plaintext, chunks_count returns the number of chunks, and
 * chunks_sealed_size the encrypted size. chunks_text_size converts an encrypted
 * size back, and returns ERR_CORRUPT if no plaintext has this encrypted
 * size. */
uint64_t chunks_count(uint64_t size);
uint64_t chunks_sealed_size(uint64_t size);
int chunks_text_size(uint64_t sealed_size, uint64_t *out, struct err *err);

/* Encrypts a whole plaintext into chunks_sealed_size(@len) bytes at @out. */
void chunks_seal(const struct chunk_key *key, const void *in, size_t len,
                 uint8_t *out);

struct chunk_writer;
struct chunk_writer *chunk_writer_new(void);
void chunk_writer_free(struct chunk_writer *w); /* wipes; accepts NULL */
/* Starts a new stream, and discards an unfinished one. */
void chunk_writer_init(struct chunk_writer *w, const struct chunk_key *key);
#define CHUNK_UPDATE_MAX(len) (((len) / CHUNK + 1) * CHUNK_SEALED)
/* Encrypts more bytes and sets *@out_len to the number written. Returns
 * ERR_LIMIT beyond CHUNKS_MAX chunks. */
int chunk_writer_update(struct chunk_writer *w, const void *in, size_t len,
                        uint8_t *out, size_t *out_len, struct err *err);
/* Writes the last chunk, up to CHUNK_SEALED bytes, and wipes the key. */
void chunk_writer_final(struct chunk_writer *w, uint8_t *out, size_t *out_len);

struct chunk_reader;
struct chunk_reader *chunk_reader_new(void);
void chunk_reader_free(struct chunk_reader *r); /* wipes; accepts NULL */
void chunk_reader_init(struct chunk_reader *r, const struct chunk_key *key);
/* Restricts the reader to @len > 0 bytes of plaintext at @offset. The caller
 * must then feed it the encrypted bytes [*@from, *@to). Call it right after
 * init. Returns ERR_RANGE if the range is outside the plaintext, and
 * ERR_CORRUPT if @sealed_size is impossible. */
int chunk_reader_range(struct chunk_reader *r, uint64_t sealed_size,
                       uint64_t offset, uint64_t len, uint64_t *from,
                       uint64_t *to, struct err *err);
#define CHUNK_OPEN_UPDATE_MAX(len) (((len) / CHUNK_SEALED + 1) * CHUNK)
/* Decrypts more bytes. Returns ERR_MISMATCH if they were changed, reordered,
 * truncated or extended; all later calls then fail too. */
int chunk_reader_update(struct chunk_reader *r, const void *in, size_t len,
                        uint8_t *out, size_t *out_len, struct err *err);
/* Writes the last plaintext, up to CHUNK bytes, and wipes the key. */
int chunk_reader_final(struct chunk_reader *r, uint8_t *out, size_t *out_len,
                       struct err *err);

#endif
