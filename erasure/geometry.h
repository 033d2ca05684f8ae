/* geometry.h: how a chunk is cut into pieces.
 *
 * An object is a run of chunks, and each chunk is erasure-coded separately. A
 * chunk of n bytes under a policy of k data and m parity shards has
 *
 *     pieces  = min(k, ceil(n / GEOMETRY_CELL)), at least 1
 *     piece_bytes s = n when pieces is 1, else ceil(n / pieces) rounded up to
 *                     MEM_PAGE
 *
 * Piece i holds bytes [i*s, (i+1)*s) of the chunk; the last may be shorter (it
 * is never empty), and is coded as if zeros followed it. Parity shards have s
 * bytes. With one piece, parity shards are copies of it: 1+m writes, one read.
 * Slots number the shards of a chunk in its placement group: data piece i is
 * slot i, parity j is slot k + j, whatever the number of pieces; so slots
 * pieces..k-1 of a short chunk are empty.
 *
 * A policy with local groups, written K+L+G (6+2+2), has m = L + G parity
 * shards. Data slots [j*k/l, (j+1)*k/l) are local group j; slot k + j is its
 * parity, by XOR, for j < l; slots k + l.. are the global ones (codec.h). So a
 * lost shard is rebuilt from k/l others instead of k. Chunks of fewer than k
 * pieces are coded as plain pieces+m: they need few reads anyway, and survive
 * more.
 *
 * Pure arithmetic. Threads: any.
 */
#ifndef GODWIT_ERASURE_GEOMETRY_H
#define GODWIT_ERASURE_GEOMETRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define GEOMETRY_CELL ((uint32_t)65536)
#define GEOMETRY_CHUNK_MAX ((uint32_t)8 << 20)
#define GEOMETRY_K_MAX 16
#define GEOMETRY_M_MAX 6
#define GEOMETRY_SLOTS_MAX (GEOMETRY_K_MAX + GEOMETRY_M_MAX)

#define GEOMETRY_GLOBALS_MAX 2 /* most global parity shards (codec.h) */
#define GEOMETRY_LOCAL_MAX 15  /* most data shards per local group */

/* An erasure code. With local groups, l is at least 2 and divides k into groups
 * of 2..GEOMETRY_LOCAL_MAX, and 1..GEOMETRY_GLOBALS_MAX of the m parity shards
 * are global. */
struct ec_policy {
    uint8_t k; /* 1..GEOMETRY_K_MAX */
    uint8_t m; /* 0..GEOMETRY_M_MAX, all parity shards */
    /* How many of the m parity shards are local; 0 means Reed-Solomon. */
    uint8_t l;
};

struct chunk_shape {
    uint32_t chunk_bytes; /* n, 1..GEOMETRY_CHUNK_MAX */
    uint32_t piece_bytes; /* s */
    uint8_t pieces;       /* 1..k */
    uint8_t k, m;
    uint8_t l; /* local parity shards; 0 if the chunk has fewer than k pieces */
};

/* Parses a code such as "4+2" or "6+2+2". Returns ERR_BAD_INPUT, with the
 * reason, if it is invalid. */
int ec_policy_parse(const char *text, struct ec_policy *out, struct err *err);
/* Formats a code as text. @out needs EC_POLICY_TEXT_MAX bytes. */
#define EC_POLICY_TEXT_MAX 12
char *ec_policy_text(struct ec_policy policy, char *out);

bool ec_policy_same(struct ec_policy a, struct ec_policy b);
/* Returns true if all fields are within their bounds. */
bool ec_policy_is_valid(struct ec_policy policy);

/* Returns how many arbitrary shards of a chunk may be lost: m or, with local
 * groups, the number of global parity shards plus one. */
unsigned ec_policy_tolerates(struct ec_policy policy);

/* Returns how many shards must be durable before a write is acknowledged. Up to
 * half of ec_policy_tolerates, rounded down, may be missing, so an acknowledged
 * chunk survives the loss of the other half.
 *
 * For Reed-Solomon that is pieces + ceil(m / 2) shards. With local groups only
 * one shard may be missing, because otherwise some of those further losses
 * could not be decoded. So on exactly ten drives, 6+2+2 refuses writes when two
 * are gone, while 6+4 accepts them. */
unsigned geometry_write_quorum(const struct chunk_shape *shape);

struct chunk_shape geometry_shape(struct ec_policy policy,
                                  uint32_t chunk_bytes);

/* Returns the size of the shard in @slot, or 0 if the chunk leaves that slot
 * empty. */
uint32_t geometry_shard_bytes(const struct chunk_shape *shape, unsigned slot);

/* Returns the size of a buffer for all data pieces, followed by all parity
 * shards. */
size_t geometry_buffer_bytes(const struct chunk_shape *shape);

#endif
