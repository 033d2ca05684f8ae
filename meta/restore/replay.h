/* replay.h: applies a stopped server's Raft log, or a copy, to a database.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_REPLAY_H
#define GODWIT_META_REPLAY_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/raft/raft_log.h"

struct err;
struct meta_apply;
struct meta_source;

#define CATALOGUE_FILE "catalogue.db"
#define SNAPSHOT_FILE "snapshot"

/* Clocks that differ by no more than this count as the same. */
#define REPLAY_SLACK_MS 5000
/* The log learns the time every 15 seconds, and one such entry may be late. */
#define REPLAY_UNTOLD_MS 30000

/* Calls @fn for the entries after the index @after of the log in @dir, whose
 * files do not change. */
int replay_read_log(const char *dir, uint64_t after, raft_log_entry_fn fn,
                    void *arg, struct err *err);
/* The same for all entries after the log's snapshot. */
int replay_scan_log(const char *dir, raft_log_entry_fn fn, void *arg,
                    struct err *err);
/* Applies the entries of the log in @dir that @apply lacks, committed or not,
 * and adds the number of those with commands to *@entries. The log's files do
 * not change. @apply must be in a transaction, and is in one afterwards. With
 * @commits, that may be a later one, so that neither it nor the WAL grows
 * large. Returns ERR_CORRUPT if the log begins after the first entry that is
 * needed. */
int replay_log(struct meta_apply *apply, const char *dir, bool commits,
               uint64_t *entries, struct err *err);

enum replay_end {
    REPLAY_EXHAUSTED, /* the source has no further entry */
    REPLAY_PASSED,    /* the next entry was made after the moment */
    REPLAY_UNSURE,    /* the next entries may be older than the moment */
    REPLAY_REPEATED,  /* the clock went back, and reached the moment again */
};
/* Like replay_log with commits, for the entries of @source that were made by
 * @until_ms (cutoff.h). Raises *@as_of_ms to the time of the last one. */
int replay_source(struct meta_apply *apply, const struct meta_source *source,
                  uint64_t until_ms, uint64_t *entries, uint64_t *as_of_ms,
                  enum replay_end *end, struct err *err);

#endif
