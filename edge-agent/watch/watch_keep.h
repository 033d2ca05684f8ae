/* watch_keep.h: tells which watched files are for the ring.
 *
 * Such a file needs neither the spool nor the link, so it waits for no other.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_KEEP_H
#define GODWIT_EDGE_WATCH_KEEP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct intake_duration;
struct intake_query;
struct stat;
struct watched;

#define WATCH_BEGUN_MAX 64 /* a file for each camera; the oldest gives way */

/* The pointers are borrowed from the watch, but for the names. */
struct watch_keep {
    struct intake *intake;
    const char *place;
    const struct watch_name *names;
    struct watch_tree *tree;
    const struct watch_queue *queue;
    struct watch_writing *writing;
    int64_t scanned_ms; /* when it last had the folders read; since the boot */
    /* Files that the queue may lack, because they have not been closed yet or
     * have a temporary name. The oldest is first. */
    size_t begun_count;
    struct begun_file {
        unsigned root;
        char *name;
    } begun[WATCH_BEGUN_MAX];
};

void watch_keep_close(struct watch_keep *k);
/* Notes whether a recorder may be writing the file, unseen by the queue. */
void watch_keep_note(struct watch_keep *k, unsigned root, const char *name,
                     bool is_begun);

/* A program has written to the file, which it has not just created. */
void watch_keep_written(struct watch_keep *k, unsigned root, const char *name);

/* Returns true if a rule keeps the file @name below folder number @root. */
bool watch_keep_covers(const struct watch_keep *k, unsigned root,
                       const char *name, const struct stat *st);
/* Says what is known of the period of the open file @f. */
struct intake_duration watch_keep_duration(const struct watch_keep *k,
                                           const struct watched *f);
/* This is an intake_watcher, whose @arg is a struct watch_keep. It asks for a
 * copy of each open file of the period that has stopped growing. */
bool watch_keep_may_bring(void *arg, const struct intake_query *query);
/* This is its intake_securer. */
bool watch_keep_secure(void *arg);

#endif
