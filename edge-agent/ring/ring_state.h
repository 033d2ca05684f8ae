/* ring_state.h: the inside of a ring, for ring*.c alone. */
#ifndef GODWIT_EDGE_RING_STATE_H
#define GODWIT_EDGE_RING_STATE_H

#include "base/buf.h"
#include "base/list.h"
#include "edge-agent/ring/ring_disk.h"
#include "edge-agent/ring/ring_format.h"
#include "edge-agent/ring/ring_write.h"

#define RING_CHUNKS_MAX 16384     /* 6 MiB of summaries; then the oldest goes */
#define RING_INDEX_MAX (4U << 20) /* an index is read in one step */
/* No number of a chunk reaches this. */
#define RING_CHUNK_END (8 * RING_ID_MIN / RING_SLOTS)
#define RING_SIZE_MAX ((uint64_t)1 << 56) /* so that sums do not overflow */
#define RING_INCOMING "incoming"

struct ring_slot {
    int64_t begin_ms, end_ms;
    int64_t recorded_begin_ms, recorded_end_ms;
    uint64_t stored_size, plain_size, group;
    uint32_t at, len; /* of its record in the index, unless it has a file */
    uint8_t class_id, flags;
    bool is_exact, is_init, needs_init;
    bool found; /* otherwise it has no record, and the rest is zero */
};

/* Returns the beginning of a period that includes both of the slot's. */
static inline int64_t slot_earliest_ms(const struct ring_slot *s)
{
    return s->recorded_begin_ms < s->begin_ms ? s->recorded_begin_ms
                                              : s->begin_ms;
}

/* What memory holds of a chunk while it is loaded. */
struct ring_table {
    struct list_node node;
    struct ring_chunk *chunk;
    uint8_t states[RING_SLOTS];
    struct ring_slot slots[RING_SLOTS];
    uint32_t index_bytes;
    uint64_t bytes_max; /* of an open chunk */
    unsigned next_copy; /* the copy of the head that may be overwritten */
    bool other_synced;  /* the other copy is known to be durable */
    bool dirty;         /* the head on the disk is out of date */
    bool torn;          /* the index may hold records of no object */
    uint16_t pending;   /* slots beyond the head's count that await a commit */
    struct buf round;   /* records that are not written yet */
};

/* An object that could not be read, and since when. */
struct ring_failure {
    uint64_t id; /* 0: the place is free */
    uint64_t since_ms;
};
#define RING_FAILURES_MAX 64 /* The patience with others begins later. */

struct ring_chunk {
    struct ring_head head;
    struct ring_table *table; /* NULL: it is not loaded */
    bool unknown; /* the start could not read it, so the head tells nothing */
    bool passed_over;        /* by eviction, while it is set aside */
    uint64_t aside_until_ms; /* see ring_is_set_aside; 0: it has not failed */
};

struct ring_space {
    char *prefix;            /* NULL: there is no such rule */
    struct ring_usage usage; /* without prefix and capacity */
    uint64_t incoming_bytes;
    uint64_t chunks;
    /* The open chunks, or NULL. Pieces are short-lived, so they stand apart. */
    struct ring_chunk *objects, *pieces;
};

struct ring_init {
    uint64_t id, until;      /* the objects between these ids may need it */
    uint32_t stream, folder; /* hashes */
    uint16_t folder_len;
    uint8_t rule;
};

struct ring {
    struct ring_disk disk;
    void *data; /* of the disk */
    struct ring_options options;
    struct timebase *timebase;
    struct ring_space spaces[RING_RULES_MAX];
    uint64_t issuer, version;   /* of the policy */
    struct ring_chunk **chunks; /* in the order of their numbers */
    size_t chunk_count;
    struct ring_init *inits; /* in the order of their ids */
    size_t init_count;
    struct list_node tables; /* the least recently used one is first */
    uint64_t next_chunk, next_upload;
    uint64_t chunk_limit; /* the manifest allows the numbers below this */
    bool manifest_dirty;
    uint64_t saved_times; /* the version of the time base in the manifest */
    uint64_t saved_flash_bytes;
    bool running; /* ring_was_stored is no longer asked */
    bool failing; /* the last step of upkeep failed, and that was logged */
    uint64_t headroom_bytes, largest_bytes;
    uint64_t tick_ms;
    struct ring_counters counters;
    struct ring_failure failures[RING_FAILURES_MAX];
    uint64_t found_damaged; /* since the start */
    struct buf arrived;     /* ids that the observer is yet to be told */
    void (*observer)(void *arg, const struct ring_entry *entry);
    void *observer_arg;
};

struct ring_name {
    char text[48];
};

static inline unsigned slot_state(const struct ring_table *t, unsigned slot)
{
    return t->states[slot] & ~(unsigned)SLOT_URGENT;
}

static inline bool state_is_visible(unsigned state)
{
    return state >= RING_KEPT && state <= RING_DELIVERED;
}

static inline bool state_is_held(unsigned state)
{
    return state_is_visible(state) || state == SLOT_PIECE;
}

static inline bool state_is_asked(unsigned state)
{
    return state == RING_REQUESTED || state == RING_TRIGGERED;
}

static inline bool state_is_leaving(unsigned state)
{
    return state >= SLOT_EVICTED && state <= SLOT_FAILED;
}

