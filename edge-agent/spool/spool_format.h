/* spool_format.h: what stands in a spool, byte by byte.
 *
 * A segment is SPOOL_SEGMENT bytes, or half as many. It is zeroed once when its
 * file is made, reused for ever, and never truncated. Numbers are
 * little-endian.
 *
 *     head     at 0, of the first round's write
 *              0  4  "GWSS"
 *              4  4  CRC32C of all that follows, seal header included
 *              8  1  version: 3 if it has features, else 2 if it begins with
 *                    moved objects, else 1
 *              9  1  0; in version 3: SPOOL_FEATURE_*, and 1 for moved objects
 *             10  2  bytes of the seal header, at most SPOOL_HEADER_MAX
 *             12  4  salt: random, the start value of the records' CRCs
 *             16  8  sequence of the segment
 *             24     seal header, zeros to a multiple of 8
 *     records  one after another, each at a multiple of 8; each round of writes
 *              starts at a multiple of SPOOL_BLOCK, zeros before that, unless
 *              the round before it left a tail
 *              0  4  "GWSR"
 *              4  4  CRC32C, begun with the salt, of all that follows
 *              8  4  bytes of the payload
 *             12  2  bytes of the key, at most SPOOL_KEY_MAX
 *             14  2  bytes of the metadata, at most SPOOL_META_MAX
 *             16  8  sequence of the segment
 *             24  8  id: the device's sequence; of a part: the upload's tag
 *             32  8  time, ms since 1970, by the device
 *             40  8  bytes of the text; of a part: its number, from 0
 *             48  1  kind: SPOOL_OBJECT, SPOOL_PART, SPOOL_DELETE,
 *                    SPOOL_ORIGIN
 *             49  1  class, 0 to SPOOL_CLASSES - 1, the highest matters most
 *             50  1  flags: SPOOL_FLAG_*
 *             51  1  flags of the seal
 *             52  4  link of the seal; with SPOOL_FLAG_PARTS: the upload's tag
 *             56  4  segment number of the part before, or SPOOL_NONE
 *             60  4  its place
 *             64  7  bytes stored: of the payload, or of all parts
 *             71  1  lane
 *             72 16  MD5 of the text, masked: edge-agent/intake/intake.h
 *             88     key, metadata, payload, zeros to a multiple of 8
 *     footer   at the end, written when the segment is full: entries of
 *              SPOOL_ENTRY bytes, then in the last 32 bytes
 *              0  4  "GWSF"
 *              4  4  CRC32C of the entries and of all that follows
 *              8  8  sequence of the segment
 *             16  8  id of the first entry
 *             24  4  count of entries
 *             28  4  0
 *              entry: u32 place / 8, kind << 20, has parts << 23, class << 24,
 *              with the lane in the bits between; u32 hash of the key; u32
 *              bytes stored, at most UINT32_MAX; u32 id - first id
 *     tails    with SPOOL_FEATURE_TAILS, until the footer replaces them: each
 *              of the last two blocks may hold the beginning of a block that is
 *              not full yet, and in its last 32 bytes
 *              0  4  "GWST"
 *              4  4  CRC32C, begun with the salt, of those bytes and of all
 *                    that follows
 *              8  4  place of that block
 *             12  4  count of its bytes; then zeros
 *
 *     cursor   a file of two slots at 0 and SPOOL_BLOCK, written in turn; the
 *              valid one of the higher generation counts: spool_cursor_*
 *
 * A moved object is a copy, with SPOOL_FLAG_MOVED, of one in an earlier
 * segment. Unless it has parts, the place at 60 is that of a SPOOL_ORIGIN
 * record, whose id and payload are the sequence and seal header of its first
 * segment.
 *
 * A record is valid when magic, bounds, sequence of its segment and CRC agree.
 *
 * A record's key is BUCKET/KEY, and its payload has at most 96 KiB. Its
 * checksum ends with the payload. Its lane is 0, or 1 to 127 for a piece, or
 * that plus 128 for a whole. Its MD5 is XORed with HMAC(mask, id); the mask is
 * random, and exists only in the writer's memory.
 *
 * A footer has no entries for parts. An entry has the lane's bits 0 to 2 at bit
 * 17, its bits 3 to 6 at 28, and its bit 7 at 22. The hash of the key is a
 * CRC32C that begins with 0x9e3779b9.
 *
 * If a start finds two copies of a moved object, it takes the newer one when a
 * footer or a new object follows it, else the older one, and never a damaged
 * one.
 *
 * Segments of half size always have tails, but the first block of a segment is
 * never one. The last tail is written to its place and synced before the footer
 * overwrites the spare blocks. In a segment without a footer, a reader takes
 * the bytes of both valid tails instead of those at their places.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_SPOOL_FORMAT_H
#define GODWIT_EDGE_SPOOL_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define SPOOL_SEGMENT (1024U * 1024)
#define SPOOL_BLOCK 4096U
#define SPOOL_VERSION 1
/* Of segments that older agents must refuse, because they would misread them.
 */
