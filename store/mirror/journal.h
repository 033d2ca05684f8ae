/* journal.h: the tap that copies a partition's log entries to the drives, one
 * frame for each append of the log.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_MIRROR_JOURNAL_H
#define GODWIT_STORE_MIRROR_JOURNAL_H

#include "meta/backup/meta_export.h"
#include "store/mirror/stream_writer.h"

struct journal;

/* What a write waits for before it is acknowledged. */
enum journal_wait {
    JOURNAL_NO_WAIT,
    JOURNAL_WRITTEN, /* it then survives the process, but not a power cut */
    JOURNAL_SYNCED,
};

struct journal *journal_new(struct meta *partition);
/* Begins a last sync. Call it after meta_close. It accepts NULL. */
void journal_free(struct journal *j);

/* Takes @w, and soon goes on in it, as meta_export_log describes for @from. No
 * earlier switch may be pending. Returns false if that leaves a gap. */
bool journal_switch(struct journal *j, struct stream_writer *w,
                    enum journal_wait wait, const struct raft_point *from);
/* Waits up to @ms, and returns true if no switch is pending. */
bool journal_switched(struct journal *j, uint64_t ms);
/* Begins to sync what has been written. */
void journal_sync(struct journal *j);
/* Like stream_leave_drive, for the journal's streams. */
void journal_leave_drive(struct journal *j, const struct mirror_drive *d);

struct journal_state {
    bool is_open;
    struct stream_state stream;
    uint64_t first; /* the stream has the entries after this index */
    /* The sequence of the last stream that lacks entries or fragments, or 0. */
    uint64_t flawed;
    struct err flaw;
};
void journal_state(struct journal *j, struct journal_state *out);
/* The same, once the drives have all that was appended. */
void journal_written(struct journal *j, struct journal_state *out);

#endif
