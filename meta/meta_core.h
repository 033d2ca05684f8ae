/* meta_core.h: struct meta, for the files that run it.
 *
 * The life of a proposal:
 *
 *     any thread    meta_propose: checked, queued
 *     loop          pump: all at hand become one entry of the log
 *     log writer    all entries at hand: one pwrite, one fdatasync; meanwhile
 *                   they go to the others
 *     loop          a majority has stored it: handed to the apply thread
 *     apply thread  all entries at hand in one transaction -> COMMIT -> done()
 *
 * A few entries are in the log's hands at a time; what comes meanwhile is the
 * next one. Log, network and apply thread hold the same bytes (raft_entry.h).
 *
 * Threads: the struct says which on each part.
 */
#ifndef GODWIT_META_META_CORE_H
#define GODWIT_META_META_CORE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/threads/latch.h"
#include "base/threads/loop.h"
#include "base/threads/workers.h"
#include "meta/apply/meta_apply.h"
#include "meta/command/partition.h"
#include "meta/meta.h"
#include "meta/meta_copy.h"
#include "meta/meta_net.h"
#include "meta/raft/driver.h"
#include "meta/raft/raft_store.h"

#define META_MAGIC 0x6174656du
#define META_EXPORT_FILE "export.out" /* while meta_export_base runs */
/* Bytes logged and not yet applied; above it nothing more is proposed. */
#define META_BEHIND_BYTES_MAX (16u << 20)
#define META_PROGRESS_MS 10000 /* between two lines of progress in the log */

struct db_watch;
struct meta_fed;
struct meta_readers;
struct meta_repair;
struct meta_shrink;
struct read_stop;

/* The partitions of one catalogue. The struct meta that callers have is then
 * none of them: it has this as groups, and nothing else. */
struct meta_groups {
    unsigned count;
    atomic_uint format;      /* of the cluster (meta/format.h) */
    pthread_mutex_t shadows; /* one change of a bucket at a time */
    uint64_t settled;        /* meta_access_revision when all shadows agreed */
    uint64_t settled_id;     /* tickets below are of before */
    /* The janitor's: entries of each audit log that the first has, too. */
    uint64_t gathered[META_PARTITIONS_MAX];
    struct meta *group[];
};

/* An entry on its way to the apply thread. */
struct meta_entry {
    struct meta_entry *next;
    uint64_t index;
    struct raft_entry *logged; /* a reference; NULL: none */
    const void *data;          /* its commands; NULL: nothing to apply */
    size_t len;
    struct meta_proposal *proposals; /* NULL when replayed */
    size_t count;
};

/* meta_feed.h. Call its two functions with apply_mutex held. */
struct meta_feed {
    struct meta_fed *first, *last;
    size_t bytes, bytes_max;
};
void meta_feed_add(struct meta_feed *feed, const struct meta_entry *list);
void meta_feed_break(struct meta_feed *feed);

/* Who wants to know, on the apply thread, that something was applied. */
struct meta_watch {
    void (*fn)(void *arg); /* NULL: nobody */
    void *arg;
    uint64_t told; /* of the changes in struct meta_apply */
};
/* @fn NULL: nobody any more. Of partition @one. */
void meta_watch_set(struct meta *one, struct meta_watch *w,
                    void (*fn)(void *arg), void *arg);

struct meta {
    unsigned magic;
    struct meta_groups *groups; /* above partitions; NULL: it is one */
    unsigned partition;
    struct meta_groups *of; /* those that it is one of; NULL: alone */
    char *dir;
    char *db_path;
    struct db_watch *damage;
    uint64_t reserve_bytes; /* to stay free */
    uint64_t keep_bytes;    /* to be in meta_reserve.h */
    uint32_t snapshot_entries, trailing_entries, trailing_bytes;
    uint64_t kept_bytes, patience_ms; /* as in struct meta_options */
    struct meta_readers *readers;
    struct workers *keeper;
    struct metric_histogram *commit_seconds;
    struct net *net;            /* NULL: alone */
    struct meta_net *net_calls; /* NULL: alone */
    struct meta_copy *copy;     /* NULL: alone */
    struct meta_shrink *shrink;
    struct meta_repair *repair;
    uint32_t server;
    char *address;
    bool join;
    bool look_only;
    struct meta_witness witnessed;
    /* meta_era.h; what we say to others, and what the database is of. */
    atomic_uint_least64_t era, db_era;

