/* shard_store_private.h: what the files of the shard store share.
 *
 * Threads of a drive, and who may do what:
 *   writer  appends to the active segment, applies to the index, calls done()
 *           of puts and deletes                           (shard_writer.c)
 *   reader  several; gets                                 (shard_reader.c)
 *   sweep   background gets and examinations, while there are some
 *                                                         (shard_sweep.c)
 *   supply  zeroes ahead of the writer, makes segments, watches the free
 *           space                                         (segment_supply.c)
 *   keeper  footers and their cache, compaction, wipes, scrub; notices a lost
 *           folder; takes a failed drive down and brings it up again (keeper.c)
 *
 * One mutex guards all fields but the constant ones; no I/O is done under it.
 * A thread that does I/O on the volume says so first (writer_busy,
 * supply_busy, gets_busy), and the keeper, who alone replaces the volume,
 * waits until none is busy. What a busy thread may rely on without the lock:
 * the volume and its segments stay; the active segment's tail is the
 * writer's.
 *
 * Ownership of a segment's files: writer handle: writer and supply while
 * ACTIVE, keeper from RETIRED on, once growing is false. reader handle: who
 * holds a ref.
 */
#ifndef GODWIT_NODE_SHARD_STORE_PRIVATE_H
#define GODWIT_NODE_SHARD_STORE_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/buf.h"
#include "base/files/disk.h"
#include "node/drive_note.h"
#include "node/recovery.h"
#include "node/volume.h"

#define QUEUE_MAX 16384     /* puts, deletes and gets that may wait */
#define READERS_MAX 64      /* threads */
#define OPEN_READERS_MAX 64 /* segments kept open for gets */
#define READER_SPARES_MAX 4 /* kept between gets by threads of others */
#define FREE_SEGMENTS_KEPT 2
#define RESERVE_CHECK_MS 1000
#define PROBE_MS 1000
#define IDLE_MS 2000
#define PATIENCE_MS 300 /* of background work, before it takes a turn */
#define TOLERATE_AFTER \
    3 /* openings that failed, before bad places are skipped */

enum supply_demand { SUPPLY_NONE, SUPPLY_GROW, SUPPLY_SEGMENT };
enum sweeper_state { SWEEPER_NONE, SWEEPER_RUNS, SWEEPER_ENDED };

/* A record that compaction writes again. */
struct shard_copy {
    struct segment *from;
    struct segment_entry entry;   /* as it stands in @from */
    struct record_header *header; /* of a shard; its block_crc are kept */
    const uint8_t *data;          /* of a shard */
    void (*done)(struct shard_copy *c, int status);
    void *arg;
    struct list_node node;
};

/* The keeper alone changes it. Times that are from before the machine started
 * wrap around, so only their differences mean anything. */
struct scrub {
    struct shard_key at;  /* the last key that this pass has come by, */
    bool has_begun;       /* if there is one */
    struct shard_key end; /* the last key when this pass began */
    uint64_t round_ms;    /* when the last round was */
    uint64_t pass_ms;     /* when the pass over all shards began, ... */
    uint64_t passed_ms;   /* ... and the last that ended */
    uint64_t pass_bytes;  /* that this pass has covered, */
    uint64_t total_bytes; /* of so many */
    uint64_t ahead_bytes; /* by which the last round exceeded what was due */
    uint64_t owed_bytes;  /* that were due, but for which it had no time */
    uint64_t loaded_ms, saved_ms;
    uint64_t rested_ms; /* since then the keeper has done other things */
    bool unsaved;
};

struct reader;
struct sweep;

struct shard_store {
    /* Constant. */
    const struct drive_ops *ops;
    char *path;
    _Atomic uint16_t drive; /* changes only where an empty folder is made one */
    uint8_t cluster[16];
    uint64_t segment_bytes_option;
    uint64_t reserve_bytes;
    unsigned reader_threads;
    uint64_t scrub_interval_ms;
    uint64_t compact_bytes_per_s;
    uint64_t bulk_bytes;
    uint32_t cache_from_segments;
    uint64_t confirm_ms;
    int (*may_make)(void *arg, const char *path, uint16_t *drive,
                    struct err *err);
    void *may_make_arg;

    pthread_mutex_t mutex; /* guards all below */
    enum drive_state state;
    char reason[ERR_TEXT_SIZE];
    struct volume *volume;  /* NULL while FAILED */
    uint64_t segment_bytes; /* of new segments */
    uint64_t free_bytes, size_bytes;
    uint64_t
        refused_bytes; /* that last did not fit; it is FULL until they do */
    struct disk disk;  /* as it was when it was opened or enlarged */
    bool unwritable;   /* why it is FULL */

