/* object_internal.h: what the files of object/ share.
 *
 * Threads: as each function says.
 */
#ifndef GODWIT_OBJECT_OBJECT_INTERNAL_H
#define GODWIT_OBJECT_OBJECT_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/threads/latch.h"
#include "erasure/geometry.h"
#include "node/shard_store.h"
#include "object/drive_pulse.h"
#include "object/hedge.h"
#include "object/lost.h"
#include "object/manifest.h"
#include "object/object_bytes.h"
#include "object/object_compare.h"
#include "object/object_space.h"
#include "object/object_store.h"
#include "object/pace.h"
#include "object/turns.h"

struct chunk_read;
struct err;
struct object_mend;
struct packers;
struct peer_info;
struct pins;
struct repair;

#define OBJECT_REPAIRS_MAX 20000   /* and as many that wait for drives */
#define OBJECT_REPAIR_BUCKETS 4096 /* of the table that finds them */
#define OBJECT_REPAIR_LEVELS 8     /* by tries: each waits longer */
#define OBJECT_REPAIR_DANGERS 8    /* by shards missing, 7 or more are one */

/* One chunk, as much of it as finding and checking it needs. */
struct chunk_ref {
    struct chunk_shape shape;
    uint32_t group;
    uint64_t id_hi;
    uint64_t id_lo; /* with the chunk's index */
    uint32_t bytes;
    uint64_t crc64;
};

#define OBJECT_RANGES_MAX 32

/* Groups of one policy and realm, one after the other. */
struct group_range {
    struct ec_policy policy;
    uint32_t realm;
    uint32_t first, count;
};

/* Read without a lock: slots are changed in place, one by one; when groups are
 * added there is a new table, and the old one stays for who still reads it. */
struct group_table {
    struct group_table *older;
    unsigned range_count;
    struct group_range ranges[OBJECT_RANGES_MAX];
    uint32_t count;
    struct placement_group groups[];
};

struct object_store {
    struct object_store_options options;
    struct group_table *_Atomic table;

    pthread_mutex_t mutex; /* guards all below but the counters */
    pthread_cond_t cond;
    struct list_node puts; /* in flight: struct object_put */
    /* struct repair: by missing shards, then by tries. */
    struct list_node repairs[OBJECT_REPAIR_DANGERS][OBJECT_REPAIR_LEVELS];
    struct repair *repair_table[OBJECT_REPAIR_BUCKETS];
    /* Under way, and in the table too; only the repair thread changes them. */
    struct list_node repairing;
    size_t repairing_count;
    uint64_t answers; /* of drives to rebuilds (object_rebuild.h) */
    /* The repair thread's: it has rebuilt since then, without a pause; the pace
     * lets it begin the next rebuild then. */
    uint64_t stretch_ms, paced_ms;
    size_t repair_count;
    size_t held_count; /* of them: only for drives that take nothing now */
    struct lost lost;
    struct pace pace;        /* of repairs and moves */
    struct list_node gets;   /* open: struct object_get */
    struct list_node copies; /* struct object_copy, the oldest first */
    uint64_t copies_begun;
    struct space_claims claims;
    atomic_bool stopping;
    pthread_t repair_thread;

    atomic_uint_least64_t doubted_ms; /* the last object_doubt_puts */
    atomic_bool leaving;              /* object_store_leave */
    atomic_size_t pooled_bytes; /* that object_bytes_new has from the pool */
    struct drive_pulse *pulse;
    struct object_mend *mend;
    struct packers *packers;
    struct pins *pins;
    atomic_uint pending; /* shard requests that drives still hold */
    struct hedges hedges;
    struct turns turns;
    atomic_ullong chunks_written, shards_missed, reads_degraded, reads_hedged,
        shards_repaired, shards_wrong, repairs_dropped, orphans_collected;
};

struct chunk_ref object_chunk_ref(const struct manifest *m, uint32_t chunk);
/* The drive of @slot of the chunk; PLACEMENT_NO_DRIVE for an unknown group. */
uint16_t object_drive(const struct object_store *s,
                      const struct chunk_ref *chunk, unsigned slot);
/* Groups of @policy within @realm, else of the store; of several ranges one at
 * random, by how many it has. Borrowed from a table. */
const struct group_range *object_groups(const struct object_store *s,
                                        struct ec_policy policy,
                                        uint32_t realm);
/* The same by the group's number. */
uint16_t object_group_drive(const struct object_store *s, uint32_t group,
                            unsigned slot);
uint32_t object_group_count(const struct object_store *s);
/* Slots of the chunk whose drives are not there now. Without the lock: drives
 * have theirs. */
uint32_t object_away_slots(struct object_store *s,
                           const struct chunk_ref *chunk);
/* What waits for drives judges its deadline by object_now_ms, which is later
 * than any deadline once the store is left, and looks at it each time that
 * object_wait returns: @ms from now, or sooner. */
uint64_t object_now_ms(const struct object_store *s);
void object_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t ms);
/* As latch_wait; false as well once the store is left. */
bool object_latch_wait(const struct object_store *s, struct latch *latch,
                       uint64_t count, uint64_t timeout_ms);
