/* shard_store.h: stores the shards of one drive.
 *
 * A drive is a folder of log-structured segments (docs/internals/DISK.md). Puts
 * and deletes are queued. One writer thread writes all waiting requests with
 * one pwritev and one fdatasync, and then calls their done(). On a shared disk,
 * a busy writer first lets its batch grow (writer_pace.h). Reads run on the
 * drive's reader threads, and check every 64 KiB block that they touch. The
 * caller owns a request, and must keep it valid until done() is called. done()
 * runs on a thread of the drive and must not block.
 *
 * Repairs and moves mark their requests as background work. Those give way to
 * the other requests, but always keep a share of the drive's time. Background
 * gets are served in the order in which they lie on the drive, so the more of
 * them wait, the fewer accesses they take.
 *
 * A drive is in one of three states:
 *   UP      It works normally.
 *   FULL    It has less than reserve_bytes free, or is unwritable. Puts get
 *           ERR_FULL, but reads and deletes work. It recovers when it can be
 *           written again.
 *   FAILED  Its folder is missing or gives I/O errors. All requests get ERR_IO
 *           with the reason. It recovers when the same drive answers again.
 *
 * Invariants:
 *   1. When a put gets done(0), its record is on stable media.
 *   2. A block is never overwritten while it holds a live, acknowledged record.
 *   3. A get never returns bytes whose checksum does not match.
 *   4. A shard disappears only through a delete. A delete that returned an
 *      error may still take effect after a restart, unless the same key was put
 *      again in the meantime.
 *   5. A crash may undo an acknowledged delete. This is harmless, because no
 *      manifest refers to the shard, so garbage collection deletes it again.
 *      If a wipe has overwritten the shard, it comes back damaged.
 *   6. No failed or short read counts as bytes, or as their absence. What could
 *      not be read intact stays on the disk until it is put again or deleted.
 *
 * While the writer's batches are small, new segment files are pre-filled with
 * zeros, because overwriting existing bytes needs no update of the file
 * system's journal. While batches are large, this step is skipped, which makes
 * large writes about a third faster.
 *
 * Threads: any; shard_store_close must be the last call.
 */
#ifndef GODWIT_NODE_SHARD_STORE_H
#define GODWIT_NODE_SHARD_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/list.h"
#include "erasure/summary.h"

struct buf;
struct drive_ops;
struct shard_examine;
struct shard_store;

/* Identifies a shard by its 128-bit chunk id (object/manifest.h) and its slot.
 */
struct shard_key {
    uint64_t hi;
    uint64_t lo;
    uint8_t slot;
};

#define SHARD_BLOCK ((uint32_t)65536)
#define SHARD_BYTES_MAX ((uint32_t)8 << 20)

/* A smaller difference in size is not worth moving data for. */
#define DRIVE_GROWTH_PERCENT 5

static inline bool drive_is_larger(uint64_t size, uint64_t than)
{
    return size > than + than / (100 / DRIVE_GROWTH_PERCENT);
}

enum drive_state { DRIVE_UP, DRIVE_FULL, DRIVE_FAILED };

struct shard_store_options {
    const char *path; /* the drive's folder; created if missing */
    /* The drive's id, stored in the folder and checked at open. */
    uint16_t drive;
    /* The cluster's id; a drive of another cluster is refused. */
    uint8_t cluster[16];
    /* The size of new segments. With 0, it is chosen from the disk's size. */
    uint64_t segment_bytes;
    uint64_t reserve_bytes;  /* free space below which puts are refused */
    unsigned reader_threads; /* 0: 2 */
    /* How often the background scrub checks each shard. The value 0 disables
     * the scrub. */
    uint64_t scrub_interval_ms;
    /* The rate limit of compaction. 0 means 64 MiB/s. */
    uint64_t compact_bytes_per_s;
    /* The store normally pre-fills new segment files with zeros, which speeds
     * up small writes. It skips that step while its batches of writes average
     * at least this many bytes (a moving average). 0 means 32 KiB. */
    uint64_t bulk_bytes;
    /* A drive with fewer segments keeps no cache of their footers, because a
     * start reads them soon enough. 0 means 256. */
    uint32_t cache_from_segments;
    /* For so long, a start compares segments with that cache. Of the rest it
     * takes a sample. */
    uint64_t confirm_ms;
    /* The opening is given up after so many steps (base/threads/patience.h)
     * without progress. With 0, it is never given up. */
    unsigned patience_steps;
    /* The file operations to use, which must stay valid. NULL means the
     * system's own. */
    const struct drive_ops *ops;
    /* An optional callback that decides whether an empty folder may be
     * initialized as this drive. It may run on any of the drive's threads. As
     * long as the callback returns an error, the folder stays empty and the
     * drive is FAILED with that error as the reason. The callback may give the
     * drive another id by changing *@drive. If the callback is NULL, an empty
     * folder is always initialized. */
    int (*may_make)(void *arg, const char *path, uint16_t *drive,
                    struct err *err);
    void *arg;
};

