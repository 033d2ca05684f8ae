/* losses.h: the totals of what the sources have seen and will not deliver.
 *
 * Only the accounts of the sources add to them (account.h). They also cover
 * sources that are gone, and the time before accounts. They are kept in
 * DATA/losses.json, so that a device which restarts while it is offline still
 * reports them. To spare the flash, only the first loss in LOSSES_SAVE_MS is
 * synced at once.
 *
 * The file has each total under its name, and under "flushed" those at the last
 * flush.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_LOSSES_H
#define GODWIT_EDGE_LOSSES_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct json_writer;

#define LOSSES_SAVE_MS (10 * 60 * 1000)
#define LOSSES_FIELD "x-godwit-lost"   /* in the answer to a flush */
#define FLUSH_NOTICE "x-godwit-notice" /* the same, with a whole sentence */

enum loss_kind {
    LOSS_MESSAGE,  /* a line or message that could not be stored */
    LOSS_LOG,      /* the unread lines of one file of a log */
    LOSS_FILE,     /* a waiting file that was overwritten or deleted */
    LOSS_DROPPED,  /* a waiting file that the owner has chosen to give up */
    LOSS_REPLACED, /* only agents before 0.9.0 add to this count */
    LOSS_VANISHED, /* a line that was only in memory when the agent stopped */
    LOSS_POSSIBLE, /* a sudden stop of a source that may have lost something */
    LOSS_REPEATED, /* a file that may have been stored twice */
    LOSS_KINDS
};

/* Starts zeroed, and saves nothing before losses_load. */
struct losses {
    const char *data;
    uint64_t count[LOSS_KINDS];
    uint64_t flushed[LOSS_KINDS]; /* the counts at the previous flush */
    bool dirty;
    uint64_t save_ms; /* the earliest time of the next save */
};

/* Keeps @data. */
void losses_load(struct losses *l, const char *data);
/* A flush does not mention what @is_quiet. */
void losses_add(struct losses *l, enum loss_kind kind, uint64_t count,
                bool is_quiet);
/* Saves changed counts now. */
void losses_save(struct losses *l);
/* Saves them if that is due. Returns the milliseconds until it is, or
 * UINT64_MAX. */
uint64_t losses_tick(struct losses *l);
/* Writes a member for each count that is not 0. */
void losses_put(const struct losses *l, struct json_writer *w);
/* Appends the HTTP field LOSSES_FIELD if anything was lost since the previous
 * call. */
void losses_end_flush(struct losses *l, struct buf *fields);

#endif