    struct list_node puts, background_puts, deletes, copies;
    size_t waiting;            /* puts and deletes not done */
    size_t background_waiting; /* of them */
    uint64_t turn;
    bool writer_stop, writer_busy;
    bool retire_asked;    /* end the active segment after this batch */
    uint64_t batch_bytes; /* of the writer's batches lately, a running mean */
    pthread_cond_t writer_cond;

    struct shard_note noted;
    struct buf note;
    bool note_changed, note_sync;
    struct drive_note note_file; /* the writer's while it is busy */

    struct list_node gets;
    size_t gets_waiting;
    unsigned gets_busy;
    struct reader *spares; /* for gets by threads of others */
    unsigned spare_count;
    bool readers_stop;
    pthread_cond_t reader_cond;

    struct list_node sweep, next_sweep; /* of background gets, by place */
    size_t background_gets;             /* of gets_waiting */
    enum sweeper_state sweeper_state;
    pthread_cond_t sweep_cond;

    enum supply_demand demand;
    bool demand_inner; /* of deletes and compaction: may use the reserve */
    uint64_t demand_end;
    int denied; /* the answer to the last demand */
    struct err denied_err;
    bool supply_stop, supply_busy;
    struct segment *growing;
    pthread_cond_t supply_cond;   /* there is a demand */
    pthread_cond_t supplied_cond; /* it was answered */

    bool opening;      /* the keeper opens the folder for the first time */
    bool late;         /* shard_store_open has stopped waiting for that */
    int refusal;       /* its error, if that ends shard_store_open */
    atomic_uint steps; /* of its progress; needs no lock */
    bool released;     /* and still in its folder */
    bool keeper_stop;
    bool compact_asked;         /* by a test, which waits for it */
    uint64_t copied_in_vain_ms; /* when compaction last had to give up; or 0 */
    uint64_t choose_at_ms;      /* when compaction next looks at all segments */
    unsigned failed_opens;      /* in a row */
    /* When store_can_read_more tries next, and how long it waited last. */
    uint64_t reread_at_ms, reread_pause_ms;
    bool owes_folder; /* may_make has refused to create it so far */
    uint32_t watched; /* the next segment whose file is looked at */
    pthread_cond_t keeper_cond;
    pthread_cond_t quiet_cond; /* a busy flag fell, a ref went, a round ended */

    void (*on_bad)(void *arg, const struct shard_info *bad);
    void *on_bad_arg;
    struct scrub scrub;
    uint64_t probe_ms;  /* when the folder was last looked at */
    uint64_t client_ms; /* when a put or get came that was no background work */
    uint64_t write_ms;  /* when something was last put or deleted */
    uint64_t written_ms; /* when any write last succeeded; or 0 */

    uint64_t count_puts, count_gets, count_deletes, count_syncs;
    uint64_t count_corrupt, count_scrubbed, count_compacted, count_wiped;
    uint64_t saved_corrupt; /* the part of count_corrupt that is on the disk */

    pthread_t writer, supply, keeper, sweeper;
    pthread_t readers[READERS_MAX];
};

void *writer_main(void *arg);
void *reader_main(void *arg);
void *supply_main(void *arg);
void *keeper_main(void *arg);

/* The drive does not work any more; the first reason stays. Takes the lock. */
void store_fail(struct shard_store *s, const struct err *why);
/* The same, lock held. */
void store_fail_locked(struct shard_store *s, const struct err *why);
/* Unless it has failed, the drive takes puts (DRIVE_UP, "") or takes none
 * (DRIVE_FULL) for @reason. Lock held. */
void store_become(struct shard_store *s, enum drive_state state,
                  const char *reason);
/* Returns ERR_FULL and the reason if the drive is unwritable. No lock held. */
int store_check_writable(struct shard_store *s, struct err *err);
/* Does an error mean that the drive does not work? Not so when it is full, nor
 * when this process alone is short of something. */
bool store_is_fatal(int status);
/* ERR_IO and the reason, lock held. */
int store_failed(struct shard_store *s, struct err *err);

/* Returns an error unless the drive's path still leads to the folder that was
 * opened. Another disk may have been mounted there, whose files have the same
 * names. So whatever is changed or removed by its name needs this check. The
 * caller is the keeper or a busy thread, and holds no lock. */
