/* volume.h: what one opened drive holds: its segments and its index.
 *
 * A volume is made by recovery_open from what is on the disk and thrown away
 * whole when the drive fails; nothing of it is trusted after a failed write or
 * sync. shard_store_private.h says who works on it and under which lock.
 *
 * Segments are files "%08x.seg"; a segment's number is its place in
 * volume.segments.
 *
 * Invariants:
 * (1) A key that has any shard record in a segment that is not FREE has an
 *     index entry, whose stale is the number of those that are dead.
 * (2) A tombstone's entry goes, and with it its record, when stale is 0: then
 *     no older record can come back.
 * (3) Sequences rise in the order in which segments were begun, so the newest
 *     record of a key is the last by (sequence, offset).
 * (4) A segment counts as FREE only once a header that says so is durable.
 * (5) A live record gives up its place only to a delete, to a newer put, or to
 *     a copy that has matched all its checksums.
 *
 * Threads: none of its own; the store's lock.
 */
#ifndef GODWIT_NODE_VOLUME_H
#define GODWIT_NODE_VOLUME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "node/drive.h"
#include "node/footer_cache.h"
#include "node/segment.h"
#include "node/shard_index.h"

enum segment_state {
    SEGMENT_FREE,    /* on volume.free_segments */
    SEGMENT_ACTIVE,  /* the writer appends here */
    SEGMENT_RETIRED, /* ended, waits for its footer */
    SEGMENT_SEALED,  /* has what it will ever have */
    SEGMENT_LEAVING, /* compaction empties it */
    SEGMENT_BAD,     /* cannot be read; left alone */
};

#define SEGMENT_NAME_MAX 16

/* A part of a segment's file, in whole units. */
struct segment_range {
    uint64_t offset;
    uint32_t bytes;
};

struct segment {
    uint32_t number;
    char name[SEGMENT_NAME_MAX]; /* of its file */
    enum segment_state state;
    struct segment_header header; /* of the current use */
    uint64_t file_bytes;          /* all of it written before */
    uint64_t tail;                /* end of the records */
    uint64_t live_bytes;          /* spans of live records and tombstones */
    struct drive_file *writer;    /* of ACTIVE and RETIRED */
    struct drive_file *reader;    /* opened by the first get */
    bool emptied;                 /* nothing in it is needed any more */
    bool unconfirmed;             /* known only from the cache */
    bool flawed;                  /* its header or its footer is damaged */
    uint32_t damaged; /* its live shards that are marked as damaged */
    /* A part that the opening could not read, and that may hide a record which
     * the index lacks. It has no bytes if there is no such part. */
    struct segment_range unread;
    uint64_t wiped;                /* parts without dead bytes: segment_parts */
    unsigned refs;                 /* gets in flight */
    unsigned awaited;              /* those of them that began ... */
    uint64_t awaited_before;       /* ... before this turn */
    uint64_t last_get;             /* turn of the last one, to close readers */
    struct segment_entry *entries; /* of ACTIVE and RETIRED */
    uint32_t count;
    struct list_node node; /* in free_segments or retired */
};

/* The progress of shard_store_wipe. */
struct wipe {
    enum { WIPE_NONE, WIPE_ASKED, WIPE_RUNNING, WIPE_ENDED } state;
    uint32_t next, end; /* the numbers of the segments that are left */
    int status;
    struct err err;
};

struct volume {
    const struct drive_ops *ops; /* kept */
    char *dir;
    uint16_t drive;
    uint8_t cluster[16];
    struct drive_file *lock; /* the identity file */
    struct shard_index *index;
    struct footer_cache *cache; /* the keeper's, without the lock */
    struct segment **segments;  /* by number; NULL: no such file */
    uint32_t segment_count;
    uint32_t file_count; /* of segments that are not NULL */
    uint64_t next_sequence;
    struct segment *active; /* may be NULL */
    struct list_node free_segments;
    unsigned free_count;
    struct list_node retired;
    uint64_t shards;
    uint64_t live_bytes; /* of segments' live_bytes */
    uint64_t data_bytes; /* lengths of live shards */
    uint64_t used_bytes; /* file_bytes of segments not FREE */
    uint64_t damaged;    /* shards that are marked as damaged */
    /* The keys that were marked, but are not yet in the file of damage.c. */
    struct shard_key *unsaved;
    size_t unsaved_count;
    bool has_damage_file;
    bool keeps_damage_file; /* even if no shard is marked */
    bool has_unread;        /* some segment has such a part */
    unsigned open_readers;
    uint64_t get_turn;
    struct wipe wipe;
    /* It changes with each pass of the scrub. An entry has this value once the
     * pass has come by, or if its shard was put during the pass. */
    bool scrub_parity;
};

#define VOLUME_TOMBSTONE_BYTES 32 /* what a tombstone counts as live */

/* An empty one with no lock and no cache, which the caller sets. */
struct volume *volume_new(const struct drive_ops *ops, const char *dir,
                          uint16_t drive, const uint8_t cluster[16]);
/* Closes all files; no get may be in flight. */
void volume_free(struct volume *v);

/* "%08x.seg" */
void segment_name(uint32_t number, char out[SEGMENT_NAME_MAX]);

/* A number that has no file, and a segment of a number; FREE, not on the free
 * list, sizes 0. */
uint32_t volume_unused_number(const struct volume *v);
struct segment *volume_add_segment(struct volume *v, uint32_t number);
/* Forget a segment whose file is gone. */
void volume_drop_segment(struct volume *v, struct segment *g);
void volume_push_free(struct volume *v, struct segment *g);
/* NULL when there is none. */
struct segment *volume_pop_free(struct volume *v);

/* The record of @e in @g is on disk and newer than all of its key. */
void volume_apply(struct volume *v, struct segment *g,
                  const struct segment_entry *e);
/* A delete that could not be written: dead in memory until the next open. */
void volume_forget(struct volume *v, const struct shard_key *key);
/* Compaction wrote a live record of @from_unit in @from again as @e in @g;
 * false when it was not live any more. */
bool volume_move(struct volume *v, struct segment *from, uint32_t from_unit,
                 struct segment *g, const struct segment_entry *e);
/* Marks a shard as damaged, until it is put again or deleted. Returns false if
 * there is no such shard, or if it was marked already. */
bool volume_mark_damaged(struct volume *v, const struct shard_key *key);
/* A tombstone that could not be written again: in memory only from now on. */
void volume_unplace_tombstone(struct volume *v, const struct shard_key *key);
/* One of a key's dead shard records goes away with its segment; the last one
 * takes the key's tombstone along. */
void volume_unstale(struct volume *v, const struct shard_key *key);

/* True when @e of @g is what the index points to. */
bool volume_is_current(struct volume *v, const struct segment *g,
                       const struct segment_entry *e);

/* True when the index points to another record of @e's shard. */
bool volume_is_superseded(struct volume *v, const struct segment *g,
                          const struct segment_entry *e);

static inline bool segment_has_unread(const struct segment *g)
{
    return g->unread.bytes > 0;
}

void segment_add_entry(struct segment *g, const struct segment_entry *e);

/* A segment has 64 parts of equal size, so that a wipe can skip those in which
 * no record has died since the last wipe. Returns a mask of the parts that the
 * @bytes (at least 1) at @offset touch. */
#define SEGMENT_ALL_PARTS UINT64_MAX
uint64_t segment_parts(const struct segment *g, uint64_t offset,
                       uint64_t bytes);

#endif
