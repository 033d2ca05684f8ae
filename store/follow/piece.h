/* piece.h: the objects that make up a followed copy of the catalogue.
 *
 * The copy consists of *chains*. A chain is a folder with a random name, which
 * one run of one server writes, and in which no object ever changes. It has a
 * base of each partition, the log entries after these, and a head that is
 * written when the bases are complete. Each object, or *piece*, has a plain
 * label and encrypted contents.
 *
 * The pieces are below PREFIX/godwit-catalogue/CHAIN/, where CHAIN is 32 random
 * hex digits:
 *
 *   base-PPP-NNNNNNNN  the database of partition PPP, in pieces of 8 MiB,
 *                      counted from 0
 *   log-NNNNNNNNNN     applied entries after the bases, counted from 0 without
 *                      gaps. Each entry: u16 partition, u64 index, u64 time at
 *                      which it was applied, blob of its commands
 *   head               for each partition, the u64 size of its base
 *
 * The contents are encrypted by AES-256-GCM with a nonce of zeros. The key is
 * HKDF-SHA256 of the root key, with the whole label as salt, and "godwit
 * followed catalogue 1 CHAIN/NAME" as info. This is the label:
 *
 *   off  len  field
 *     0    8  "GWFOLLOW"
 *     8    4  version: 1
 *    12   16  id of the cluster
 *    28    8  mark of the root key
 *    36   32  random
 *    68    8  era
 *    76    8  index of the last entry in the first partition's base
 *    84    8  time of writing
 *    92    4  in a head, the number of base pieces; otherwise 0
 *    96    4  n, the number of partitions
 *   100  16n  for each partition, its timeline and the index of its last change
 *          4  CRC32C of the label so far
 *
 * Chains are ordered by era, then by that index, then by the time of their
 * head.
 *
 * Pure functions, except that piece_seal draws a salt. Threads: any.
 */
#ifndef GODWIT_STORE_FOLLOW_PIECE_H
#define GODWIT_STORE_FOLLOW_PIECE_H

#include <stddef.h>
#include <stdint.h>

#include "crypto/root_key.h"
#include "meta/command/partition.h"

struct buf;
struct err;

/* Of a base, and about the most of a log piece. It is held in memory. */
#define PIECE_BYTES ((size_t)8 << 20)
/* A log piece may exceed PIECE_BYTES by one entry. */
#define PIECE_BYTES_MAX ((size_t)128 << 20)
#define CHAIN_ID_LEN 32
#define PIECE_NAME_MAX 64

/* What can be read without a key, as is needed after the key was replaced. */
struct piece_label {
    uint8_t cluster[16];
    uint8_t mark[ROOT_MARK];
    uint64_t era;
    uint64_t entry; /* the last one in the first partition's base */
    uint64_t written_ms;
    uint32_t bases; /* in a head: the number of the chain's base pieces */
    uint32_t partitions;
    /* How far the writer's history had come
     * (meta/tables/history/meta_timeline.h). */
    struct {
        uint64_t timeline, index;
    } points[META_PARTITIONS_MAX];
};

/* These return @out, with "CHAIN/..." in it. The names of a chain sort in the
 * order base, head, log. */
char *piece_base_name(const char *chain, unsigned partition, uint64_t number,
                      char out[PIECE_NAME_MAX]);
char *piece_head_name(const char *chain, char out[PIECE_NAME_MAX]);
char *piece_log_name(const char *chain, uint64_t number,
                     char out[PIECE_NAME_MAX]);

enum piece_kind { PIECE_NONE, PIECE_BASE, PIECE_HEAD, PIECE_LOG };
/* Sets *@number for a log piece. */
enum piece_kind piece_kind(const char *name, uint64_t *number);

/* Appends the piece @name to @out. The label's mark is that of @root. */
void piece_seal(const struct piece_label *label, const uint8_t root[ROOT_KEY],
                const char *name, const struct buf *contents, struct buf *out);
/* Returns ERR_CORRUPT, or ERR_VERSION for a piece of a later release. */
int piece_read_label(const struct buf *piece, struct piece_label *out,
                     struct err *err);
/* Appends the contents to @out. Also returns ERR_DENIED if @roots lacks the
 * key, and ERR_CORRUPT if anything was changed, including the name. */
int piece_open(const struct buf *piece, const struct root_keys *roots,
               const char *name, struct buf *out, struct err *err);

#endif