    /* Any thread, under queue_mutex. */
    pthread_mutex_t queue_mutex;
    struct meta_proposal *queue, **queue_tail;
    size_t queue_count, queue_bytes;
    size_t flying_count, flying_bytes; /* of commands in flights */
    bool closing;
    struct loop_call pump_call;
    atomic_int room;     /* enum meta_room */
    struct err room_why; /* under apply_mutex */
    atomic_bool filling; /* the reserve */
    atomic_uint format;  /* of the cluster, if there are no partitions */
    atomic_bool backing_up;
    _Atomic(enum raft_fitness) fitness; /* meta_fitness.h */
    _Atomic uint64_t stalled_ms;
    atomic_bool clock_outvoted;
    pthread_mutex_t export_mutex;  /* guards META_EXPORT_FILE */
    struct raft_tap *_Atomic tap;  /* meta_export_log; or NULL */
    _Atomic uint64_t export_clean; /* meta_export_clean */

    /* The loop's. */
    struct loop *loop;
    pthread_t loop_thread;
    struct raft_store *store;
    struct raft_driver *driver;
    struct loop_timer tick;
    bool leading; /* as the last tick saw it */
    /* In the log's hands, by index. */
    struct meta_entry *flights, **flights_tail;
    unsigned flight_count;
    uint64_t given; /* index of the last entry that was committed */
    unsigned idle_ticks;
    uint64_t room_ms;              /* when the reserve was looked at */
    uint64_t free_bytes, db_bytes; /* as meta_room_check last saw them */
    uint64_t kept_upto;   /* older entries are in files for who lags; or 0 */
    uint64_t lag_said_ms; /* when this member's own lag was logged */
    bool many_files;      /* of the log, from earlier starts */
    uint64_t forgetting;  /* index: the log was told to forget what is before */
    uint64_t forget_upto; /* the log's last entry at that time */
    uint64_t forget_ms;   /* and that time */
    bool erasing;         /* snapshots leave nothing up to forget_upto */
    uint64_t aside_ms;    /* a catalogue that was set aside was seen; 0: none */
    struct loop_call close_call;
    struct loop_timer close_timer;
    bool raft_closed;
    struct member_change *change; /* under way */
    struct handover *handover;    /* under way */

    /* The apply thread's. */
    pthread_t apply_thread;
    struct meta_db db;
    struct meta_apply apply;
    uint64_t replay_end; /* index of the last entry of an earlier process */
    struct meta_result results[COMMAND_BATCH_MAX];

    /* Between loop, apply thread and keeper, under apply_mutex. */
    pthread_mutex_t apply_mutex;
    pthread_cond_t apply_more; /* the apply thread waits */
    pthread_cond_t apply_done; /* others wait for applied */
    struct meta_entry *entries, **entries_tail;
    struct meta_proposal *refused, **refused_tail;
    size_t behind_bytes;     /* handed over, not yet applied */
    uint64_t handed;         /* index of the last entry handed over */
    uint64_t applied;        /* ... of the last one done */
    struct read_stop *stops; /* meta_stops.h */
    /* meta_repair.h. Any thread may read @stalled without the lock. */
    atomic_bool stalled;
    uint64_t dropped; /* index of the last entry not applied for that */
    bool has_sums;    /* the database has checksums */
    char copying[META_COPYING_MAX]; /* as in struct meta_stats */
    uint64_t leader_commit;         /* as in struct raft_core_view */
    uint32_t awaited;               /* as in struct meta_stats */
    uint64_t awaited_ms;
    struct meta_feed feed;
    struct meta_state shown;
    uint64_t shown_commands, shown_entries;
    uint64_t shown_ms; /* clock_mono_ms when those last grew; or 0 */
    _Atomic uint64_t access_revision; /* meta_user.h */
    _Atomic uint64_t clock_ms;        /* those of shown */
    _Atomic uint64_t latest_ms;
    struct meta_watch on_events;         /* meta_event.h */
    struct meta_watch on_layout;         /* meta_cluster.h */
    struct meta_watch on_move;           /* meta_timeline.h */
    const char *_Atomic changes_refused; /* why; NULL: they are accepted */
    struct meta_watch on_owed;           /* meta_link.h */
    uint64_t term;
    bool is_leader;
    uint32_t leader_server;
    uint64_t leaderless_since_ms; /* 0: one is heard */
    uint64_t forgot_since_ms;     /* 0: it may vote; only the loop writes it */
    struct meta_member members[META_MEMBERS_MAX];
    bool is_successor[META_MEMBERS_MAX];
    size_t member_count;
    /* It leads without room, and keeps proposals for its successor. The loop
     * writes this under @apply_mutex. */
    bool is_yielding;
    uint64_t yield_end_ms; /* loop; 0 unless it leads without room */
    bool ready;
    bool stopping;
    bool finish_checkpoint; /* the keeper has done its part */
    bool checkpointing;
    bool wal_stays;        /* the last checkpoint failed, and that was said */
    const char *swap_path; /* a database to take the place of ours ... */
    uint64_t swap_applied; /* ... if ours is not as far */
    bool swapped;
    /* Indexes of the log: the last that ended a pass of erasure; to wipe the
     * WAL of, and wiped; nothing is left up to. */
    uint64_t erased, wal_wipe, wal_clean, clean, told_clean;
    uint64_t moved; /* the index of META_ERASE_MOVED */
    bool telling_clean;

