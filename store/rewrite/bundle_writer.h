/* bundle_writer.h: copies bodies from shared chunks into new ones.
 *
 * Each new chunk is written and read back. Then its index is stored beside it
 * (object/object_index.h), and one command names the chunk. Bodies that were
 * deleted meanwhile stay deleted. The same command makes the old chunks
 * garbage. With the index, a backup of the catalogue that names the old chunks
 * finds its bodies again (bundle_rescue.h), so they need not be kept.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_BUNDLE_WRITER_H
#define GODWIT_STORE_BUNDLE_WRITER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct bundle_writer;
struct err;
struct job;
struct manifest;
struct meta_hollow;
struct set_aside;
struct store;

/* What a job remembers from one writer to the next. */
struct bundle_work {
    struct store *store;
    struct job *job;
    bool advanced; /* set whenever something was moved */
    /* The last write found the drives full, so the next may use their reserve.
     * After that, nothing should be written before @rest_until_ms. */
    bool full;
    uint64_t rest_until_ms;
    /* If this is set, bundle_empty adds the chunks that it cannot read. */
    struct set_aside *unreadable;
};

void bundle_work_begin(struct bundle_work *work, struct store *store,
                       struct job *job);

/* Open a writer before reading what it is to write: an erasure waits for the
 * writers that were open when it ran. */
struct bundle_writer *bundle_writer_open(struct bundle_work *work);
/* Adds @body, whose manifest is @has, with the bytes of its slice. Returns
 * ERR_CORRUPT if @bytes do not match the slice's checksum. */
int bundle_writer_add(struct bundle_writer *w, uint64_t body,
                      const struct manifest *has, const uint8_t *bytes,
                      struct err *err);
/* Writes what was added, if @status is 0, and frees @w. Returns @status, or the
 * error of that write. */
int bundle_writer_close(struct bundle_writer *w, int status, struct err *err);

/* Reads the whole shared chunk of which @slice is a part. Free *@out. */
int bundle_read(struct store *store, const struct manifest *slice,
                uint8_t **out, struct err *err);

/* Returns the id by which @h is set aside. */
uint64_t bundle_id_of(const struct meta_hollow *h);

/* Moves all bodies out of the @count chunks in @list. Returns an error if
 * nothing can be written now. If only some chunks cannot be read, it empties
 * the others and sets *@unread and @err. *@unread is ERR_NOT_FOUND only if no
 * shard is left of any of those chunks. */
int bundle_empty(struct bundle_work *work, unsigned partition,
                 const struct meta_hollow *list, size_t count, int *unread,
                 struct err *err);

#endif
