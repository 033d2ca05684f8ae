/* chunk_read.h: what the files share that read one chunk.
 *
 * object_read.c asks for the pieces of a range. rescue.c gets those that do not
 * come from other shards, and object_compare.c reads all shards.
 *
 * Answers come into buffers that live until the last drive has answered, so a
 * drive that hangs never writes into memory that the caller has left. Masks are
 * of the codec's shards, not of slots.
 *
 * Threads: a read belongs to one thread, the reader. Drives answer on theirs.
 */
#ifndef GODWIT_OBJECT_CHUNK_READ_H
#define GODWIT_OBJECT_CHUNK_READ_H

#include "base/err.h"
#include "object/object_internal.h"

/* After one part in HEDGE_WAIT_PARTS of the time that a read may take, it does
 * without slow drives if it can, even if too many others are hedging. */
#define HEDGE_WAIT_PARTS 8

/* A result beside the error codes: a part of a chunk had to be decoded, and
 * only the checksum of the whole chunk can tell whether it is right. */
#define READ_UNCHECKED (-1)

/* A range of one shard, asked of its drive. */
struct fetch {
    struct shard_get get;
    struct pulse_ask pulse;
    struct chunk_read *read;
    uint32_t begin, end; /* within the shard; end is cut at the shard's end */
    uint8_t *data;       /* where begin is */
    uint16_t drive;      /* the layout may have another by now */
    bool asked;          /* the reader's */
    bool done;           /* guarded by read->mutex, as is status */
    int status;
};

/* What is asked for more when pieces are bad: the same range of all shards. */
struct rescue {
    uint32_t begin, end;
    uint32_t late;   /* asked, and not answered within hedge_ms */
    uint32_t sought; /* on other drives than their own */
    bool insists;    /* it has come to the last resort */
    struct fetch fetches[GEOMETRY_SLOTS_MAX];
    struct object_bytes spans[GEOMETRY_SLOTS_MAX];
};

struct chunk_read {
    struct object_store *store;
    struct chunk_ref chunk;
    uint32_t offset, length;    /* within the chunk */
    unsigned first, last;       /* pieces that the range touches */
    struct object_bytes window; /* length bytes, in the chunk's order */
    struct rescue *rescue;      /* the reader's; NULL while all goes well */
    bool hedges;                /* is one of store->hedges; the reader's */
    bool decoded;     /* some pieces did not come in time; the reader's */
    bool is_widened;  /* it replaces the read of a range */
    uint32_t trusted; /* as in struct read_outcome */
    uint32_t used;    /* shards that gave the result; the reader's */

    pthread_mutex_t mutex; /* guards all below, and done, status of fetches */
    pthread_cond_t cond;
    unsigned refs;  /* drives that have not answered, and the reader */
    struct err err; /* of the last that failed */
    struct fetch pieces[GEOMETRY_K_MAX];
};

static inline bool fetch_is_good(const struct fetch *f)
{
    return f->done && f->status == 0;
}

/* Returns true if the drive has answered that it lacks a good shard. */
static inline bool fetch_is_missing(const struct fetch *f)
{
    return f->done && (f->status == ERR_NOT_FOUND || f->status == ERR_CORRUPT);
}

/* ---- object_read.c ---- */

/* Returns NULL if there is no memory for the window, which may be empty. */
struct chunk_read *chunk_read_new(struct object_store *s,
                                  const struct chunk_ref *chunk,
                                  uint32_t window_bytes, bool only_pool);
/* Ends the reader's part. Requests that are still open are abandoned. */
void chunk_read_close(struct chunk_read *r);

uint16_t chunk_read_drive(const struct chunk_read *r, unsigned shard);
bool chunk_read_is_hung(const struct chunk_read *r, unsigned shard);
/* Returns how long slow drives are awaited before others are asked. */
uint64_t chunk_read_hedge_ms(const struct object_store *s);
/* Lock held. Returns the pieces of the range that have not come. */
uint32_t chunk_read_bad_pieces(const struct chunk_read *r);

/* Asks @f->drive for [@f->begin, @f->end) of @shard, into @f->data. */
void fetch_ask(struct chunk_read *r, struct fetch *f, unsigned shard);
/* Gives @f an answer without a question. */
void fetch_settle(struct chunk_read *r, struct fetch *f, int status,
                  const struct err *err);

/* ---- rescue.c ---- */

/* Gets the pieces in @bad by other means, straight to their place in @out,
 * which is laid out like the window. Sets *@made to them, but for those that
 * came by themselves meanwhile. If the read is of a whole chunk, the caller
 * must check its checksum. Otherwise the bytes are checked here, or the result
 * is READ_UNCHECKED. */
int rescue_pieces(struct chunk_read *r, uint32_t bad, uint64_t deadline,
                  uint8_t *out, uint32_t *made, struct err *err);

/* Asks @drive for the rescue's range of @shard. The answer is padded. */
void rescue_ask(struct chunk_read *r, unsigned shard, uint16_t drive);
/* Lock held, let go to ask. Asks other drives for the shards that are not in
 * @have, none of which may still be awaited. It seeks each shard only once, and
 * returns false if none was left to seek. */
bool rescue_ask_strays(struct chunk_read *r, uint32_t have);

#endif