int store_check_folder(struct shard_store *s, struct err *err);
/* Opens the file of @g to change it, and then makes that check. */
int store_open_segment(struct shard_store *s, const struct segment *g,
                       struct drive_file **out, struct err *err);

/* Returns ERR_IO if @file has fewer than @bytes. Call it before a segment is
 * extended, which would hide that somebody has truncated it. */
int store_check_length(struct shard_store *s, struct drive_file *file,
                       uint64_t bytes, struct err *err);

/* read_errors.c. Keeper, no lock held, while the drive is opened: fills @bytes
 * from the start of its small file @name. What the file lacks is left as it is,
 * and so is everything if there is no such file. */
int store_read_small_file(struct shard_store *s, const char *name,
                          struct iovec bytes, struct err *err);
/* Returns true if the opening has failed so often that it now goes on without
 * what it cannot read. */
bool store_tolerates(const struct shard_store *s);
/* Returns the @status of reading the file @name, or logs it and returns 0 if
 * the opening goes on without that file. */
int store_tolerate(struct shard_store *s, const char *name, int status,
                   struct err *err);
/* Keeper, no lock held: returns true if a part of a segment that the opening
 * could not read can be read now. It tries at growing intervals. */
bool store_can_read_more(struct shard_store *s);

/* Zeroing and new files go this far ahead at a time. */
uint64_t supply_step(const struct shard_store *s);
/* They go only this far if the space comes from the reserve. */
uint64_t supply_borrowed_step(const struct shard_store *s);
/* Keeper: unlink free segments over @keep. */
void supply_trim(struct shard_store *s, unsigned keep);
/* Keeper, lock held but let go for I/O: unlinks and forgets @g, which is on the
 * free list. */
int supply_remove(struct shard_store *s, struct segment *g, struct err *err);

/* shard_note.c. When the folder is opened, no lock held: reads the note of @v's
 * drive. */
int note_attach(struct shard_store *s, const struct volume *v, struct err *err);
/* Writer, lock held but let go for I/O: writes the note if it has changed,
 * and returns whether it had. */
bool note_flush(struct shard_store *s);

/* Beside error codes: the batch must be written before it takes more. */
#define BATCH_FLUSH (-1)

struct room_need {
    uint64_t batch_end; /* its offset in the segment; 0 if the batch is empty */
    uint32_t span;      /* of the next record */
    uint32_t entries;   /* of the batch with that record, for the footer */
    bool inner; /* a delete, compaction or put that frees may use the reserve */
};
/* writer_room.c. Writer, no lock held: makes sure that the active segment has
 * room, and gives that segment. Returns 0, BATCH_FLUSH or an error. */
int writer_room(struct shard_store *s, const struct room_need *need,
                struct segment **out, struct err *err);
/* Lock held: end the active segment; the keeper gives it a footer. */
void writer_retire(struct shard_store *s);
/* Write the footers of retired segments. */
void keeper_seal_retired(struct shard_store *s);
/* Keeper, no lock held: recovery_confirm, which must precede any write to a
 * sealed segment. If the file is another one, the drive fails, and is opened
 * again without the cache. */
int keeper_confirm(struct shard_store *s, struct segment *g, struct err *err);
/* Sleep, with housekeeping, until @ms passed or the keeper must end or the
 * drive failed; false then. */
bool keeper_pause(struct shard_store *s, uint64_t ms);

/* shard_sweep.c. Lock held: queues a background get. Returns false if it is for
 * the readers instead, who need no access to say that a shard is missing. */
bool sweep_add(struct shard_store *s, struct shard_get *get);
/* Like reader_read_all, on the sweep's thread. */
int sweep_read(struct sweep *w, struct drive_file *file,
               const struct iovec *iov, int count, uint64_t offset,
               struct err *err);
/* Waits for the queued gets, once readers_stop is set. */
void sweep_stop(struct shard_store *s);

/* What one thread needs to serve gets; it reads through @sweep unless NULL. */
struct reader *reader_new(struct shard_store *s, struct sweep *sweep);
void reader_free(struct reader *r);
/* Lock held but let go: serves a get that was queued, and calls its done(). */
void reader_answer(struct reader *r, struct shard_get *get);
size_t bytes_of_iov(const struct iovec *iov, int count);
/* Fills all of @iov; a file that is too short gives ERR_CORRUPT. */
int reader_read_all(struct shard_store *s, struct drive_file *file,
                    const struct iovec *iov, int count, uint64_t offset,
                    struct err *err);
