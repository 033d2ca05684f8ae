/* tail.h: follows a growing file, and adds each of its lines exactly once to a
 * set of lines.
 *
 * The file is read from its beginning and never changed. When it is rotated, by
 * renaming or by copying and truncating, the old file is read to its end first.
 * Rotated files are found beside it, also after a restart (log_rules.h). The
 * one that has the place may have any name, and shows how the later ones are
 * named. A copy beside the log is not taken for one, if the files' times can
 * tell. After a power cut it goes on where the log now ends. Lines that it has
 * seen and cannot find again count as lost (tail_backlog.h).
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_H
#define GODWIT_EDGE_TAIL_H

#include "edge-agent/source/lines.h"

struct tail;

#define TAIL_POLL_MS 500

/* The file at the absolute @path need not exist yet. The position is kept in
 * the folder @data (tail_place.h). @lines must outlive the tail. */
struct tail *tail_new(const struct lines_options *o, struct lines *lines,
                      const char *data, const char *name, const char *path);
/* Stores the waiting lines first. Accepts NULL. */
void tail_free(struct tail *t);
/* Returns why the file cannot be read, or NULL. */
const char *tail_outage(const struct tail *t);
/* Returns the bytes of the open file that are not read yet. */
uint64_t tail_unread(const struct tail *t);
/* Begins to read up to the present end of the log. tail_is_behind returns true
 * until that is done, or the log cannot be read. */
void tail_flush(struct tail *t);
bool tail_is_behind(const struct tail *t);
/* Returns true if the file may exist, but cannot be read. */
bool tail_hides_lines(const struct tail *t);

#endif