#define SPOOL_VERSION_MOVED 2
#define SPOOL_VERSION_FEATURES 3
#define SPOOL_VERSION_FENCE 4 /* it holds nothing: see spool_disk_fence */
#define SPOOL_HEADER_MAX 1024 /* crypto/seal/seal_key.h: 712 */
#define SPOOL_KEY_MAX 1088    /* S3: bucket 63, '/', key 1,024 */
#define SPOOL_META_MAX 8192   /* content type and 2 KiB of metadata, encoded */
#define SPOOL_CLASSES 10
#define SPOOL_NONE UINT32_MAX

#define SPOOL_HEAD 24U
#define SPOOL_RECORD 88U
#define SPOOL_ENTRY 16U
#define SPOOL_TRAILER 32U
#define SPOOL_CURSOR 96U
#define SPOOL_CURSOR_MORE 136U /* follows it; release 0.1.0 has zeros there */
#define SPOOL_TAILS 2U
#define SPOOL_TAIL_MAX (SPOOL_BLOCK - SPOOL_TRAILER)

#define SPOOL_FEATURE_TAILS 2u /* its rounds share blocks */
#define SPOOL_FEATURE_HALF 4u  /* it has half the usual size */
#define SPOOL_FEATURE_LANES 8u /* it may hold gathered readings */

/* A record's lane (spool_lane.h) is 0, a number below SPOOL_LANES for a piece,
 * or that number plus SPOOL_WHOLE for the object that replaces the pieces. */
#define SPOOL_LANES 128U
#define SPOOL_WHOLE 0x80U

#define SPOOL_MARK 6U    /* bytes of a mark: see spool_add_mark */
#define SPOOL_MARKS 448U /* fill the cursor's block */

enum spool_kind {
    SPOOL_OBJECT = 1,
    SPOOL_PART = 2,
    SPOOL_DELETE = 3,
    SPOOL_ORIGIN = 4
};

#define SPOOL_FLAG_PARTS 1u    /* the bytes stand in parts */
#define SPOOL_FLAG_ENVELOPE 2u /* the bytes are an envelope, not a body */
#define SPOOL_FLAG_MOVED 4u    /* a copy from an earlier segment */
/* No older object of its key could be sent any more when it was written. */
#define SPOOL_FLAG_FIRST 8u

struct spool_head {
    uint64_t sequence;
    uint32_t salt;
    bool moved; /* the segment begins with moved objects */
    uint8_t features;
    uint16_t header_len;
    const uint8_t *header; /* in the input */
};

struct spool_record {
    uint32_t payload_len;
    uint16_t key_len;
    uint16_t meta_len;
    uint64_t sequence; /* of the segment */
    uint64_t id;
    uint64_t time_ms;
    uint64_t plain_size;
    uint8_t kind;
    uint8_t class_id;
    uint8_t flags;
    uint8_t seal_flags;
    uint8_t lane;
    uint32_t link;
    uint32_t prev_slot;
    uint32_t prev_at;
    uint64_t stored_size;
    uint8_t etag[16];
};

struct spool_entry {
    uint32_t at;
    uint8_t kind;
    uint8_t class_id;
    uint8_t lane;
    bool parts;
    uint32_t hash;
    uint32_t stored_size;
    uint64_t id;
};

struct spool_tail {
    uint32_t at;  /* of the block that it belongs in */
    uint32_t len; /* 0: there is none */
};

/* Counters live as long as the spool. */
struct spool_cursor {
    uint64_t generation;
    uint64_t done; /* all ids up to this are delivered or shed */
    uint64_t next_id;
    uint64_t accepted_objects;
    uint64_t accepted_bytes;
    uint64_t delivered_objects;
    uint64_t shed_objects;
    uint64_t shed_bytes;
    uint64_t damaged_objects;
    uint64_t flash_bytes; /* written to the disk, zeroing included */

