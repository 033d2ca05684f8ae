/* source.h: a catalogue that was kept elsewhere as bases and log entries
 * (meta/backup/meta_export.h), as a rebuild reads it.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_SOURCE_H
#define GODWIT_META_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct raft_log_entry;

/* @logged_ms is when a server logged @e, by that server's clock. An error ends
 * the reading, and is passed on. */
typedef int meta_source_fn(void *arg, const struct raft_log_entry *e,
                           uint64_t logged_ms, struct err *err);

/* The moments to which a source can go back, as its running server knows them.
 * Both times are 0 if they are not known. */
struct recovery_window {
    uint64_t oldest_ms;   /* the time of its oldest base */
    uint64_t unbroken_ms; /* from then until now, it has no gap */
};

struct meta_source {
    void *arg;
    unsigned partitions;
    /* Its server may have logged an entry long after the cluster made it. */
    bool may_lag;
    /* All partitions share one log, so that none breaks off alone. */
    bool has_one_log;
    /* Returns the earliest moment for which all partitions have a base. */
    uint64_t (*begins_ms)(void *arg);
    /* Writes to the new file @path the newest base of @partition that was made
     * by @until_ms, and sets *@made_ms. If there is none, it returns
     * ERR_NOT_FOUND, and says how far the source goes back. */
    int (*base)(void *arg, unsigned partition, uint64_t until_ms,
                const char *path, uint64_t *made_ms, struct err *err);
    /* From now on, that base serves only the newest state, and no moment.
     * Returns false, and leaves it in use, if no other was made by @until_ms.
     */
    bool (*pass_over)(void *arg, unsigned partition, uint64_t until_ms);
    /* Calls @fn for the entries after the index @after that continue the base
     * that was written last: in order, and up to the first gap. */
    int (*entries)(void *arg, unsigned partition, uint64_t after,
                   meta_source_fn *fn, void *fn_arg, struct err *err);
    /* If set, it returns the index of the last change in the base that follows
     * the one that was written last, or UINT64_MAX if none follows. Without it,
     * the entries go on past the later bases, unless there is a gap. */
    uint64_t (*next_change)(void *arg, unsigned partition);
};

#endif
