/* meta_timeline.h: where the catalogue's history has come to, and what is in
 * doubt (meta/tables/history/command_timeline.h and command_doubt.h).
 *
 * Unless a function says otherwise, it reads this server's copy without waiting
 * for a leader.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_TIMELINE_H
#define GODWIT_META_META_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/history/command_doubt.h"

struct err;
struct meta;

struct meta_point {
    unsigned partition;
    uint64_t timeline; /* 0: none was begun yet */
    uint64_t index;    /* of the last change */
    uint64_t era; /* of the catalogue that reported the point (meta_era.h) */
};

/* Returns the point that @partition has reached. It does not block. */
struct meta_point meta_point_now(struct meta *m, unsigned partition);
/* Moves @point, which is the current one, to the timeline that made its last
 * change. Starts that changed nothing then do not count as history. */
int meta_point_rewind(struct meta *m, struct meta_point *point,
                      struct err *err);
/* Sets *@passed to whether the catalogue's history includes @point. */
int meta_point_passed(struct meta *m, const struct meta_point *point,
                      bool *passed, struct err *err);
/* Begins a new timeline in each partition. */
int meta_timeline_begin(struct meta *m, struct err *err);
/* Has @fn called on an apply thread whenever a point or a doubt has changed.
 * @fn must not block. NULL ends the calls. */
void meta_on_move(struct meta *m, void (*fn)(void *arg), void *arg);

/* From now on, commands that count as changes fail with ERR_UNAVAILABLE and the
 * message @why, which must stay valid. */
void meta_refuse_changes(struct meta *m, const char *why);

/* Gets how many runs the catalogue has ever forgotten after collecting them as
 * garbage. A drive that missed such a deletion is left with an orphan. */
int meta_runs_forgotten(struct meta *m, uint64_t *out, struct err *err);

struct meta_doubt {
    uint16_t drive; /* or DOUBT_OF_CATALOGUE */
    enum doubt_kind kind;
    uint64_t evidence, since_ms;
    bool resolved;
};
struct meta_doubts {
    struct meta_doubt *items; /* by drive; the caller frees them */
    size_t count;
};
/* Lists all doubts. With @current it first waits for a read barrier. */
int meta_doubts_get(struct meta *m, bool current, struct meta_doubts *out,
                    struct err *err);
/* Returns the doubt about @drive, or NULL. */
const struct meta_doubt *meta_doubt_of(const struct meta_doubts *all,
                                       uint16_t drive);
/* Returns true if one of the doubts stops all deletion. */
bool meta_doubts_pause(const struct meta_doubts *all);

/* Calls @fn, unless it is NULL, for each remote and event target, and counts
 * them. The URL of a target may hold a secret, so it is left empty. */
int meta_outside_each(struct meta *m,
                      void (*fn)(void *arg, const char *name, const char *url),
                      void *arg, size_t *count);

#endif
