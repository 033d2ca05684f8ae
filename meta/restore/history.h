/* history.h: which points has a stopped catalogue passed through?
 *
 * A start recovers the database's WAL, applies the rest of the log, and then
 * asks lookup_passed (meta/tables/history/command_timeline.h). This gives the
 * same answer without writing: it asks the database with its WAL, and follows
 * the timelines through the entries that are not applied yet.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_HISTORY_H
#define GODWIT_META_RESTORE_HISTORY_H

#include "meta/tables/history/meta_timeline.h"

struct meta_db;
struct raft_log_entry;

struct history {
    const struct meta_point *points;
    size_t count;
    bool *passed; /* for each of the points */
    /* The database cannot be read up to where the log begins. Then a point
     * counts as passed if the log is long enough. */
    bool has_gap;
    uint64_t applied, timeline;
};

/* Begins with @db, for a log that begins after the entry
 * @snapshot. Keeps the @points. */
void history_init(struct history *h, struct meta_db *db, uint64_t snapshot,
                  const struct meta_point *points, size_t count);
void history_close(struct history *h);
void history_add(struct history *h, const struct raft_log_entry *e);
/* Returns the highest index among the points of @partition and @era that were
 * not passed, or 0. */
uint64_t history_lacking(const struct history *h, unsigned partition,
                         uint64_t era);

#endif
