/* watch_internal.h: the inside of a watch, for watch.c and its helpers. */
#ifndef GODWIT_EDGE_WATCH_INTERNAL_H
#define GODWIT_EDGE_WATCH_INTERNAL_H

#include "base/threads/loop.h"
#include "edge-agent/watch/watch.h"
#include "edge-agent/watch/watch_account.h"
#include "edge-agent/watch/watch_keep.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_origin.h"
#include "edge-agent/watch/watch_queue.h"
#include "edge-agent/watch/watch_sync.h"

/* What is to become of a file, if it is complete and unchanged. */
enum aim { AIM_SPOOL, AIM_SPOOL_OR_DROP, AIM_STORE };

struct watch {
    struct loop *loop;
    struct intake *intake;
    struct sync *sync; /* or NULL */
    char *place;       /* "BUCKET/PREFIX" */
    const struct config_list *followed;
    struct watch_tree *tree;
    struct watch_reuse *reuse;
    struct watch_inventory *inventory;
    struct watch_accounts accounts;
    struct watch_origins origins;
    struct watch_sync syncs;
    struct watch_taken *taken; /* NULL unless stored files are left in place */
    bool has_scanned;          /* the first scan is over */
    struct watch_name names[WATCH_DIRS_MAX]; /* of the tree's folders */
    bool drops;   /* files that wait may be given up */
    int old_keys; /* see watch_keys_open */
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

/* Has the queue looked at in the loop's next turn. */
void watch_soon(struct watch *w);
/* As watch_file_folder. */
int watch_open_folder(const struct watched *f, const char **last);
/* Closes what is open, and looks at the file again in @ms. */
void watch_wait_as(struct watched *f, enum watched_state state, uint64_t ms);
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

/* watch_leave.c: both return false unless stored files are left in place. */
bool watch_has_left(struct watch *w, unsigned root, const char *name,
                    const struct stat *st);
bool watch_leave(struct watch *w, unsigned root, const char *name,
                 const struct stat *st);
void watch_leave_end_scan(struct watch *w);
/* Makes it durable that the files stored so far are done with. @arg is a watch.
 */
void watch_settle(void *arg);

/* watch_recover.c: makes the first scan. */
void watch_recover_start(struct watch *w, const char *data);
/* Sets *@stored if a file that was found has nothing to deliver after a sudden
 * stop. Returns true if it has also got its hidden name, or is left in place.
 */
bool watch_recover(struct watch *w, unsigned root, const char *name,
                   const struct stat *st, bool *stored);

#endif
