/* geometry.h: how a chunk is cut into pieces.
 *
 * An object is stored as a sequence of chunks, and each chunk is erasure-coded
 * separately. The chunk's data shards are called pieces. With a code of k data
 * and m parity shards, a chunk of n bytes has
 *
 *     pieces  = min(k, ceil(n / GEOMETRY_CELL)), at least 1
 *     piece_bytes s = n when pieces is 1, else ceil(n / pieces) rounded up to
 *                     MEM_PAGE
 *
 * Piece i holds bytes [i*s, (i+1)*s) of the chunk. The last piece may be
 * shorter, but is never empty, and is encoded as if it were padded with zeros.
 * Parity shards have s bytes. If there is only one piece, the parity shards are
 * copies of it, so the chunk takes 1+m writes to store and one read to fetch.
 *
 * A slot is the position of a shard in its placement group. Piece i is in slot
 * i, and parity shard j is always in slot k + j. So a chunk with fewer than k
 * pieces leaves slots pieces..k-1 empty.
 *
 * A code with local groups is written k+l+g, such as 6+2+2. It has l local and
 * g global parity shards, so m = l + g. For each j < l, the data slots
 * [j*k/l, (j+1)*k/l) form local group j, and slot k + j holds their XOR. So a
 * lost shard of a group is rebuilt from k/l other shards instead of k. The
 * remaining slots hold the global parity shards (codec.h). A chunk with fewer
 * than k pieces uses plain Reed-Solomon with m parity shards instead, because
 * rebuilding it takes few reads anyway, and Reed-Solomon survives more losses.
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

/* The maximum number of global parity shards (codec.h). */
#define GEOMETRY_GLOBALS_MAX 2
/* The maximum number of data shards in a local group. */
#define GEOMETRY_LOCAL_MAX 15

/* An erasure code with k data and m parity shards. A code may split its data
 * shards into l local groups of equal size. It must then have at least 2
 * groups, of 2..GEOMETRY_LOCAL_MAX data shards each. Each group has one local
 * parity shard, and the other 1..GEOMETRY_GLOBALS_MAX parity shards are
 * global. */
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
    /* The number of local parity shards. It is 0 if the chunk has fewer than k
     * pieces, because such a chunk uses plain Reed-Solomon. */
    uint8_t l;
};

/* Parses a code such as "4+2" or "6+2+2". Returns ERR_BAD_INPUT, with the
 * reason, if it is invalid. */
int ec_policy_parse(const char *text, struct ec_policy *out, struct err *err);
/* The size of the buffer that ec_policy_text needs. */
#define EC_POLICY_TEXT_MAX 12
/* Writes an erasure code as text, such as "4+2", to @out, and returns @out.
 * @out must have room for EC_POLICY_TEXT_MAX bytes. */
char *ec_policy_text(struct ec_policy policy, char *out);

bool ec_policy_same(struct ec_policy a, struct ec_policy b);
/* Returns true if the numbers k, m and l in @policy form a valid erasure
 * code. */
bool ec_policy_is_valid(struct ec_policy policy);

/* Returns how many shards a chunk can lose without losing data, whichever
 * shards they are. For Reed-Solomon that is m. For a code with local groups it
 * is the number of global parity shards plus one. */
unsigned ec_policy_tolerates(struct ec_policy policy);

/* Returns how many shards must be durable before a write is acknowledged. If
 * the code tolerates t lost shards (ec_policy_tolerates), up to t / 2 shards,
 * rounded down, may still be missing at that point. An acknowledged chunk can
 * therefore still lose t / 2 shards, rounded up. For Reed-Solomon, the result
 * is the number of data shards plus ceil(m / 2).
 *
 * For a code with local groups, t is 2 or 3, so only one shard may be missing.
 * If more were missing, some combinations of later losses could not be decoded.
 * erasure/spread.h says what a write does if too few drives work for that. */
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