/* ring_file.c */
struct ring_name ring_folder_name(uint64_t chunk);
struct ring_name ring_index_name(uint64_t chunk);
struct ring_name ring_object_name(uint64_t id);
int ring_file_write(struct ring *r, int file, uint64_t at, const void *p,
                    size_t len, struct err *err);
int ring_file_sync(struct ring *r, int file, struct err *err);
/* Appends up to @len bytes from @at on. A missing file has none. */
int ring_file_read(struct ring *r, const char *name, uint64_t at, size_t len,
                   struct buf *out, struct err *err);
/* Writes @bytes, which may be empty, and syncs the file. */
int ring_file_store(struct ring *r, const char *name, uint64_t at,
                    const struct buf *bytes, struct err *err);
/* Appends the checked run at byte @at of a payload. ERR_CORRUPT. */
int ring_file_run(struct ring *r, const char *name, uint64_t stored_size,
                  uint64_t at, struct buf *out, struct err *err);
/* Reads the record of a large object into @text. ERR_CORRUPT. */
int ring_file_record(struct ring *r, uint64_t id, struct ring_record *out,
                     struct buf *text, struct err *err);
/* Overwrites the seal header and the record of a large object. */
int ring_file_wipe(struct ring *r, uint64_t id, struct err *err);
/* Removes the files of a folder whose names are numbers. */
int ring_file_clear(struct ring *r, const char *folder, struct err *err);

/* ring_load.c */
/* Adds a chunk that the start has found, and loads it if it needs repair. */
int ring_load_head(struct ring *r, uint64_t number, struct err *err);
/* Gives the chunk its table. Idle tables of other chunks may be freed.
 *
 *     the reading finds                       the objects without a record
 *     all that the head tells of              do not exist
 *     that the index or their files are gone  are given up at once
 *     a read error, or a wrong checksum       are given up after the patience,
 *                                             or in the sixth run that fails
 *
 * Until then the chunk is set aside, and the result is ERR_IO. */
int ring_load(struct ring *r, struct ring_chunk *c, struct err *err);
/* Eviction cannot wait, so a second failed reading ends the patience, unless it
 * lacks an object that is asked for. Then the chunk is passed over. */
int ring_load_to_evict(struct ring *r, struct ring_chunk *c, struct err *err);
bool ring_is_set_aside(const struct ring_chunk *c);
void ring_table_new(struct ring *r, struct ring_chunk *c);
void ring_table_free(struct ring_chunk *c);
void ring_table_note(struct ring_table *t, const struct ring_record *record,
                     size_t at, size_t len);
void ring_count_damage(struct ring *r, uint64_t chunk, uint64_t objects);
/* Notes that @id cannot be read. Returns true, and forgets it, if that has
 * lasted for the options' patience. */
bool ring_keeps_failing(struct ring *r, uint64_t id);
void ring_forget_failure(struct ring *r, uint64_t id);
/* Makes the next reads of a file reach the disk. Returns false if it is gone.
 */
bool ring_file_uncache(struct ring *r, const char *name);
/* Appends up to @len bytes from the start of a file, with zeros for the blocks
 * that cannot be read. *@bad receives the number of those. */
int ring_file_salvage(struct ring *r, const char *name, size_t len,
                      struct buf *out, unsigned *bad, struct err *err);

/* ring_chunk.c */
struct ring_chunk *ring_chunk_add(struct ring *r, const struct ring_head *head);
/* Returns the position of the first chunk with at least this number. */
size_t ring_chunk_position(const struct ring *r, uint64_t number);
/* Returns the space on the disk of the slot's own file, or 0. */
uint64_t ring_slot_bytes(const struct ring_slot *s);
/* Adds a chunk to the usage of its rule, or with @sign -1 takes it away. */
void ring_chunk_account(struct ring *r, const struct ring_chunk *c, int sign);
/* Brings the summary up to date, except for its spans. */
void ring_chunk_count(struct ring *r, struct ring_chunk *c);
/* Adds one slot to the spans. */
void ring_chunk_cover(struct ring_chunk *c, unsigned slot);
/* Brings the whole summary up to date. */
void ring_chunk_summarize(struct ring *r, struct ring_chunk *c);
/* Makes the states durable, and frees the bytes of objects that have left. */
int ring_chunk_save(struct ring *r, struct ring_chunk *c, struct err *err);
/* Removes the chunk's files and frees it, an empty one also on failure. */
int ring_chunk_destroy(struct ring *r, struct ring_chunk *c, struct err *err);

/* ring_manifest.c */
int ring_manifest_load(struct ring *r, struct err *err);
/* Writes it if it has changed. */
int ring_manifest_save(struct ring *r, struct err *err);

/* ring_evict.c */
/* Evicts for @bytes more of a rule. ERR_FULL: the disk has no space anyway. */
int ring_make_space(struct ring *r, unsigned rule, uint64_t bytes,
                    struct err *err);

/* ring_init.c */
void ring_init_add(struct ring *r, const struct ring_object *o);
void ring_init_find_all(struct ring *r);               /* for a start */
void ring_init_forget(struct ring *r, uint64_t chunk); /* accepts any chunk */
/* Returns true if @c is an initialization segment that must not give way. */
bool ring_init_is_needed(const struct ring *r, const struct ring_chunk *c);

/* ring_write.c */
/* Commits and closes the open chunks of a rule. */
void ring_close_chunks(struct ring *r, struct ring_space *space);
/* For a start: drops the pieces that have a whole, and releases the others. */
void ring_recover_pieces(struct ring *r);

#endif