/* Waits until the pace lets @bytes be moved, and counts them. Repairs go first,
 * because they count theirs without waiting. Returns false if the store closes
 * or @go_on (may be NULL) says no meanwhile. */
bool object_pace(struct object_store *s, uint64_t bytes,
                 bool (*go_on)(void *arg, uint64_t bytes), void *arg);
/* Up, and answering. */
bool object_drive_is_well(struct object_store *s, uint16_t drive);
/* The same, but it may be full. */
bool object_drive_answers(struct object_store *s, uint16_t drive,
                          enum pulse_verb verb);
/* Returns true if @drive answers that its index has the shard, undamaged. */
bool object_has_good_shard(struct object_store *s, uint16_t drive,
                           const struct shard_key *key);
/* Every drive that is known, of this server and others; free(). */
struct peer_info *object_all_drives(struct object_store *s, size_t *count);
static inline struct shard_key chunk_key(const struct chunk_ref *c,
                                         unsigned slot)
{
    return (struct shard_key){c->id_hi, c->id_lo, (uint8_t)slot};
}

static inline unsigned shape_shards(const struct chunk_shape *shape)
{
    return (unsigned)shape->pieces + shape->m;
}
/* Slots of codec shard i (data then parity) and back: a short chunk leaves
 * slots pieces..k-1 empty. */
static inline unsigned shard_slot(const struct chunk_shape *shape, unsigned i)
{
    return i < shape->pieces ? i : i - shape->pieces + shape->k;
}
/* Returns the mask of the slots that the chunk has shards in. */
static inline uint32_t shape_slots(const struct chunk_shape *shape)
{
    return ((1u << shape->pieces) - 1) | ((1u << shape->m) - 1) << shape->k;
}
static inline unsigned slot_shard(const struct chunk_shape *shape,
                                  unsigned slot)
{
    return slot < shape->k ? slot : slot - shape->k + shape->pieces;
}

static inline uint32_t shape_shard_bytes(const struct chunk_shape *shape,
                                         unsigned shard)
{
    return geometry_shard_bytes(shape, shard_slot(shape, shard));
}
/* These two masks are of the codec's shards, not of slots. */
static inline uint32_t shape_all_shards(const struct chunk_shape *shape)
{
    return (1u << shape_shards(shape)) - 1;
}
static inline uint32_t shape_all_pieces(const struct chunk_shape *shape)
{
    return (1u << shape->pieces) - 1;
}

/* Runs a block with @i set to each bit of @mask, from the lowest on. */
#define EACH_BIT(i, mask)                                        \
    for (uint32_t rest = (mask), i;                              \
         rest != 0 && (i = (uint32_t)__builtin_ctz(rest), true); \
         rest &= rest - 1)

/* These two turn a mask of the codec's shards into one of slots, and back. */
static inline uint32_t shards_to_slots(const struct chunk_shape *shape,
                                       uint32_t shards)
{
    return (shards & shape_all_pieces(shape)) | shards >> shape->pieces
                                                              << shape->k;
}
static inline uint32_t slots_to_shards(const struct chunk_shape *shape,
                                       uint32_t slots)
{
    slots &= shape_slots(shape);
    return (slots & shape_all_pieces(shape)) | slots >> shape->k
                                                            << shape->pieces;
}

/* ---- object_mend.c ---- */

struct object_mend *object_mend_new(struct object_store *s);
void object_mend_free(struct object_mend *m);
/* Drives of this server got slots, which may not have been copied whole: look
 * once no more have come for a while. Any thread. */
void object_mend_later(struct object_store *s);
/* One of those slots was not copied, as its drive was gone: object_owed. After
 * the table has it. Any thread. */
void object_mend_came(struct object_store *s, uint32_t group, unsigned slot);
/* When that is, if the first came at @first_ms, the last at @last_ms, and a
 * walk takes @walk_ms: not put off for as long as slots move, which may be
 * days. */
uint64_t object_mend_due(uint64_t first_ms, uint64_t last_ms, uint64_t walk_ms);
/* A chunk is lost: look again in an hour. Any thread. */
void object_mend_lost(struct object_store *s);
/* Returns true while the live data is being checked. Any thread. */
bool object_mend_is_walking(struct object_store *s);
/* Returns true if the store has a mender, which has shown no recent activity.
 */
bool object_mend_is_absent(const struct object_store *s);

/* ---- object_put.c ---- */

/* Returns true if a put in doubt (object_doubt_puts) may have been
 * acknowledged, but has not queued its checks yet. Any thread. */
bool object_has_doubted_put(struct object_store *s);

/* ---- object_read.c ---- */

/* Reads a whole chunk into @out, by any means, and checks its CRC64NVME. If
 * that differs, other sets of shards are tried, and the wrong shards are queued
 * for repair. Blocks. */
int object_read_chunk(struct object_store *s, const struct chunk_ref *chunk,
                      struct object_bytes *out, struct err *err);