    atomic_int wal_pages;        /* in the WAL at the last commit */
    atomic_int wal_waited_pages; /* at the last wait in vain; or 0 */

    /* The keeper's. */
    struct meta_db checkpoint_db;
    struct work checkpoint_work, reserve_work;
};

/* ---- meta_groups.c ---- */

int meta_groups_open(const struct meta_options *options, struct meta **out,
                     struct err *err);
void meta_groups_close(struct meta *m);
/* Where the proposal is to go; NULL: it was refused. */
struct meta *meta_groups_route(struct meta *m, struct meta_proposal *p);
/* Is it for more than one partition? Then this proposes and waits. */
bool meta_groups_span(const void *command, size_t len);
int meta_groups_propose(struct meta *m, const struct buf *command,
                        struct meta_proposal *p, struct err *err);

/* ---- meta_shadow.c ---- */

/* BUCKET_CREATE, BUCKET_DELETE, BUCKET_CONFIG: first where the truth is, then
 * in the shadows. */
int meta_shadow_propose(struct meta *m, const struct buf *command,
                        struct meta_proposal *p, struct err *err);

/* ---- meta.c ---- */

/* One group: partition @partition of @of, or the whole (NULL). */
int meta_open_group(const struct meta_options *options, unsigned partition,
                    struct meta_groups *of, struct meta **out, struct err *err);
/* Alone: until it leads and has applied its log. */
void meta_wait_ready(struct meta *m);
int meta_open_database(struct meta *m, struct err *err);
void meta_close_database(struct meta *m);
/* Raises meta_format to the lowest format of the registry's servers. The apply
 * thread calls it before each COMMIT, so that no reader is ahead of it. */
int meta_learn_format(struct meta *m, struct err *err);
/* Returns 0 if there is no such file. */
uint64_t meta_file_bytes(const char *path);
/* Like meta_propose, but accepts commands up to @format. */
void meta_propose_up_to(struct meta *m, struct meta_proposal *p,
                        uint32_t format);

/* ---- meta_fitness.c ---- */

/* Gives Raft the time and the apply thread's progress. Loop. */
void meta_pass_time(struct meta *m);

/* ---- meta_forgot.c ---- */

/* Adds to @saved what the database and the drives know about the log. */
void meta_recall(const struct meta *m, struct raft_core_saved *saved);
/* Records durably that the database is about to be replaced by another member's
 * copy, which holds all up to @applied. */
int meta_note_copy(struct meta *m, uint64_t applied, struct err *err);
/* Updates meta_stats, and logs a change. Loop. */
void meta_show_forgot(struct meta *m, bool forgot);
/* Logs now and then how far this member is behind the leader, if that is far.
 * Loop. */
void meta_show_lag(struct meta *m);
/* Says that, or how far a copy has come. Call with apply_mutex held. */
void meta_lag_text(const struct meta *m, char out[META_COPYING_MAX]);

/* ---- meta_wipe.c ---- */

/* The database was opened: what was erased, and is this member clean of it? The
 * apply thread's, or before it runs. */
int meta_erase_open(struct meta *m, struct err *err);
/* Go on with leaving no trace of what was erased. Loop. */
void meta_check_erased(struct meta *m);

/* ---- meta_checkpoint.c ---- */

/* After each transaction. Apply thread. */
void meta_keep_wal_short(struct meta *m);
/* All frames go into the database and the WAL is cut to nothing. Readers may be
 * in the way: they are not waited for, as no commit could go on meanwhile.
 * Apply thread. */
