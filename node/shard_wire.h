/* shard_wire.h: encodes and decodes the shard protocol.
 *
 * A request is a NET_SHARD frame whose type field gives the operation (enum
 * shard_verb). A message has a head, which holds its fields. PUT requests and
 * GET replies also have a body, which holds the shard's bytes.
 *
 * Each head ends with a CRC32C of itself. The head also contains the CRC32C of
 * the body, which the sender computes and the receiver checks. Unlike the
 * integrity check of TLS, these checksums also detect bits that flip in memory.
 *
 * The decoders check the bounds of each field, and their error message names
 * the field that is wrong. They return ERR_VERSION for an unknown version,
 * ERR_CORRUPT if the head's checksum is wrong, and ERR_BAD_INPUT for any other
 * fault.
 *
 * A question begins with u8 version (1), u8 verb and u16 drive id, which is
 * zero in STATS. The verb's fields follow, and then the CRC32C of the head:
 *
 *   verb      offset  size  field
 *   1 PUT          4    20  key
 *                 24     4  placement group
 *                 28     4  length of the body, 1..8388608; + 2^31 if the write
 *                           frees more than it takes, and may use the reserve;
 *                           + 2^30 for background work
 *                 32     4  CRC32C of the body
 *   2 GET          4    20  key
 *                 24     4  offset, below 8388608
 *                 28     4  length, at least 1; offset + length at most
 *                           8388608; + 2^30 for background work
 *   3 DELETE       4    20  key
 *   4 STAT         4    20  key
 *   5 LIST         4    20  key to begin after; zeros from the start
 *                 24     4  placement group whose shards are wanted;
 *                           0xffffffff: all
 *                 28     2  how many at most, 1..1024
 *                 30     1  1: from the start; 0: after the key
 *                 31     1  zero
 *   6 STATS                 no fields; it covers all drives of the server
 *   7 VERIFY       4    20  key
 *   8 SEND         4    20  key; the server puts this shard on another drive,
 *                           as background work
 *                 24     4  placement group
 *                 28     4  length of the shard
 *                 32     2  that drive, of any server
 *                 34     2  zero
 *   9 EXAMINE      4    20  key; the drive reads this shard as background work,
 *                           and answers with its digest
 *                 24     1  1: read only the record's header; 0: read it all
 *                 25     3  zero
 *
 * A key is the u64 high and u64 low half of the chunk id, a u8 slot, and three
 * zeros. A question must have exactly its verb's length, and only a PUT may
 * have a body. If the frame's type is the verb plus 128, the question is for
 * another server, whose u32 id precedes the head. The receiver passes it on
 * once (shard_relay.h), and returns the answer unchanged.
 *
 * The answers to PUT, DELETE and SEND have no head. The head of any other
 * successful answer has a u8 version (1), the u8 verb, these fields, and the
 * CRC32C of all that. VERIFY also sends it with ERR_CORRUPT, and answers
 * ERR_BUSY for a copy that its server is about to delete.
 *
 *   verb      offset  size  field
 *   GET            2     2  zero
 *                  4     4  placement group
 *                  8     4  length of the whole shard
 *                 12     4  CRC32C of the body
 *   STAT,          2     2  zero
 *   VERIFY         4    28  shard: key, u32 placement group, u32 length
 *                           (1..8388608)
 *   LIST           2     2  n, the count of shards, at most what was asked for
 *                  4     1  1: there are no more; 0: there may be
 *                  5     3  zero
 *                  8    20  the last key that was examined; zeros at the end
 *                 28  28 n  shards in the order of hi, lo, slot
 *   EXAMINE        2     1  as at offset 24 of the question
 *                  3     1  1 if every block has the CRC32C of zeros, or else 0
 *                  4    20  key
 *                 24     4  length of the shard, 1..8388608
 *                 28     8  its CRC64NVME; zero if only the header was read
 *                 36    64  its summary (erasure/summary.h); likewise
 *   STATS          2     2  count of drives, at most 256
 *                  4        the drives
 *
 * A drive in STATS has these fields:
 *
 *   offset    size  field
 *        0       2  drive id
 *        2       1  state: 0 up, 1 full, 2 failed
 *        3       1  zero
 *        4       4  r, bytes of the reason, at most 319
 *        8  13 x 8  shards, live bytes, used bytes, free bytes, size, segments,
 *                   puts, gets, deletes, syncs, corrupt blocks, bytes scrubbed,
 *                   bytes compacted
 *      112       r  reason of full and failed: text without a NUL
 *
 * The answer to STATS also has a body. It begins with the byte SHARD_KNOWS_ALL.
 * These fields follow for each drive, in the same order. Further bytes are
 * ignored.
 *
 *   offset    size  field
 *        0   7 x 8  disk, file system, drives on that file system, the drive's
 *                   part of its free bytes, reserve, ms since the last write,
 *                   ms since the last whole scrub began
 *       56       1  percent of the current scrub
 *       57       1  1 if the drive is unwritable
 *
 * Threads: any.
 */
#ifndef GODWIT_NODE_SHARD_WIRE_H
#define GODWIT_NODE_SHARD_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/shard_store.h"

struct buf;
struct err;

#define SHARD_WIRE_VERSION 1