/* Keeper, lock held: waits for the gets that are reading @g now, but not for
 * later ones. */
void reader_wait_for_gets(struct shard_store *s, struct segment *g);
/* At the end of the store. */
void reader_free_spares(struct shard_store *s);

/* Where a shard is; the segment has a ref. */
struct found {
    struct segment *g;
    struct segment_entry e;
    uint64_t turn;
};
/* Lock held: looks up a shard, and takes a ref on success. */
int reader_find(struct shard_store *s, const struct shard_key *key,
                struct found *out, struct err *err);
void reader_unref(struct shard_store *s, const struct found *f); /* lock held */
bool reader_header_is_of(const struct record_header *h, const struct found *f);
/* Call this after a failed read, with no lock held. It returns 0 if the drive
 * still answers, so that only one place is bad. */
int reader_check_drive(struct shard_store *s);

/* record_check.c. A whole record in memory. */
struct record_bytes {
    uint8_t *pages; /* mem_pages_free(pages, span) */
    uint32_t span;
    struct record_header header;
};
void record_bytes_free(struct record_bytes *r);

/* Reads the record of @e in @g, which has a ref or is the caller's, past the
 * cache, and gives it only if it is intact. Returns ERR_CORRUPT for wrong
 * checksums or a short file, and ERR_IO for a failed read. After either, the
 * shard is marked as damaged, or the drive has failed. ERR_BUSY and ERR_NOMEM
 * say nothing about the shard. */
int record_read(struct shard_store *s, struct segment *g,
                const struct segment_entry *e, struct record_bytes *out,
                struct err *err);

/* Does the same for a key, and drops the bytes. Wrong checksums mark the shard
 * only with @report. */
int record_verify(struct shard_store *s, const struct shard_key *key,
                  bool report, struct err *err);

/* Lock held but let go: fills the digest of @e, reading through @sweep unless
 * that is NULL. The caller is counted in gets_busy. */
int record_examine(struct shard_store *s, struct sweep *sweep,
                   struct shard_examine *e, struct err *err);

/* The record @e of @g is damaged. Unless its shard was put again during the
 * read, this marks the shard and, if that is new, calls the callback of
 * shard_store_on_bad. Takes the lock. */
void store_report_bad(struct shard_store *s, const struct segment *g,
                      const struct segment_entry *e);
/* Marks the shards that were known to be damaged when @v was last open. */
int damage_load(struct shard_store *s, struct volume *v, struct err *err);
/* Keeper, no lock held: reads the drive's count of damaged blocks. A drive that
 * @is_new inherits nothing from the disk that it replaces. */
int damage_load_count(struct shard_store *s, bool is_new, struct err *err);
/* Makes new marks and the count durable. If that fails, the next call tries
 * again. Only the keeper may call this function. */
void damage_save(struct shard_store *s);

/* Returns how much background work reads or writes with one call. Lock held. */
size_t store_piece_bytes(const struct shard_store *s);

/* Nothing was put or deleted for a while. Lock held. */
bool store_idle(const struct shard_store *s);

/* Empty one segment if it is time to; true when one was emptied. @asked: as if
 * idle, and at full speed. */
bool compact_round(struct shard_store *s, bool asked);
/* Empties the sealed segment @g, which may be gone afterwards. Returns
 * ERR_CORRUPT if it stays for a shard that is damaged or cannot be read. */
int compact_segment(struct shard_store *s, struct segment *g, struct err *err);
/* Does one step of shard_store_wipe. Returns false if there was none to do. */
bool wipe_round(struct shard_store *s);
bool wipe_is_wanted(const struct shard_store *s); /* lock held */
/* Keeper, no lock held: goes on where the drive's scrub had stopped. @v is the
 * volume that is about to be used. */
int scrub_load(struct shard_store *s, struct volume *v, struct err *err);
/* Writes that place down if it has changed. Failures only cost progress. */
void scrub_save(struct shard_store *s);
/* Reads what is due. Unless it is @asked by a test, it stops when its turn is
 * over, and then returns true. */
bool scrub_round(struct shard_store *s, bool asked);
/* Lock held: an examination has found the whole record @f intact. */
void scrub_note_examined(struct shard_store *s, const struct found *f);
uint8_t scrub_percent(const struct shard_store *s); /* lock held */

#endif
