/* tail_find.h: the state of a tail, and the search for the file that goes on.
 *
 * A search gathers facts, and leaves each decision to log_rules.h.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_TAIL_FIND_H
#define GODWIT_EDGE_TAIL_FIND_H

#include <limits.h>

#include "base/threads/loop.h"
#include "edge-agent/source/log_rules.h"
#include "edge-agent/source/rotated.h"
#include "edge-agent/source/tail_backlog.h"
#include "edge-agent/source/tail_place.h"
#include "edge-agent/source/tail_trail.h"

struct tail {
    struct loop *loop;
    struct intake *intake;
    struct lines *lines;
    char *data, *name, *path;
    struct loop_timer timer;
    struct log_file file;     /* the one being read, if any */
    struct tail_place at;     /* in that file */
    struct tail_place taken;  /* after the last line that was added */
    struct tail_place stored; /* after the last line that is in the spool */
    struct tail_place before; /* the same before the latest object */
    struct tail_place left;   /* the end of the previous file */
    uint64_t unrotated_ns;    /* when the log last had t->at; 0 if not seen */
    uint64_t started_ns;
    uint64_t opened_ns; /* when the file was opened */
    uint32_t target;    /* log_target_hash at that time */
    bool released;      /* the file of t->at was deleted, and read to its end */
    uint64_t cut_inode; /* of the log, while a copy of it is open; or 0 */
    struct tail_backlog backlog;
    struct old_files old;
    struct tail_trail *trail;
    size_t skipped; /* files counted as lost that the backlog may have too */
    char model[NAME_MAX + 1]; /* the name that a file has got when rotated */
    bool leaving;             /* the next file has begun */
    bool begun;               /* the saved place is in the open file */
    uint32_t listed;          /* if not, its hash among the later files, or 0 */
    uint64_t unread;          /* bytes of lines that the latest read has left */
    int error;                /* the errno that was logged last */
    bool flushing, stepped;   /* a flush has begun; the file was read since */
    struct log_file goal;     /* the log when that flush began; closed */
};

struct tail_found {
    struct log_file file;     /* the caller closes it */
    enum log_verdict verdict; /* LOG_SKIP if there is no file */
    struct trail_match match; /* for LOG_MARKED */
    bool has_denied;          /* a file with unread lines may not be opened */
    bool has_vanished; /* the open file has no rotated name, and no copy has */
};

/* Returns the file that continues the log. @live is the file at its path, and
 * may be closed. It takes long to compare files @with_marks. */
struct tail_found tail_find(struct tail *t, const struct log_file *live,
                            bool with_marks);
/* Call before @next is read from its start. Reports a possible loss, and
 * returns the number of further files before @next that are lost. */
size_t tail_pass_gap(struct tail *t, const struct log_file *live,
                     const struct log_file *next);
/* Returns true if a file of the log has what was read before @place. */
bool tail_has_place(const struct tail *t, const struct tail_place *place);

/* The first file of each card has the same number. */
static inline bool tail_has_open_inode(const struct tail *t,
                                       const struct log_file *f)
{
    return f->inode == t->at.inode && f->device == t->file.device;
}

#endif