int meta_fold_wal(struct meta *m, struct err *err);
/* The pages that a delete freed were written over in the database; the WAL may
 * still have them. What fails is tried once more at the next tick. Apply
 * thread. */
void meta_wipe_wal(struct meta *m, uint64_t upto);
/* Bring the end of the last checkpoint to the disk. False: that has no room.
 * Keeper, or when that does nothing. */
bool meta_land(struct meta *m);
int meta_on_wal(void *arg, sqlite3 *db, const char *name, int pages);
void meta_checkpoint_run(struct work *w); /* keeper */
/* Make a checkpoint now. Keeper. */
void meta_checkpoint(struct meta *m);
/* Let the keeper make a checkpoint, if it makes none. Any thread. */
void meta_start_checkpoint(struct meta *m);
/* Waits until all up to @index is applied, which was handed over. Returns false
 * if the apply thread has stalled instead. Keeper or giver. */
bool meta_wait_applied(struct meta *m, uint64_t index);
/* What was applied survives a power cut from now on. Apply thread. */
int meta_sync_applied(struct meta *m, struct err *err);
/* raft_store's make_durable: the database holds all up to @index, and what a
 * power cut leaves of it does, too. ERR_BUSY: it is damaged. Keeper. */
int meta_make_durable(void *arg, uint64_t index, struct err *err);

/* ---- meta_worker.c: the apply thread ---- */

void *meta_apply_main(void *arg);
/* Put the database at @path, which holds all up to @applied, in place of ours,
 * between two transactions, and wait for it. Not when ours is as far: while the
 * copy was made the log may have been faster, and what was handed over is not
 * handed over again. False then; @path stays. A failure stops the process.
 * @applied 0: it is of ours, and meta_shrink_finish applies what it misses;
 * false when reads were in the way. A damaged database is wiped once it has
 * been replaced. Keeper. */
bool meta_swap_database(struct meta *m, const char *path, uint64_t applied);
/* Takes @e. Loop. */
void meta_hand_over(struct meta *m, struct meta_entry *e);
/* Answer without the log, on the apply thread as always. Any thread. */
void meta_refuse(struct meta *m, struct meta_proposal *p);
/* Answers the proposals of @e so, and frees it. With a @status other than 0,
 * all get that one; otherwise each keeps its own. Any thread. */
void meta_refuse_entry(struct meta *m, struct meta_entry *e, int status,
                       const char *why);
/* Waits without a deadline for @count signals, and closes @latch. */
void meta_await(struct latch *latch, uint64_t count);
/* Ask the loop to pump, once. Any thread. */
void meta_post_pump(struct meta *m);

/* With what it holds, but for proposals. */
void meta_entry_free(struct meta_entry *e);

/* ---- meta_lead.c: the loop, which owns the driver of Raft ---- */

void meta_on_pump(struct loop_call *call);
/* Which part this member has at this moment. Loop. */
struct raft_core_view meta_raft(const struct meta *m);
/* Returns true if the queue is worth an entry. Each entry costs every member a
 * sync and two messages, however few commands it has. So the next one follows
 * those in flight only when it is as large as all of them together; otherwise
 * it waits until one of them is committed. Call with queue_mutex held. */
bool meta_entry_is_due(const struct meta *m);
/* Updates meta_stats if the term, the leader or the right to vote has changed.
 * Loop. */
void meta_show_leader(struct meta *m);
/* Put what another leader did not take in front of the queue; takes @e. */
void meta_requeue(struct meta *m, struct meta_entry *e);
/* Is there no other server that could lead? Loop. */
bool meta_leads_alone(const struct meta *m);
/* Answer all that waits for the log, as there is no room: what is not yet
 * logged with ERR_FULL, else with ERR_UNKNOWN. Loop. */
void meta_refuse_waiting(struct meta *m, const struct err *why);
/* On what the store found. */
void meta_open_raft(struct meta *m);
/* Before the loop ends: nobody waits any more. Loop. */
void meta_close_raft(struct meta *m);

/* ---- meta_members.c ---- */

/* The members as others see them. Loop. */
void meta_show_members(struct meta *m);
/* Answers of the driver, and of the end. Loop. */
void meta_changed(struct meta *m, enum raft_outcome outcome);
void meta_handed_over(struct meta *m, enum raft_outcome outcome);

#endif
