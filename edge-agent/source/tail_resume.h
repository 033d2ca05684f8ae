/* tail_resume.h: decides where to go on in a log that no longer has the place
 * at which the previous run has stopped.
 *
 * A log that has only lost its end begins with lines that were read. A new one
 * may do so too, if it has a heading. So only a sudden stop is taken to shorten
 * a log, and even then a few lines do not count. A clean stop syncs the log.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_RESUME_H
#define GODWIT_EDGE_TAIL_RESUME_H

#include "edge-agent/source/rotated.h"
#include "edge-agent/source/tail_place.h"

struct tail_trail;

#define TAIL_RESUME_LINES_MIN 3 /* that differ from the one before them */

struct tail_resume {
    struct tail_trail *trail;
    const struct old_files *old;
    struct tail_place saved;
    bool was_sudden;         /* the previous run's end */
    uint64_t known_until_ns; /* a file that was born later has not been read */
};

/* Returns the file of the log @path with the latest lines that were read, and
 * sets *@place to their end. Its fd is -1 if there is none. *@is_short says
 * whether it once had more, unlike the log of a card that has returned. */
struct log_file tail_resume_find(const struct tail_resume *r, const char *path,
                                 struct tail_place *place, bool *is_short);
/* Returns true if a file of the log @path has what was read before @place. */
bool tail_resume_has(const char *path, const struct tail_place *place);

#endif
