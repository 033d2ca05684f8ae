/* fragment.h: the names and bytes of the mirror's files.
 *
 * A *stream* is a sequence of frames. Each frame is encrypted, and then
 * erasure-coded into n parts, of which any k give it back. A *fragment* is a
 * file with a head and one part of each frame. The n fragments of a stream have
 * one name, and are on different drives.
 *
 * A stream's key needs the root key and a secret of the stream, which is shared
 * over the heads. So fewer than k fragments are useless even with the root key,
 * and overwriting the heads destroys the stream.
 *
 * A fragment is named KIND-PARTITION-SEQUENCE-MARK. The sequence and the mark
 * of the root key have 16 hex digits. The name of a base or of the files ends
 * in ".part" until all its fragments are durable. A sequence is the time in
 * milliseconds, shifted left by 12 random bits, and rises with each stream of a
 * server. This is the head:
 *
 *   offset  size  field
 *        0     4  magic "GWCM" (0x4d435747)
 *        4     2  version, 1
 *        6     1  kind: 1 base, 2 journal, 3 files, 4 key
 *        7     1  partition
 *        8     2  number of partitions
 *       10     1  k: so many fragments are needed
 *       11     1  n: so many were written; 0 for a key
 *       12     4  server; 0 without a cluster
 *       16    16  cluster id
 *       32     8  sequence; for a key, the round of the shares
 *       40     8  era of the catalogue
 *       48     8  when it was made
 *       56     8  base: the index after which its first journal begins; files:
 *                 the number of servers, or 0; journal: recovered.era, or 0. A
 *                 single server of an earlier era is read-only
 *       64     8  base and files: the length of all frames
 *       72     8  base: the last log entry that it has; files: the number of
 *                 voters
 *       80     8  mark of the root key
 *       88     2  number of the share: the fragment's, from 1; for a key, the
 *                 drive's id plus 1
 *       90     2  zero
 *       92    32  the share (crypto/shares.h): of the stream's random secret,
 *                 in round 0, or of the root key
 *      124     4  CRC32C of bytes 0..123
 *
 * The round of the root key's shares is the era times 2^20, plus
 * key_shares.renewals, plus the number of removed drives. If the store has so
 * few drives that k is lower than the K of its code, the difference times 2^16
 * is added. A key has no frames. In the other kinds, one part of each frame
 * follows:
 *
 *   u32 CRC32C of the rest of the part, begun with the low 32 bits of
 *       sequence + 256 * number of the frame + number of the fragment, where
 *       both numbers count from 0
 *   u32 length L of the frame
 *   ceil((L + 16) / k) bytes
 *
 * A frame is encrypted with AES-256-GCM, with its number as the nonce. The key
 * is HKDF-SHA256 of the root key, with the secret as the salt and bytes 0..87
 * of the head as the info. Ciphertext and tag are padded with zeros, cut into k
 * parts, and extended to n with the Reed-Solomon code of chunks. A stream ends
 * where fewer than k parts are intact.
 *
 *   base     the database file, in frames of 1 MiB
 *   journal  a frame for each append of the log: u64 time, u64 index and u64
 *            term (or 0) of the entry before; then for each entry u64 term, u16
 *            type, blob. The first frame has no entry. An empty entry of type
 *            65535 says that a server with a damaged database passed over the
 *            entry of that index, so that its commands do not count
 *   files    one frame: a blob with the keys of master.key, 32 bytes each; then
 *            text name and blob for credentials, mounts, cluster, and each file
 *            of identity/
 *
 * A partition is its newest base, followed by the later journals of the same
 * server and era. As in Raft, an entry replaces one of the same index and
 * another term, and all after it. A frame that does not continue the entries
 * before it is skipped.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MIRROR_FRAGMENT_H
#define GODWIT_STORE_MIRROR_FRAGMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/root_key.h"
#include "crypto/shares.h"

struct err;
struct prim_aead;

#define FRAGMENT_HEAD 128
#define FRAGMENT_NAME_MAX 64
#define PART_HEAD 8 /* the length of the frame, and a checksum */

/* The numbers are stored. */
enum stream_kind {
    STREAM_BASE = 1,    /* a partition's database */
    STREAM_JOURNAL = 2, /* entries of a partition's log (journal.h) */
    STREAM_FILES = 3,   /* the small files of DATA (data_files.h) */
    STREAM_KEY = 4,     /* no frames; the shared secret is the root key */
};

struct stream_name {
    enum stream_kind kind;
    unsigned partition;
    /* It rises with each stream that a server begins. For STREAM_KEY, it is the
     * round of the shares. */
    uint64_t sequence;
    uint8_t mark[ROOT_MARK]; /* of the root key */
};

struct stream_head {
    struct stream_name name;
    uint8_t cluster[16];
    uint32_t server; /* 0 without a cluster */
    unsigned partitions;
    unsigned k, n;
    uint64_t era, made_ms;
    /* For a base, the log index after which its first journal begins. For the
     * files, the number of servers, or 0 if it is unknown. For a journal,
     * meta_export_recovered. */
    uint64_t index;
    uint64_t bytes; /* of all frames of a base or of the files */
    /* For a base, the last entry that it has. For the files, the voters. */
    uint64_t applied;
};

/* Returns a sequence above @last. It has the time, and 12 bits of @random, so
 * that streams differ even if the drives that know @last are missing. */
uint64_t stream_sequence(uint64_t last, uint64_t now_ms, uint64_t random);
uint64_t stream_sequence_ms(uint64_t sequence);

/* A fragment is @unfinished until all fragments of its stream are durable. */
void fragment_name(const struct stream_name *name, bool unfinished,
                   char out[FRAGMENT_NAME_MAX]);
bool fragment_parse_name(const char *text, struct stream_name *out,
                         bool *unfinished);
int stream_name_order(const struct stream_name *a, const struct stream_name *b);

void fragment_encode_head(const struct stream_head *h,
                          const struct share *share,
                          uint8_t out[FRAGMENT_HEAD]);
/* Returns ERR_CORRUPT or ERR_VERSION. */
int fragment_decode_head(const uint8_t bytes[FRAGMENT_HEAD],
                         struct stream_head *h, struct share *share,
                         struct err *err);

/* The caller frees the cipher. */
struct prim_aead *stream_cipher(const struct stream_head *h,
                                const uint8_t root[ROOT_KEY],
                                const uint8_t secret[SHARE_BYTES]);

/* Returns the size of each part of a frame of @len bytes, with its head. */
size_t part_bytes(const struct stream_head *h, size_t len);
/* Writes the n parts of frame @number to @out, one after the other. */
void frame_split(const struct stream_head *h, struct prim_aead *cipher,
                 uint64_t number, const void *p, size_t len, uint8_t *out);
/* Returns the frame's length according to a part's head. */
size_t part_frame_len(const uint8_t part[PART_HEAD]);
/* @part has part_bytes for that length. */
bool part_is_intact(const struct stream_head *h, unsigned slot, uint64_t number,
                    const uint8_t *part);
/* @parts has n elements: k intact parts or more, and otherwise NULL. @out needs
 * room for k parts. Returns ERR_MISMATCH if the frame was not written with this
 * key and number. */
int frame_join(const struct stream_head *h, struct prim_aead *cipher,
               uint64_t number, const uint8_t *const *parts, size_t len,
               uint8_t *out, struct err *err);

#endif