/* Opens a drive, or creates an empty one, and starts its threads. An unusable
 * folder is not an error: the drive opens as FAILED and recovers when it can.
 * So does a drive that hangs. Returns ERR_MISMATCH if the folder belongs to
 * another drive or cluster, ERR_VERSION if a newer Godwit wrote it, and
 * ERR_LOCKED if another process uses it. */
int shard_store_open(const struct shard_store_options *options,
                     struct shard_store **out, struct err *err);
/* Finishes the queued requests and closes the drive. Returns false if its
 * opening still hangs: then it stays in memory, and may yet call may_make. */
bool shard_store_close(struct shard_store *s);
/* Closes the files of a working drive soon, so that its disk can be unmounted.
 * The drive is FAILED until it has left its folder, and then recovers as usual.
 */
void shard_store_release(struct shard_store *s);

/* The CRC32C of a shard's bytes, taken where they were known to be right. It
 * travels with them, so that a bit that flips on the way is noticed. */
struct shard_checksum {
    bool is_known;
    uint32_t crc32c;
};

struct shard_put {
    struct shard_key key;
    uint32_t group; /* placement group */
    /* The shard's bytes, which must stay valid until done() is called.
     * Page-aligned memory is fastest. */
    const void *data;
    uint32_t length; /* 1..SHARD_BYTES_MAX */
    /* If the bytes differ from a known checksum, the put gets ERR_IO. */
    struct shard_checksum checksum;
    /* True if the put is part of an operation that frees space. Such a put may
     * use the drive's reserved free space (reserve_bytes). */
    bool frees;
    bool background;
    void (*done)(struct shard_put *p, int status, const struct err *err);
    struct list_node node; /* private */
    uint64_t turn;         /* private */
};

struct shard_get {
    struct shard_key key;
    uint32_t offset; /* within the shard */
    uint32_t length;
    void *out; /* filled before done(0) */
    /* Of the bytes in @out, once they are read. It is known at least if they
     * are the whole shard, and were not read @unchecked. */
    struct shard_checksum checksum;
    /* Set this to true if the caller verifies the bytes itself.
     * shard_store_get_now then skips its own checksum test. */
    bool unchecked;
    bool background;
    void (*done)(struct shard_get *g, int status, const struct err *err);
    struct list_node node;
    uint64_t place;                /* private */
    struct shard_examine *examine; /* private; NULL in the caller's gets */
};

/* What stands for a shard's bytes when the shards of a chunk are compared. */
struct shard_digest {
    uint32_t length;
    uint64_t crc64; /* CRC64NVME */
    struct summary summary;
    /* True if the checksum of every block is the CRC32C of zeros. */
    bool may_be_zeros;
};

struct shard_examine {
    struct shard_key key;
    /* If this is true, only the record's header is read and checked. The
     * digest's crc64 and summary are then zero. */
    bool only_header;
    struct shard_digest digest; /* filled before done(0) */
    void (*done)(struct shard_examine *e, int status, const struct err *err);
    struct shard_get get; /* private */
};

struct shard_delete {
    struct shard_key key;
    void (*done)(struct shard_delete *d, int status, const struct err *err);
    struct list_node node;
    uint64_t turn; /* private */
};

/* Queues a put, which replaces any shard with the same key. done() can get
 * ERR_FULL (no space), ERR_IO (the drive failed), ERR_NOMEM (no memory), or
 * ERR_LIMIT (the shard exceeds SHARD_BYTES_MAX, or does not fit in one segment
 * file). If the queue is full, done(ERR_BUSY) is called at once on the caller's
 * thread. */
void shard_store_put(struct shard_store *s, struct shard_put *p);
/* Queues a read. done() can get ERR_NOT_FOUND (no such shard), ERR_CORRUPT (the
 * shard is damaged), ERR_RANGE (the range is outside the shard), ERR_IO (the
 * drive failed) or ERR_BUSY (the queue is full). */
void shard_store_get(struct shard_store *s, struct shard_get *g);
/* Tries to read from the page cache, on the caller's thread and without waiting
 * for a disk. It never calls @g->done. Returns true if the bytes were cached
 * and are intact. If it returns false, @g->out is undefined and no error is
 * reported, and the caller should fall back to shard_store_get. */
bool shard_store_get_now(struct shard_store *s, struct shard_get *g);
/* Queues background work that reads a whole shard from the disk, past the
 * system's cache, checks every block, and gives only its digest. Damage is
 * noted as the scrub notes it. done() can get the errors of a get, and
 * ERR_NOMEM. A request that waits takes no memory for the shard's bytes. */
void shard_store_examine(struct shard_store *s, struct shard_examine *e);
/* Queues a delete. A missing key is not an error. */
void shard_store_delete(struct shard_store *s, struct shard_delete *d);

struct shard_info {
    struct shard_key key;
    uint32_t group;
    uint32_t length;
    /* True if the shard was found damaged, and has not been put again since.
     * This is set only for local drives. */
    bool damaged;
};

/* Lists up to @max shards in key order, and returns their number. The list
 * starts after the key @after, or at the first key if @after is NULL. It
 * includes every shard whose put was acknowledged, and may also include shards
 * whose put was not. */