enum shard_verb {
    SHARD_PUT = 1,
    SHARD_GET = 2,
    SHARD_DELETE = 3,
    SHARD_STAT = 4,
    SHARD_LIST = 5,
    SHARD_STATS = 6,   /* statistics of all drives of the server */
    SHARD_VERIFY = 7,  /* read a whole shard and check it */
    SHARD_SEND = 8,    /* put a shard on another drive, of any server */
    SHARD_EXAMINE = 9, /* read a shard, and answer with its digest */
};
#define SHARD_VERBS 10
/* With this bit in its type, a request is for another server (shard_relay.h).
 * That server's id, a u32, then precedes the head. */
#define SHARD_RELAYED 128
#define SHARD_RELAYED_BYTES 4

#define SHARD_LIST_MAX 1024 /* shards in one answer */
#define SHARD_STATS_MAX 256 /* drives in one answer */
#define SHARD_ANY_GROUP UINT32_MAX
/* Release 0.8.0 marks background work, and sends EXAMINE, only to servers that
 * set these two bits. */
#define SHARD_KNOWS_ALL 3

/* ---- questions ---- */

#define SHARD_ASK_BYTES_MAX 40

/* A request of the shard protocol. Not every operation uses every field. The
 * comments on the fields name the operations, such as PUT or LIST, that use
 * them. */
struct shard_ask {
    enum shard_verb verb;
    uint16_t drive; /* unused by STATS */
    /* The shard's key. In a LIST request, the listing starts after this key. */
    struct shard_key key;
    /* LIST: if true, the listing ignores @key and starts at the first shard. */
    bool from_start;
    /* PUT, SEND: the shard's placement group. LIST: the group to list, or
     * SHARD_ANY_GROUP for all. */
    uint32_t group;
    uint32_t offset;   /* GET */
    uint32_t length;   /* PUT, GET, SEND */
    uint16_t target;   /* SEND: the other drive */
    bool frees;        /* PUT: see struct shard_put */
    bool background;   /* PUT, GET; a SEND always is */
    uint32_t body_crc; /* PUT: CRC32C of the body */
    uint16_t max;      /* LIST: 1..SHARD_LIST_MAX */
    bool only_header;  /* EXAMINE */
};

/* Encodes a request and returns its length. */
size_t shard_ask_encode(const struct shard_ask *a,
                        uint8_t out[SHARD_ASK_BYTES_MAX]);
/* Decodes a request. @type is the type of its frame. */
int shard_ask_decode(uint8_t type, const void *p, size_t len,
                     struct shard_ask *out, struct err *err);
/* Checks that a request's body has the length and the CRC32C that the request
 * @a declares. Returns ERR_BAD_INPUT for a wrong length, and ERR_MISMATCH for a
 * wrong checksum. */
int shard_ask_check_body(const struct shard_ask *a, size_t len, uint32_t crc,
                         struct err *err);
/* Returns a verb's name, such as "put", or "?" for an unknown verb. */
const char *shard_verb_name(uint8_t verb);

/* ---- answers; those of PUT, DELETE and SEND have no head ---- */

#define SHARD_GOT_BYTES 20
#define SHARD_INFO_BYTES 36
#define SHARD_DIGEST_BYTES 104

/* The reply to GET. */
struct shard_got {
    uint32_t group;
    uint32_t length; /* of the whole shard */
    uint32_t body_crc;
};
void shard_got_encode(const struct shard_got *g, uint8_t out[SHARD_GOT_BYTES]);
int shard_got_decode(const void *p, size_t len, struct shard_got *out,
                     struct err *err);

/* These two functions encode and decode the reply to a STAT or VERIFY
 * request. */
void shard_info_encode(enum shard_verb verb, const struct shard_info *i,
                       uint8_t out[SHARD_INFO_BYTES]);
int shard_info_decode(enum shard_verb verb, const void *p, size_t len,
                      struct shard_info *out, struct err *err);

/* These two functions encode and decode the reply to the EXAMINE request @a.
 * The decoder refuses a reply to any other request. */
void shard_digest_encode(const struct shard_ask *a,
                         const struct shard_digest *d,
                         uint8_t out[SHARD_DIGEST_BYTES]);
int shard_digest_decode(const void *p, size_t len, const struct shard_ask *a,
                        struct shard_digest *out, struct err *err);

/* The reply to LIST: one page of a drive's shards. @end is true on the last
 * page. If it is false, more pages follow, even if this one is short or empty.
 * To get the next page, list the shards after the key @last. */
struct shard_page {
    bool end;
    /* The last key that the server examined for this page. The next page starts
     * after this key. The field is undefined on the final page. */
    struct shard_key last;
    uint16_t count;
    struct shard_info *shards; /* @count elements */
};
void shard_page_encode(const struct shard_page *l, struct buf *out);
/* Decodes the reply to a LIST request into @out. The listed shards are stored
 * in the array @shards, which has room for @max entries. */
int shard_page_decode(const void *p, size_t len, struct shard_info *shards,
                      uint16_t max, struct shard_page *out, struct err *err);

/* Encodes the reply to STATS. */
void shard_stats_encode(const struct shard_store_stats *drives, size_t count,
                        struct buf *out);
/* Decodes the reply to STATS. It sets *@drives to a new array, which the caller
 * frees, and *@count to the number of its entries. */
int shard_stats_decode(const void *p, size_t len,
                       struct shard_store_stats **drives, size_t *count,
                       struct err *err);
/* Encodes the body of that reply. */
void shard_stats_encode_body(const struct shard_store_stats *drives,
                             size_t count, struct buf *out);
/* Completes the @drives of a decoded head. */
int shard_stats_decode_body(const void *p, size_t len,
                            struct shard_store_stats *drives, size_t count,
                            struct err *err);

#endif
