/* meta_purge.h: how far the purge has come
 * (meta/tables/erasures/command_purge.h), and what it has to remove.
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_PURGE_H
#define GODWIT_META_META_PURGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/erasures/clean_marks.h"
#include "meta/tables/erasures/command_purge.h"

struct err;
struct meta;
struct meta_garbage;
struct meta_hollow;

struct meta_purge_answer {
    uint32_t server;
    char waiting[META_PURGE_WAITING_MAX + 1];
};

/* All is 0 until the cluster can purge. */
struct meta_purge {
    /* These are indexes of the log. An erasure that finished after @since waits
     * for a purge. Those up to @upto have been purged. */
    uint64_t since, upto;
    uint64_t step;
    enum meta_purge_task task;
    struct meta_purge_answer *answers; /* to this step */
    size_t answer_count;
};

/* Call meta_purge_free even after a failure. */
int meta_purge_get(struct meta *m, struct meta_purge *out, struct err *err);
void meta_purge_free(struct meta_purge *p);
/* Returns what @server is waiting for in the present step, "" if it has done
 * its task, or NULL if it has not answered. */
const char *meta_purge_waiting(const struct meta_purge *p, uint32_t server);

struct meta_finished {
    uint64_t id, entry, done_ms; /* as in struct meta_erase */
    /* It needs a purge, and nobody wants it at once (META_ERASE_HURRIED). */
    bool may_wait;
};
/* Calls @fn for the last purged erasure, and for those that finished after it,
 * in any order. It reads this server's copy. */
int meta_finished_each(struct meta *m,
                       void (*fn)(void *arg, const struct meta_finished *e),
                       void *arg, struct err *err);

/* What the erasures mean for the runs that no object has. */
struct meta_erasing {
    bool has_erasures; /* there has ever been one */
    bool is_running;   /* one is taking versions out of the catalogue */
    bool awaits_purge; /* one has finished, and has not been purged */
    uint64_t done_ms;  /* when the last of those finished */
};
/* Reads this server's copy. */
int meta_erasing_get(struct meta *m, struct meta_erasing *out, struct err *err);

/* The functions below read the partition @one (meta_partition). */

/* Sets *@out to the last log index at which the erasure @id, a change of the
 * root key, the encryption of secrets or a move into zones has left traces in
 * this server's copy. */
int meta_traces_upto(struct meta *one, uint64_t id, uint64_t *out,
                     struct err *err);

/* Returns the index of META_ERASE_MOVED in this server's copy, or 0. */
uint64_t meta_moved_upto(struct meta *one);

/* A search for shared chunks. It starts zeroed, and covers the chunks that
 * exist then. */
struct meta_gap_search {
    uint64_t hi, lo; /* the chunk that was looked at last */
    uint64_t end_hi;
    bool ended;
};
/* Continues @search for a short time, and lists up to @max shared chunks in
 * @out that have bytes which belong to no body. Unlike meta_hollow_list, it
 * also finds the bytes of failed uploads that nobody has recorded. */
int meta_gaps_find(struct meta *one, struct meta_gap_search *search,
                   struct meta_hollow *out, size_t max, size_t *count,
                   struct err *err);

/* Sets *@last to a mark for all the garbage that there is now, or to 0 if there
 * is none. */
int meta_garbage_last(struct meta *one, uint64_t *last, struct err *err);
/* Like meta_garbage_list, for the garbage up to the mark @last, whether or not
 * it is kept for backups. */
int meta_garbage_upto(struct meta *one, uint64_t last, size_t max,
                      struct meta_garbage **out, size_t *count,
                      struct err *err);

/* Removes some notes of folders (command_folder.h) from each partition, unless
 * a server still reads them. Sets *@are_gone if there were none. */
[[nodiscard]] int meta_purge_folders(struct meta *m, bool *are_gone,
                                     struct err *err);

#endif