size_t shard_store_list(struct shard_store *s, const struct shard_key *after,
                        struct shard_info *out, size_t max);
/* Looks up a shard. Returns false if the drive does not have it. */
bool shard_store_stat(struct shard_store *s, const struct shard_key *key,
                      struct shard_info *out);
/* Reads a whole shard and checks every block. Returns ERR_NOT_FOUND if the
 * shard is missing, ERR_CORRUPT if it is damaged, and ERR_IO if it cannot be
 * read. The call blocks. */
int shard_store_verify(struct shard_store *s, const struct shard_key *key,
                       struct err *err);

/* The drive keeps one small note for the layers above (node/drive_note.h). */
struct shard_note {
    /* Changes whenever the drive's folder is opened, because it may then be
     * another copy of the drive. It is never 0. */
    uint64_t attachment;
    bool was_empty; /* the drive had no shards at that time */
};
/* Describes the note and, unless @bytes is NULL, appends it there. Returns
 * false if the drive has failed. */
bool shard_store_note(struct shard_store *s, struct shard_note *out,
                      struct buf *bytes);
/* Replaces the note, unless the @attachment has changed. The call does not
 * block. The note is written before any shard that is put later, and before the
 * drive is closed. It survives a power cut only with @sync. */
void shard_store_set_note(struct shard_store *s, uint64_t attachment,
                          const struct buf *bytes, bool sync);

struct shard_store_stats {
    enum drive_state state;
    char reason[ERR_TEXT_SIZE]; /* why the drive is FULL or FAILED */
    uint16_t drive;
    uint64_t shards;
    /* The total size of the shards that the drive currently stores, in
     * bytes. */
    uint64_t live_bytes;
    /* The disk space, in bytes, of the segment files that contain records. */
    uint64_t used_bytes;
    uint64_t free_bytes; /* of the file system; 0 if the drive has failed */
    uint64_t size_bytes; /* likewise */
    uint64_t segments;
    uint64_t puts, gets, deletes, syncs;
    uint64_t corrupt; /* damaged blocks ever found on this disk */
    uint64_t scrubbed_bytes;
    uint64_t compacted_bytes;
    /* These two are as in base/files/disk.h, and stay when the drive fails. */
    uint64_t disk;
    uint64_t file_system;
    /* How many working drives, of any server, are on that file system, and this
     * drive's part of @free_bytes. The part is 0 if the drive has failed or is
     * unwritable. peers.h sets both. */
    uint64_t sharing;
    uint64_t room_bytes;
    uint64_t reserve_bytes; /* of @free_bytes, what puts may not use */
    uint64_t write_age_ms;  /* since a write last succeeded; 0: none has */
    /* The time since the last complete scrub began or, if there was none, since
     * the first one began. */
    uint64_t scrub_age_ms;
    uint8_t scrub_percent; /* of the pass that is under way */
    /* The drive is FULL because it is read-only, or writing is not permitted.
     */
    bool unwritable;
    /* The remaining fields are set only for local drives. */
    /* Like @size_bytes, but steady: it follows only a growth by more than
     * DRIVE_GROWTH_PERCENT, or another disk, and stays when the drive fails. */
    uint64_t steady_size_bytes;
    uint64_t attachment;  /* as in struct shard_note */
    uint64_t wiped_bytes; /* overwritten by shard_store_wipe since startup */
    uint64_t waiting;     /* queued puts, gets and deletes */
};

void shard_store_stats(struct shard_store *s, struct shard_store_stats *out);
/* Returns the memory that the drive's index takes. */
size_t shard_store_index_bytes(struct shard_store *s);
/* Returns the drive's state. This is cheaper than shard_store_stats. */
enum drive_state shard_store_state(struct shard_store *s);
uint16_t shard_store_drive(const struct shard_store *s);
/* Returns the drive's file system, or 0 if the drive has failed. */
uint64_t shard_store_file_system(struct shard_store *s);

struct shard_store_losses {
    /* How often the drive's folder was opened, which happens at the start and
     * after each failure. Any shard may be gone after an opening. */
    uint64_t opens;
    uint64_t damaged; /* shards that are known to be damaged */
};
struct shard_store_losses shard_store_losses(struct shard_store *s);

const char *shard_store_path(const struct shard_store *s);

/* Registers the callback @fn, which is called on a thread of the drive when a
 * read, a scrub or a compaction finds a damaged shard for the first time. @fn
 * must not call any function of the shard store. Once shard_store_on_bad has
 * returned, the previously registered callback is no longer called. */
void shard_store_on_bad(struct shard_store *s,
                        void (*fn)(void *arg, const struct shard_info *bad),
                        void *arg);

/* Starts to remove, from all files of the drive, the bytes of every shard that
 * has been deleted or replaced so far. The work is done in the background, at
 * the rate of compaction. A wipe that is still running starts over. */
void shard_store_wipe(struct shard_store *s);
/* Returns false while the wipe is running. Otherwise *@status is 0 if the bytes
 * are gone for good, or the error that ended the wipe. */
bool shard_store_wipe_ended(struct shard_store *s, int *status,
                            struct err *err);

#endif
