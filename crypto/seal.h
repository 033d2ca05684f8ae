/* seal.h: encrypts objects so that only their recipients can decrypt them.
 *
 * The plaintext is cut into segments of SEAL_CHUNK bytes, each encrypted with
 * its own nonce (the construction of Tink's AES-GCM-HKDF streaming). So a range
 * can be decrypted on its own, and truncated, reordered or mixed data fails to
 * decrypt. An envelope is self-contained: a store keeps it as one opaque
 * object.
 *
 *     envelope = head, segment header (crypto/seal_key.h), body
 *     head     0  4  "GWSE"
 *              4  1  version, 1
 *              5  1  flags: SEAL_FLAG_*
 *              6  2  H, bytes of the segment header
 *              8  4  link number
 *     body     16 bytes salt, then each chunk followed by its 16-byte tag
 *
 *     key (32), prefix (7) = HKDF(key i, salt, "godwit seal 1 body" || flags)
 *     nonce = prefix, u32 big-endian chunk number, 1 byte: 1 for the last
 *
 * All chunks but the last have SEAL_CHUNK bytes; the last is empty only if the
 * plaintext is. So an envelope for one recipient is 124 bytes longer than its
 * plaintext, plus 16 for each started 64 KiB (at least one). Bodies of the same
 * segment can share one stored header: joining head, header and body later
 * gives the same envelope.
 *
 * An envelope does not hide the plaintext's length (unless it is compressed),
 * the recipients' ids, or the object's name.
 *
 * Threads: a writer and a reader belong to their caller.
 */
#ifndef GODWIT_CRYPTO_SEAL_H
#define GODWIT_CRYPTO_SEAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/chunks.h"
#include "crypto/seal_key.h"

struct err;

#define SEAL_CHUNK CHUNK
#define SEAL_CHUNK_SEALED CHUNK_SEALED
#define SEAL_SALT 16
#define SEAL_HEAD 12
#define SEAL_OPENING_MAX (SEAL_HEAD + SEAL_HEADER_MAX + SEAL_SALT)
#define SEAL_CHUNKS_MAX CHUNKS_MAX

#define SEAL_FLAG_ZSTD 1u /* the plaintext is a zstd frame */
#define SEAL_FLAGS_KNOWN SEAL_FLAG_ZSTD

/* Returns the size of the body, including the salt, for @size bytes of
 * plaintext. */
uint64_t seal_body_size(uint64_t size);
/* Returns the plaintext size for a body, or ERR_CORRUPT if the size is
 * impossible. */
int seal_text_size(uint64_t body_size, uint64_t *out, struct err *err);

/* ---- sealing ---- */

/* Writes the head and segment header of an envelope. Returns their length,
 * which is at most SEAL_HEAD + SEAL_HEADER_MAX. */
size_t seal_head_write(uint8_t flags, uint32_t link, const void *header,
                       size_t header_len, uint8_t *out);

/* Seals a whole plaintext into seal_body_size(@len) bytes at @out, which must
 * not overlap @in. Wipes @key. */
void seal_body(struct seal_key *key, uint8_t flags, const void *in, size_t len,
               uint8_t *out);

/* Creates a writer that seals streams of unknown size. It can be reused for
 * many objects, and allocates nothing after this call. */
struct seal_writer;
struct seal_writer *seal_writer_new(void);
void seal_writer_free(struct seal_writer *w); /* wipes; accepts NULL */
/* Starts a new body, discards an unfinished one, and wipes @key. */
void seal_writer_init(struct seal_writer *w, struct seal_key *key,
                      uint8_t flags);
/* The most output that seal_writer_update can produce for @len bytes. */
#define SEAL_UPDATE_MAX(len) (SEAL_SALT + CHUNK_UPDATE_MAX(len))
#define SEAL_FINAL_MAX (SEAL_SALT + SEAL_CHUNK_SEALED)
/* Seals more bytes into @out, which must not overlap @in, and sets *@out_len.
 * Returns ERR_LIMIT beyond SEAL_CHUNKS_MAX chunks (256 TiB). */
int seal_writer_update(struct seal_writer *w, const void *in, size_t len,
                       uint8_t *out, size_t *out_len, struct err *err);
/* Seal the last chunk and wipe the key. */
void seal_writer_final(struct seal_writer *w, uint8_t *out, size_t *out_len);

/* ---- opening ---- */

struct seal_head {
    uint8_t flags;
    uint32_t link;
    const uint8_t *header; /* points into the input */
    size_t header_len;
    size_t size; /* offset of the body */
};
/* Returns true if the bytes begin like an envelope. The check needs the first 4
 * bytes. */
bool seal_is_envelope(const void *p, size_t len);
/* Parses the start of an envelope; SEAL_HEAD + SEAL_HEADER_MAX bytes are always
 * enough. @out points into @p. Returns ERR_CORRUPT if the bytes are malformed
 * or truncated, ERR_VERSION for an unknown version, and ERR_UNSUPPORTED for
 * unknown flags. */
int seal_head_parse(const void *p, size_t len, struct seal_head *out,
                    struct err *err);

/* Creates a reader that decrypts a body, or a range of it, as a stream. */
struct seal_reader;
struct seal_reader *seal_reader_new(void);
void seal_reader_free(struct seal_reader *r); /* wipes; accepts NULL */
/* Starts a body, whose first SEAL_SALT bytes are @salt. Wipes @key. */
void seal_reader_init(struct seal_reader *r, struct seal_key *key,
                      uint8_t flags, const uint8_t salt[SEAL_SALT]);
/* Restricts the reader to @len > 0 bytes of plaintext at @offset. The caller
 * must then feed it the bytes [*@from, *@to) of the body. Call it right after
 * init. Returns ERR_RANGE if the range is outside the plaintext. */
int seal_reader_range(struct seal_reader *r, uint64_t body_size,
                      uint64_t offset, uint64_t len, uint64_t *from,
                      uint64_t *to, struct err *err);
#define SEAL_OPEN_UPDATE_MAX(len) CHUNK_OPEN_UPDATE_MAX(len)
/* Decrypts the bytes after the salt into @out, which must not overlap @in. Only
 * authenticated bytes are written, but only seal_reader_final detects
 * truncation. Returns ERR_MISMATCH if the body was changed, reordered, mixed
 * with another or extended; all later calls then fail too. */
int seal_reader_update(struct seal_reader *r, const void *in, size_t len,
                       uint8_t *out, size_t *out_len, struct err *err);
/* Writes the rest, at most SEAL_CHUNK bytes. Returns ERR_MISMATCH if the body
 * was changed or truncated. */
int seal_reader_final(struct seal_reader *r, uint8_t *out, size_t *out_len,
                      struct err *err);

/* Creates a streaming reader for a whole envelope. It uses the first of the
 * @count identities that is a recipient. */
struct seal_opener;
struct seal_opener *seal_opener_new(const struct seal_identity *identities,
                                    size_t count); /* copies the identities */
void seal_opener_free(struct seal_opener *o);      /* wipes */
/* These work like seal_reader_update and seal_reader_final, and can also return
 * the errors of seal_head_parse and seal_open_root. */
int seal_opener_update(struct seal_opener *o, const void *in, size_t len,
                       uint8_t *out, size_t *out_len, struct err *err);
int seal_opener_final(struct seal_opener *o, uint8_t *out, size_t *out_len,
                      struct err *err);
/* Returns the envelope's flags. They are known once some plaintext was
 * produced, or seal_opener_final succeeded. */
uint8_t seal_opener_flags(const struct seal_opener *o);

#endif