struct read_outcome {
    /* The result is the whole chunk although less was asked for, because a part
     * had to be decoded, and only the chunk's checksum could check that. */
    bool was_widened;
    bool was_decoded;
    /* After the read of a whole chunk, these of the codec's shards are known to
     * decode to it. The mask is 0 if the read has met a wrong shard. */
    uint32_t trusted;
};

/* The same in two steps, and for any range: ask the drives now, and later wait
 * for the bytes, or drop them. @trusted is from an earlier outcome, or 0. Start
 * gives NULL when there is no memory; with @only_pool also when the pool has
 * none to spare. */
struct chunk_read *object_read_start(struct object_store *s,
                                     const struct chunk_ref *chunk,
                                     uint32_t offset, uint32_t length,
                                     uint32_t trusted, bool only_pool);
/* Gives the memory that the drives wrote to, if it can. */
int object_read_take(struct chunk_read *r, struct object_bytes *out,
                     struct read_outcome *outcome, struct err *err);
void object_read_drop(struct chunk_read *r); /* NULL is nothing */

/* Can the drive of @slot be asked, and is its shard good? As a get of the
 * whole shard; ERR_TIMEOUT when the drive does not answer in time. Blocks. */
int object_probe_shard(struct object_store *s, const struct chunk_ref *chunk,
                       unsigned slot, struct err *err);

/* ---- object_repair.c ---- */

/* Queue the rebuilding of shards (bit mask of slots). Any thread; counts and
 * forgets what is over OBJECT_REPAIRS_MAX. */
void object_repair_queue(struct object_store *s, const struct chunk_ref *chunk,
                         uint32_t slots);
/* The same for shards that a read has found missing. It has @failed if too few
 * others were left. */
void object_repair_after_read(struct object_store *s,
                              const struct chunk_ref *chunk, uint32_t slots,
                              bool failed);
/* Queues a check that every shard of the chunk is on its drive, and the
 * rebuilding of those that are not. Any thread. */
void object_repair_suspect(struct object_store *s,
                           const struct chunk_ref *chunk);
/* Queues a comparison of all shards of the chunk (object_compare.h), and the
 * rebuilding of those that are wrong. A chunk that none of its decodings gives
 * counts as lost. Any thread. */
void object_repair_dispute(struct object_store *s,
                           const struct chunk_ref *chunk);
/* Queues what a comparison that ended with @status calls for. Any thread. */
void object_repair_after_comparison(struct object_store *s,
                                    const struct chunk_ref *chunk, int status,
                                    const struct shard_comparison *found);
/* Returns true while the chunk is disputed, or has wrong shards that are not
 * yet rewritten. Only its checksum can vouch for its bytes then. Any thread. */
bool object_repair_distrusts(struct object_store *s,
                             const struct chunk_ref *chunk);
/* Waits until that has ended or a try to end it has failed, but at most for as
 * long as a read may take. */
void object_repair_await(struct object_store *s, const struct chunk_ref *chunk);
/* Are fewer than @enough queued? Those are not counted that only wait for
 * drives which are away, full or hung, perhaps for days. Any thread. */
bool object_repair_has_room(struct object_store *s, size_t enough);
/* Add to a mask for each group the slots that queued chunks miss, but for those
 * that only wait for drives which are away. Any thread. */
void object_repair_owed(struct object_store *s, uint32_t *slots,
                        uint32_t count);
/* A chunk is about to be deleted: what is queued for it is forgotten, and what
 * is just being written for it will be deleted again. Any thread. */
void object_repair_forget(struct object_store *s, uint64_t hi, uint64_t lo);
/* The reads that have failed so far no longer show a loss. Any thread. */
void object_repair_forget_reads(struct object_store *s);
/* Tries all queued repairs now. Any thread. */
void object_repair_hurry(struct object_store *s);
/* Things have changed: try all that is queued now, and find out anew what is
 * lost. Unsolved chunks (lost.h) stay lost meanwhile. Any thread. */
void object_repair_anew(struct object_store *s);
/* Returns true if @chunk is unsolved (lost.h). Any thread. */
bool object_repair_is_unsolved(struct object_store *s,
                               const struct chunk_ref *chunk);
/* Forget chunks that were called lost and that nobody wants any more. Asks the
 * catalogue. */
void object_repair_check_lost(struct object_store *s);
void object_repair_start(struct object_store *s);
void object_repair_stop(struct object_store *s);

/* ---- object_rebuild.c ---- */

/* Rebuild and write one shard now. Blocks. */
int object_repair_shard(struct object_store *s, const struct chunk_ref *chunk,
                        unsigned slot, struct err *err);
/* Does the same for all of @slots, and fails unless all were written. The
 * shards in @postponed are missing too, but are neither read nor written. */
int object_repair_shards(struct object_store *s, const struct chunk_ref *chunk,
                         uint32_t slots, uint32_t postponed, struct err *err);

/* ---- object_gc.c ---- */

/* Delete the shards in @slots of a chunk; waits for drives that answer. */
void object_delete_shards(struct object_store *s, const struct chunk_ref *chunk,
                          uint32_t slots);
/* Have one shard deleted; does not wait, and nothing tells. */
void object_forget_shard(struct object_store *s, uint16_t drive,
                         const struct shard_key *key);

#endif
