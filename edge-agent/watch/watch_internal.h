/* watch_internal.h: the inside of a watch, for watch.c and its helpers. */
#ifndef GODWIT_EDGE_WATCH_INTERNAL_H
#define GODWIT_EDGE_WATCH_INTERNAL_H

#include "base/threads/loop.h"
#include "edge-agent/intake/account.h"
#include "edge-agent/watch/watch.h"
#include "edge-agent/watch/watch_inventory.h"
#include "edge-agent/watch/watch_keep.h"
#include "edge-agent/watch/watch_mode.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_origin.h"
#include "edge-agent/watch/watch_queue.h"
#include "edge-agent/watch/watch_sync.h"
#include "edge-agent/watch/watch_taken.h"

/* What is to become of a file, if it is complete and unchanged. */
enum aim { AIM_SPOOL, AIM_SPOOL_OR_DROP, AIM_STORE };

struct watch {
    struct loop *loop;
    struct intake *intake;
    struct sync *sync; /* or NULL */
    char *place;       /* "BUCKET/PREFIX" */
    const struct agent_config *config;
    struct watch_tree *tree;
    struct watch_inventory *inventory;
    struct account *accounts[WATCH_DIRS_MAX];
    struct {
        uint64_t changed_ms;
        uint32_t name;        /* a hash */
    } newest[WATCH_DIRS_MAX]; /* of the files of --watch-latest */
    struct watch_origins origins;
    struct watch_sync syncs;
    struct watch_taken *taken; /* NULL unless files are or were left in place */
    bool has_scanned;          /* the first scan is over */
    bool lacks_volume;         /* the latest scan has found that one has left */
    struct watch_name names[WATCH_DIRS_MAX]; /* of the tree's folders */
    enum watch_mode modes[WATCH_DIRS_MAX];
    struct watch_record *record; /* of the modes */
    struct {
        uint32_t id;
        uint64_t mount;
    } met;          /* the volume that this scan has last looked up there */
    char *question; /* as in struct watch_status */
    struct loop_timer tick;
    struct watch_queue queue;
    struct watch_keep keep;
    bool blocked; /* a file waits for the spool or the link */
    size_t open;
    /* Into the spool, and to the store: one file at a time, or NULL. */
    struct watched *reading, *sending;
    uint64_t flush_ms; /* the time of the newest file that a flush waits for */
    uint64_t scan_ms;  /* when the latest scan began */
    uint64_t tell_ms;  /* no line about files that wait until then ... */
    uint64_t untold;   /* ... but a count of them */
    uint8_t *run;
    struct watch_status status;
};

/* Call if a file is found on @volume, which may then prove to be an archive. */
void watch_meet(struct watch *w, const struct watch_volume *volume);
/* Has the queue looked at in the loop's next turn. */
void watch_soon(struct watch *w);
/* Returns the watched folder that has @f. */
const char *watch_dir(const struct watched *f);
bool watch_is_kept(const struct watched *f);
/* Returns true if the store may have got @f just before the start. */
bool watch_is_in_doubt(const struct watched *f);
enum spool_fit watch_fit_of(const struct watched *f);
/* Takes the file one step further. Returns false if it is gone, and @f freed.
 */
bool watch_advance(struct watched *f, enum aim aim);
/* Passes the next *@len bytes to the put; 0 at the file's end. Returns
 * ERR_UNAVAILABLE if the file has changed. */
int watch_read_run(struct watched *f, size_t *len, struct err *err);
/* Is the intake_done of the file @arg. */
void watch_on_done(void *arg, int code, const char *why);

/* watch_send.c: offers the sync the files that the spool cannot take. */
void watch_send_start(struct watch *w);

/* ---- watch_apply.c ---- */

struct watch_outcome watch_outcome_of(const struct watched *f,
                                      enum watched_event event);
/* Does the @actions, except those that hide or delete the file. */
void watch_record(struct watched *f, unsigned actions);
/* Applies the rule for @event to the entry @f. Returns false if that is freed.
 */
bool watch_apply(struct watched *f, enum watched_event event,
                 uint64_t pause_ms);
/* Tells the accounts what waits on each volume. Returns true if one has left.
 */
bool watch_count_waiting(struct watch *w);

/* ---- watch_found.c ---- */

struct watch_tree_calls watch_tree_calls_of(struct watch *w);
/* Also deals with the files that a kill or a power cut has left. */
void watch_scan_first(struct watch *w);
/* The file of the entry @f is @now no longer as it was seen. */
void watch_note_change(struct watched *f, const struct stat *now,
                       enum watched_event event);
/* Call at the end of a scan, which has found the files that were only renamed,
 * and before the agent stops. */
void watch_note_removed(struct watch *w);
/* Makes it durable that the files stored so far are done with. @arg is a watch.
 */
void watch_settle(void *arg);

/* ---- watch_loss.c ---- */

/* Takes the sample of @f and lists it, unless it has one or may be incomplete.
 */
void watch_loss_sample(struct watched *f);
/* Returns true if an unopened file seems complete, and has not failed. */
bool watch_loss_is_waiting(const struct watched *f);
/* Returns true if the sampled contents are neither under the file's name, nor
 * found under another. Call it before f->seen is updated. */
bool watch_loss_is_overwritten(const struct watched *f);
/* A file has been @found under this name, so no other entry can lose it. */
void watch_loss_note_name(const struct watched *found);
/* Returns true if the file is gone from a volume that is still there. */
bool watch_loss_is_removed(const struct watched *f);
/* Returns true if the recorder has gone on, and the disk of the folder @dir
 * lacks the space for a file like its latest and for that file's sealed copy.
 */
bool watch_loss_crowds_disk(const struct watched *f, int dir);

#endif
