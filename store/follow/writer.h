/* writer.h: uploads one chain (piece.h).
 *
 * Threads: one at a time, which may block.
 */
#ifndef GODWIT_STORE_FOLLOW_WRITER_H
#define GODWIT_STORE_FOLLOW_WRITER_H

#include "base/buf.h"
#include "store/follow/place.h"

struct meta_fed;
struct store;

struct writer {
    struct store *store;
    struct place *place;
    char id[CHAIN_ID_LEN + 1];
    uint8_t root[ROOT_KEY];
    /* The last entry in each base; UINT64_MAX until the base is taken. */
    uint64_t applied[META_PARTITIONS_MAX];
    uint64_t base_bytes, log_bytes, logs;
    uint32_t bases;     /* pieces */
    struct buf batch;   /* entries that wait */
    struct buf sending; /* a log piece that the store has not confirmed */
};

struct writer *writer_new(struct store *store, struct place *place,
                          const uint8_t root[ROOT_KEY]);
void writer_free(struct writer *w); /* wipes; accepts NULL */

/* Uploads the bases, and then the head. It calls the place's @between before
 * each piece, which may call the two functions below. */
int writer_put_bases(struct writer *w, struct err *err);
/* Adds an entry to the batch, unless the base has it or will have it. */
void writer_add(struct writer *w, unsigned partition, const struct meta_fed *f);
/* Uploads all that was added. After a failure it may be called again. */
int writer_flush(struct writer *w, struct err *err);
/* Returns true if a restore would be faster from new bases. */
bool writer_is_long(const struct writer *w);

#endif
