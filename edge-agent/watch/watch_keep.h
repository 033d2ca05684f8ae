/* watch_keep.h: tells which watched files are for the ring.
 *
 * Such a file needs neither the spool nor the link, so it waits for no other.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_KEEP_H
#define GODWIT_EDGE_WATCH_KEEP_H

#include <stdbool.h>
#include <stdint.h>

struct intake_duration;
struct intake_query;
struct stat;
struct watched;

/* All but the time are borrowed from the watch. */
struct watch_keep {
    struct intake *intake;
    const char *place;
    const struct watch_name *names;
    struct watch_tree *tree;
    const struct watch_queue *queue;
    struct watch_writing *writing;
    int64_t scanned_ms; /* when it last had the folders read; since the boot */
};

/* Returns true if a rule keeps the file @name below folder number @root. */
bool watch_keep_covers(const struct watch_keep *k, unsigned root,
                       const char *name, const struct stat *st);
/* Says what is known of the period of the open file @f. */
struct intake_duration watch_keep_duration(const struct watch_keep *k,
                                           const struct watched *f);
/* This is an intake_watcher, whose @arg is a struct watch_keep. */
bool watch_keep_may_bring(void *arg, const struct intake_query *query);

#endif
