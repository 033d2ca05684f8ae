/* mirror_private.h: struct mirror, for the files that run it.
 *
 * Threads: the one that runs the rounds, unless a field says otherwise.
 */
#ifndef GODWIT_STORE_MIRROR_PRIVATE_H
#define GODWIT_STORE_MIRROR_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/buf.h"
#include "meta/command/partition.h"
#include "store/mirror/mirror.h"
#include "store/mirror/plan.h"
#include "store/mirror/stream_reader.h"

/* Old streams are written again, so that what was deleted leaves them. */
#define MIRROR_REWRITE_MS ((uint64_t)7 * 24 * 60 * 60 * 1000)

struct mirror_part {
    struct meta *meta;
    struct journal *journal;
    struct stream_head base;  /* its sequence is 0 if there is none */
    uint64_t own;             /* as in struct mirror_line */
    uint64_t aged;            /* likewise */
    uint64_t ageing, aged_ms; /* the next such base, and when it will be one */
    /* Found at the start: where the journal goes on, and that it is torn. */
    struct raft_point resume;
    bool torn;
    bool renamed;       /* the base on the drives has another server's number */
    bool erasure_waits; /* its erased data was not due at the last round */
    unsigned failures;
    uint64_t retry_ms, rested_ms;
    struct err trouble; /* "" if the last attempt had none */
};

/* What a new stream needs. It has the root key, so it is wiped. */
struct mirror_target {
    struct stream_head head;
    struct stream_drives drives;
    uint8_t root[ROOT_KEY];
};

struct mirror {
    struct store *store;
    enum mirror_option option;
    bool begun, ahead;
    bool unread; /* drives that have not come yet may complete a newer mirror */
    struct mirror_drive *drives[MIRROR_FOLDERS_MAX];
    size_t drive_count;
    struct mirror_part *parts;
    unsigned part_count;
    bool (*goes_on)(void *arg);
    void *arg;

    /* From the last look at the drives; bit i stands for drive i. */
    uint64_t looked_ms;
    struct listing listing;
    uint64_t working, listed, removed;
    uint64_t attachments[MIRROR_FOLDERS_MAX];
    uint64_t met; /* have been compared with the catalogue; only these serve */
    uint64_t assessed; /* sums up the listing that the prospect is of */
    struct err drive_trouble;
    struct mirror_pace pace;
    uint64_t inside, vacated;                 /* as in struct mirror_status */
    atomic_bool damaged[META_PARTITIONS_MAX]; /* any thread: mirror_mend */

    /* The older bases and journals. */
    struct {
        uint64_t sum;      /* sums up the listing that the window is of */
        uint64_t retry_ms; /* of a repair, even if that listing stays */
        struct recovery_window window;
    } history;

    /* The root key's shares. */
    struct stream_name shares;
    unsigned threshold;
    uint64_t shared;  /* the drives that this process has given them */
    uint64_t renewed; /* those that have caused a new round, and wait for it */
    /* The last shares that all drives of the cluster were known to have. */
    struct stream_name agreed;
    bool owes_renewal; /* it was needed, but the catalogue has not taken it */

    /* Any thread, under files_mutex, which is held while they are written. */
    pthread_mutex_t files_mutex;
    struct buf files;
    struct stream_head files_head;
    uint64_t files_own;
    struct err files_trouble;

    /* Any thread, under mutex. Only the rounds change the first five. */
    pthread_mutex_t mutex;
    uint64_t serving, full; /* drives */
    struct mirror_shape shape;
    /* The root key of new streams. It changes only once the drives have its
     * shares. */
    uint8_t root[ROOT_KEY];
    bool has_root;
    uint64_t sequence; /* the highest */
    struct mirror_status status;
    pthread_t syncer;
    pthread_cond_t stop;
    bool stopping;
};

/* ---- mirror_drives.c ---- */

/* Lists the drives. @visit gives what each is to do first, and may be NULL. */
void mirror_look(struct mirror *m,
                 void (*visit)(struct mirror *m, size_t drive,
                               struct mirror_visit *out, void *arg),
                 void *arg);
/* Finds what the drives would restore, if that may have changed. If it
 * @compares, it also finds whether that is newer than the catalogue. */
void mirror_assess(struct mirror *m, bool compares);
/* Returns this server's number, which is 0 outside a cluster. */
uint32_t mirror_server(const struct mirror *m);
/* Prepares a stream. Each @attempt tries other drives, if there are any.
 * Returns false if there is no root key or no drive. Any thread. */
bool mirror_aim(struct mirror *m, enum stream_kind kind, unsigned partition,
                unsigned attempt, struct mirror_target *out);
/* Returns how many more drives in service should have a fragment of @s. */
unsigned mirror_missing_fragments(const struct mirror *m,
                                  const struct listed *s);
/* Returns true if @s, which may be NULL, has all fragments that it can have. */
bool mirror_is_spread(const struct mirror *m, const struct listed *s);
/* Returns true if a stream with @head would be written in the same way now. */
bool mirror_is_current(const struct mirror *m, const struct stream_head *head);

/* ---- mirror_part.c ---- */

/* Takes over the partition's chain if the log continues it. */
void mirror_part_begin(struct mirror *m, struct mirror_part *p,
                       const struct mirror_folders *folders);
/* A cheap look: should a round not wait for its time? */
bool mirror_part_is_urgent(struct mirror_part *p);
/* Returns the most fragments that its base or one of its journals lacks. */
unsigned mirror_part_missing(const struct mirror *m,
                             const struct mirror_part *p);
/* Returns true if it has changed anything on the drives. */
bool mirror_part_keep(struct mirror *m, struct mirror_part *p, bool brief);

/* ---- mirror_history.c ---- */

/* Rebuilds the missing fragments of older streams, and finds the window. */
void mirror_keep_history(struct mirror *m);

/* ---- mirror_keys.c ---- */

/* Takes over the current root key, and keeps its shares on the drives. */
void mirror_keep_key(struct mirror *m);
/* Returns how many drives in service should have the newest share, but do not.
 */
unsigned mirror_missing_shares(const struct mirror *m);
/* Returns true if it has written them. */
bool mirror_keep_files(struct mirror *m, bool damaged);

#endif
