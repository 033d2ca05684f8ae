/* ring_format.h: what stands in a ring, byte by byte.
 *
 * A chunk is a folder with up to 1,023 objects of one rule and one epoch.
 * An object's id is its chunk's number times RING_SLOTS, plus its slot. Numbers
 * are little-endian, and are decimal in the names of files.
 *
 *     frame        4 magic, 4 CRC32C of all that follows, 4 bytes of the body,
 *                  1 version, the body
 *     CHUNK/index  two copies of the head, each in a block; then records, of
 *                  which each round begins a block
 *     CHUNK/SLOT   a large object: runs of RING_RUN bytes, each followed by a
 *                  CRC32C that is begun with the run's number; its record; 4
 *                  bytes of that record. Its record in the index lacks key
 *                  and metadata, and only saves opening this file.
 *     CHUNK/1024   while the index is set aside: a byte for each run of the
 *                  agent that has failed to read it. Older agents pass over it.
 *     incoming/N   the runs of an upload
 *     state        two copies of the manifest, each padded to whole blocks
 *
 *     head         "GWRH": 8 chunk, 8 generation, 4 epoch, 1 rule, 1 closed,
 *                  2 count of slots, the members of struct ring_summary in
 *                  their order, and 1 state for each slot
 *     record       "GWRR": 8 id, 4 epoch, 8 begin, 8 end, 8 bytes stored,
 *                  8 bytes of the text, 8 group, 1 rule, 1 class, 1 flags,
 *                  2 slots that were durable before, 2 bytes of the device's
 *                  prefix, 2 of the key, 2 of the metadata, key,
 *                  metadata, and the payload unless it has a file
 *     declared     "GWRP", right behind a record that has declared times: 8 id,
 *                  8 begin, 8 end, 1 exact. Older agents pass over it.
 *     manifest     "GWRM": 8 limit of chunk numbers, 8 damaged objects, 8 bytes
 *                  written, 8 issuer and 8 version of the policy; for each of
 *                  RING_RULES_MAX its prefix as by put_text, 8 size, 8 age,
 *                  1 ended; 2 count of epochs, each with 4 id, 8 boot, 8 first
 *                  and 8 last time, 8 offset of the clock, 8 offset,
 *                  1 certainty, 1 adjusted
 *
 * A large object has a file of its own so that uploads run side by side, and an
 * object outlives its neighbours without a copy. One circular log would spare
 * the file system's journal, but needs its own allocator.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_RING_FORMAT_H
#define GODWIT_EDGE_RING_FORMAT_H

#include "edge-agent/ring/ring.h"

#define RING_VERSION 1
#define RING_BLOCK 4096U
#define RING_SLOTS 1024U
/* The last slot stays empty, so that a walk can rest between two chunks. */
#define RING_OBJECTS_MAX (RING_SLOTS - 1)
#define RING_SPANS 8U /* periods in a summary; more are merged */
#define RING_HEADS_BYTES (2 * RING_BLOCK)
#define RING_CRC_BYTES 4U
#define RING_RECORD_MAX (RING_INLINE_MAX + 3 * RING_BLOCK)

/* The state of a slot is an enum ring_state, or one of these. */
enum {
    SLOT_VOID = 0, /* no object ever became durable in it */
    SLOT_PIECE = 5,
    SLOT_EVICTED = 6, /* its bytes are yet to be freed */
    SLOT_ERASED = 7,  /* its bytes are yet to be overwritten */
    SLOT_FAILED = 8,  /* likewise, and then it is void */
    SLOT_GONE = 9,
    SLOT_URGENT = 0x80, /* is added to a state */
};

#define RING_FLAG_FILE 1U
#define RING_FLAG_PIECE 2U
#define RING_FLAG_INFERRED 4U /* stands for the object's begin_inferred */
#define RING_FLAG_EXACT 8U    /* the record's own times are exact */
#define RING_FLAG_INIT 16U /* an initialization segment, alone in its chunk */
#define RING_FLAG_NEEDS_INIT 32U /* releases before 0.9.0 ignore it */

struct ring_span {
    int64_t begin_ms, end_ms;
    uint64_t bytes;
    uint16_t objects;
};

struct ring_summary {
    uint64_t bytes, asked_bytes, triggered_bytes; /* on the disk */
    int64_t oldest_ms; /* the earliest end of an object that is not asked for */
    uint16_t objects, asked, urgent, pieces;
    uint16_t leaving; /* evicted, erased or failed */
    uint8_t span_count;
    struct ring_span spans[RING_SPANS];
};

struct ring_head {
    uint64_t number, generation;
    uint32_t epoch;
    uint8_t rule;
    bool closed; /* otherwise there may be objects beyond the count */
    uint16_t count;
    struct ring_summary summary;
};

struct ring_record {
    struct ring_object object; /* without its state */
    uint64_t group;
    uint8_t flags;
    uint16_t durable_count;
    const uint8_t *payload;
};

/* Appends the beginning of a frame, and returns its place for ring_frame_end.
 */
size_t ring_frame_begin(struct buf *out, const char magic[4]);
void ring_frame_end(struct buf *out, size_t at);
/* Finds the body of the frame at @p. ERR_CORRUPT, ERR_VERSION. */
int ring_frame_open(const uint8_t *p, size_t len, const char magic[4],
                    struct wire_reader *body);
/* Corrects the records of an index that have one wrong bit. A torn write lacks
 * whole sectors, so it stays invalid. */
void ring_index_correct(struct buf *index);
/* Appends zeros up to the end of a block. */
void ring_pad(struct buf *out);

/* Both take one block. Reading fails as ring_frame_open does. */
void ring_head_write(const struct ring_head *h, const uint8_t *states,
                     struct buf *out);
int ring_head_read(const uint8_t *block, struct ring_head *out,
                   uint8_t states[RING_SLOTS]);

void ring_record_write(const struct ring_record *r, struct buf *out);
/* Returns the bytes of the record at @p, or 0 if no valid one stands there. The
 * pointers of *@out lead into the input. */
size_t ring_record_read(const uint8_t *p, size_t len, struct ring_record *out);
/* The same for the next record of @chunk in its index. It advances *@at to that
 * record, or to the end. */
size_t ring_record_at(const struct buf *index, size_t *at, uint64_t chunk,
                      struct ring_record *out);

/* Returns the bytes that the runs of a payload take with their checksums. */
uint64_t ring_runs_bytes(uint64_t stored_size);
/* Adds an object's period to the spans. */
void ring_summary_cover(struct ring_summary *s, struct ring_span span);

#endif
