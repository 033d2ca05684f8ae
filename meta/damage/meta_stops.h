/* meta_stops.h: gives a reader the database as it is at one index of the log.
 *
 * The reader asks for a *stop* at an index that is still to come, and waits.
 * The apply thread ends a transaction there, begins the reader's snapshot, and
 * goes on at once. It never waits for the reader.
 *
 * Threads: as each function says. Each takes one partition.
 */
#ifndef GODWIT_META_DAMAGE_META_STOPS_H
#define GODWIT_META_DAMAGE_META_STOPS_H

#include <stdint.h>

struct err;
struct meta;
struct meta_db;
struct meta_entry;

/* A server that is further from the index than this lags, and does not wait. */
#define META_STOP_AHEAD_MAX 4096

/* Like meta_read_begin, but the snapshot is of @index. If that has passed, or
 * does not come within @wait_ms, it is of the present. *@at gets the index
 * whose rows the snapshot has. Any thread that may block. */
int meta_read_begin_at(struct meta *m, uint64_t index, uint64_t wait_ms,
                       struct meta_db **out, uint64_t *at, struct err *err);

/* Serves the stops before @list, which is about to be applied. Cuts @list at
 * the next stop, or at the index @last if that is earlier, and returns the
 * entries behind the cut. Apply thread. */
struct meta_entry *meta_stops_cut(struct meta *m, struct meta_entry *list,
                                  uint64_t last);
/* Serves the stops that have been reached. Apply thread. */
void meta_stops_serve(struct meta *m);
/* Lets the apply thread reach stops at entries without commands. Loop. */
void meta_stops_tick(struct meta *m);

#endif