    /* See spool_doubt.h: how often the segments with this mark have failed, and
     * whether the newest is among them. */
    uint8_t flaw_readings;
    uint16_t flaw_mark;
    bool hides_newest;
    uint8_t misreads;    /* the most that an object has */
    uint64_t misread_id; /* the newest object with so many */

    bool more;          /* the fields below were written, too */
    uint64_t held;      /* objects, all with ids below next_id */
    uint64_t sequence;  /* of a segment that must exist; 0: none */
    uint64_t floor_max; /* the floor may have been this high in a lost cursor */
    uint64_t rejected_objects;
    uint64_t unredacted_objects;
    uint64_t class_done[SPOOL_CLASSES]; /* as done, for each class */
    uint64_t lane_done[SPOOL_LANES];    /* the id of each lane's last whole */
    uint8_t marks[SPOOL_MARKS * SPOOL_MARK]; /* oldest first; zeros: none */

    /* See spool_overtaken.c. Agents up to 0.8.0 write none of these. */
    bool guarded;          /* the fields below were written */
    bool needs_list;       /* it omits objects that are done */
    uint64_t sequence_max; /* a later segment shows that it is out of date */
    uint64_t hidden_end;   /* all ids that were ever hidden are lower */
    uint64_t unsure_end;   /* lower ids may have been delivered already */
};

/* Bytes of the head with a seal header of @header_len bytes; of a record. */
size_t spool_head_size(size_t header_len);
size_t spool_record_size(size_t key_len, size_t meta_len, size_t payload_len);
/* Bytes kept at the end for a footer of @count entries: whole blocks. */
size_t spool_footer_room(size_t count);

void spool_head_write(const struct spool_head *h, uint8_t *out);
void spool_fence_write(uint8_t out[SPOOL_HEAD]);
/* From the first SPOOL_BLOCK bytes of a segment. ERR_NOT_FOUND: all zero there;
 * ERR_CORRUPT; ERR_VERSION. */
int spool_head_read(const uint8_t *p, struct spool_head *out, struct err *err);

/* Write the fixed part to @out, where key, metadata and payload already follow,
 * and the zeros after them. */
void spool_record_write(const struct spool_record *r, uint32_t salt,
                        uint8_t *out);
/* The fixed part alone from SPOOL_RECORD bytes: bounds are checked, the CRC is
 * not. @room: bytes from the record to the segment's end. */
int spool_record_peek(const uint8_t *p, size_t room, uint64_t sequence,
                      struct spool_record *out, struct err *err);
/* Returns true if an invalid record at @p names the segment @sequence, and so
 * is no remnant of an earlier one. */
bool spool_record_is_of(const uint8_t *p, uint64_t sequence);
/* The whole record stands at @p: compare the CRC. */
int spool_record_check(const uint8_t *p, const struct spool_record *r,
                       uint32_t salt, struct err *err);

void spool_entry_write(const struct spool_entry *e, uint64_t first_id,
                       uint8_t *out);
/* @ends is the segment's end: the @count entries stand before the trailer. */
void spool_footer_seal(uint8_t *ends, uint64_t sequence, uint64_t first_id,
                       uint32_t count);
/* From SPOOL_TRAILER bytes: how many entries, if it is of @sequence. */
bool spool_trailer_peek(const uint8_t *p, uint64_t sequence, uint32_t *count);
/* Entries and trailer stand before @ends: compare the CRC. */
bool spool_footer_check(const uint8_t *ends, uint32_t count);
bool spool_entry_read(const uint8_t *ends, uint32_t count, uint32_t i,
                      struct spool_entry *out);

/* Completes a block that begins with the tail's bytes, followed by zeros. */
void spool_tail_seal(uint8_t *block, struct spool_tail tail, uint32_t salt);
/* Returns the tail in @block, or none if it is invalid or does not belong below
 * @end. */
struct spool_tail spool_tail_read(const uint8_t *block, uint32_t salt,
                                  uint32_t end);

/* Both take SPOOL_BLOCK bytes. */
void spool_cursor_write(const struct spool_cursor *c, uint8_t *out);
bool spool_cursor_read(const uint8_t *p, struct spool_cursor *out);

/* Of a key, for the index. */
uint32_t spool_hash(const void *key, size_t len);

#endif
